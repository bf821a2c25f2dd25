import { Buffer } from 'node:buffer';
import { ProtocolError } from '../errors.ts';
import { PartialFrame } from './partial-frame.ts';

/** The first byte of a TLS connection. No frame begins with it: that frame would have more than 350 MiB. */
export const TLS_HANDSHAKE = 0x16;
const TLS_MAJOR_VERSION = 3;

/** Encoding of a frame's header: 0 is JSON, 1 is RocketMQ's binary encoding. */
export type SerializeType = 0 | 1;

/**
 * One frame of the remoting protocol, without its length fields.
 *
 * Both buffers are views on received data and valid during the callback only. Copy them to keep them, because a view keeps
 * a whole socket chunk in memory.
 */
export interface Frame {
  readonly serializeType: SerializeType;
  readonly header: Buffer;
  readonly body: Buffer;
}

export interface FrameDecoderOptions {
  /** Maximum frame size in bytes, including the first length field; Java peers use 16 777 216. */
  readonly frameBytesMax: number;
  /** Maximum header size in bytes; default `HEADER_BYTES_MAX`. */
  readonly headerBytesMax?: number;
}

/** Size of the two length fields before every header. */
export const FRAME_PREFIX_BYTES = 8;

/** Default limit of Java clients and brokers for the whole frame. */
export const FRAME_BYTES_MAX = 16_777_216;

/**
 * Enough for 32 767 bytes of properties in which every byte is a six-character escape, several times over. Parsing a longer
 * header would only waste time.
 */
export const HEADER_BYTES_MAX = 1_048_576;

const NO_BODY: Buffer = Buffer.alloc(0);
const NO_FRAMES: readonly Frame[] = Object.freeze([]);

/**
 * Splits a byte stream into frames.
 *
 * Frames within one chunk are views on it; a frame that spans chunks is assembled when it is complete. After an error the
 * decoder throws the same error again, because the position of the next frame is unknown.
 */
export class FrameDecoder {
  readonly #frameBytesMax: number;
  readonly #headerBytesMax: number;
  /** The first bytes of a frame whose lengths are not complete yet. */
  readonly #prefix: Buffer = Buffer.alloc(FRAME_PREFIX_BYTES);
  #prefixBytes = 0;
  /** The frame being assembled, including its prefix; null between frames. */
  #partial: PartialFrame | null = null;
  /** The rest of a frame that was dropped. */
  #skippedBytes = 0;
  #failure: ProtocolError | null = null;

  constructor(options: FrameDecoderOptions) {
    if (!Number.isSafeInteger(options.frameBytesMax) || options.frameBytesMax < FRAME_PREFIX_BYTES) {
      throw new ProtocolError('CONFIG_INVALID', 'frameBytesMax must be an integer of at least 8.');
    }
    this.#frameBytesMax = options.frameBytesMax;
    this.#headerBytesMax = options.headerBytesMax ?? HEADER_BYTES_MAX;
  }

  /** Bytes of an incomplete frame that wait for more data, or of a dropped one that are still to come. */
  get bufferedBytes(): number {
    return this.#partial?.bytes ?? this.#prefixBytes + this.#skippedBytes;
  }

  /** Memory used by an incomplete frame. */
  get reservedBytes(): number {
    return this.#partial?.reservedBytes ?? 0;
  }

  /**
   * Adds data and returns the completed frames, oldest first.
   *
   * Throws a ProtocolError with a code FRAME_*. Frames before the error in the same chunk are
   * lost, because the connection is closed anyway.
   */
  push(chunk: Buffer): readonly Frame[] {
    if (this.#failure !== null) throw this.#failure;
    try {
      return this.#decode(chunk);
    } catch (error) {
      if (error instanceof ProtocolError) {
        this.#failure = error;
        this.#partial = null;
        this.#prefixBytes = 0;
      }
      throw error;
    }
  }

  /** The incomplete frame without its body; null if there is none, or its header is incomplete too. */
  partialHead(): Frame | null {
    const partial = this.#partial;
    if (partial === null) return null;
    const bytes = FRAME_PREFIX_BYTES + (partial.start(FRAME_PREFIX_BYTES).readInt32BE(4) & 0xffffff);
    return partial.bytes < bytes ? null : cutFrame(partial.start(bytes), 0, bytes);
  }

  /** Frees the incomplete frame, and skips the rest of it. */
  dropPartial(): void {
    this.#skippedBytes += this.#partial?.missingBytes ?? 0;
    this.#partial = null;
  }

  #decode(chunk: Buffer): readonly Frame[] {
    const end = chunk.length;
    let at = Math.min(this.#skippedBytes, end);
    this.#skippedBytes -= at;
    let frames: Frame[] | null = null;
    if (this.#partial !== null || this.#prefixBytes > 0) {
      at = this.#resume(chunk);
      if (this.#partial?.complete !== true) return NO_FRAMES;
      const whole = this.#partial.join();
      this.#partial = null;
      frames = [cutFrame(whole, 0, whole.length)];
    }
    while (end - at >= FRAME_PREFIX_BYTES) {
      const bytes = this.#frameBytes(chunk, at);
      if (bytes > end - at) break;
      const frame = cutFrame(chunk, at, bytes);
      if (frames === null) frames = [frame];
      else frames.push(frame);
      at += bytes;
    }
    if (at < end) this.#keep(chunk, at);
    return frames ?? NO_FRAMES;
  }

  /** Completes the prefix and then the frame being assembled. Returns the offset of the remaining data. */
  #resume(chunk: Buffer): number {
    let at = 0;
    if (this.#partial === null) {
      at = Math.min(FRAME_PREFIX_BYTES - this.#prefixBytes, chunk.length);
      chunk.copy(this.#prefix, this.#prefixBytes, 0, at);
      this.#prefixBytes += at;
      if (this.#prefixBytes < FRAME_PREFIX_BYTES) return at;
      this.#assemble(this.#prefix, 0, this.#frameBytes(this.#prefix, 0));
    }
    return this.#partial?.add(chunk, at) ?? at;
  }

  /** The incomplete frame at the end of a chunk. */
  #keep(chunk: Buffer, at: number): void {
    const rest = chunk.length - at;
    if (rest >= FRAME_PREFIX_BYTES) {
      this.#assemble(chunk, at, this.#frameBytes(chunk, at));
      return;
    }
    chunk.copy(this.#prefix, 0, at);
    this.#prefixBytes = rest;
  }

  #assemble(source: Buffer, at: number, bytes: number): void {
    this.#partial = new PartialFrame(bytes);
    this.#partial.add(source, at);
    this.#prefixBytes = 0;
  }

  /** Checks both length fields and the serialize type at `at`; returns the length of the whole frame. */
  #frameBytes(source: Buffer, at: number): number {
    const total = source.readInt32BE(at);
    if (total < 4) {
      throw new ProtocolError('FRAME_MALFORMED', `Invalid frame length ${total}.`);
    }
    if (total > this.#frameBytesMax - 4) {
      if (source[at] === TLS_HANDSHAKE && source[at + 1] === TLS_MAJOR_VERSION)
        throw new ProtocolError('FRAME_IS_TLS', 'The peer began a TLS handshake.');
      throw new ProtocolError(
        'FRAME_TOO_LARGE',
        `A frame of ${total + 4} bytes exceeds the limit of ${this.#frameBytesMax}.`,
      );
    }
    const mark = source.readInt32BE(at + 4);
    if (mark >>> 24 > 1) {
      throw new ProtocolError('FRAME_MALFORMED', `Unknown serialize type ${mark >>> 24}.`);
    }
    const headerBytes = mark & 0xffffff;
    if (headerBytes > total - 4) {
      throw new ProtocolError(
        'FRAME_MALFORMED',
        `A header of ${headerBytes} bytes does not fit a frame of ${total + 4}.`,
      );
    }
    if (headerBytes > this.#headerBytesMax) {
      throw new ProtocolError(
        'FRAME_TOO_LARGE',
        `A header of ${headerBytes} bytes exceeds the limit of ${this.#headerBytesMax}.`,
      );
    }
    return total + 4;
  }
}

/** All bytes of a decoded frame, including its length fields: a view on received data like the frame itself. */
export function frameBytes({ header, body }: Frame): Buffer {
  const bytes = FRAME_PREFIX_BYTES + header.length + body.length;
  return Buffer.from(header.buffer, header.byteOffset - FRAME_PREFIX_BYTES, bytes);
}

/** The reverse of `frameBytes`, for one whole frame that this process has encoded or decoded. */
export function splitFrame(bytes: Buffer): Frame {
  return cutFrame(bytes, 0, bytes.length);
}

/** The caller has checked the lengths of the frame. */
function cutFrame(source: Buffer, at: number, bytes: number): Frame {
  const mark = source.readInt32BE(at + 4);
  const headerAt = at + FRAME_PREFIX_BYTES;
  const bodyAt = headerAt + (mark & 0xffffff);
  return {
    serializeType: mark >>> 24 === 0 ? 0 : 1,
    header: source.subarray(headerAt, bodyAt),
    body: bodyAt === at + bytes ? NO_BODY : source.subarray(bodyAt, at + bytes),
  };
}

/** Throws FRAME_TOO_LARGE if a decoder with these options would reject this encoded frame. */
export function checkFrameSize(
  frame: Buffer,
  { frameBytesMax, headerBytesMax = HEADER_BYTES_MAX }: FrameDecoderOptions,
): void {
  const headerBytes = frame.readInt32BE(4) & 0xffffff;
  if (frame.length <= frameBytesMax && headerBytes <= headerBytesMax) return;
  throw new ProtocolError(
    'FRAME_TOO_LARGE',
    `A frame of ${frame.length} bytes with a header of ${headerBytes} exceeds the limits of ${frameBytesMax} and ${headerBytesMax}.`,
  );
}

/**
 * Writes the two length fields of a frame.
 *
 * Throws COMMAND_UNENCODABLE if the length of the header exceeds 24 bits or that of the frame 31 bits.
 */
export function writeFramePrefix(
  target: Buffer,
  at: number,
  serializeType: SerializeType,
  headerBytes: number,
  bodyBytes: number,
): void {
  const total = 4 + headerBytes + bodyBytes;
  if (headerBytes > 0xffffff || total > 0x7fffffff) {
    throw new ProtocolError('COMMAND_UNENCODABLE', `A frame cannot carry a header of ${headerBytes} bytes.`);
  }
  target.writeInt32BE(total, at);
  target.writeInt32BE((serializeType << 24) | headerBytes, at + 4);
}
