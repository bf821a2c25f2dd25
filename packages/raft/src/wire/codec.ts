import { ledgermq } from '#generated/raft.js';
import protobuf from 'protobufjs/minimal.js';
import { RaftError } from '../errors.ts';
import { encodeAppendEnvelope, EnvelopeDecoder, type Envelope } from './append-envelope.ts';
import { NOTE_BYTES_MAX, type Message } from './message.ts';
import { messageFromProto, messageToProto, payloadOf } from './message-proto.ts';

const { PeerEnvelope } = ledgermq.raft;

/** Limits for frames received from a peer. */
export interface PeerCodecLimits {
  /** Size of a whole frame; checked before memory is allocated. */
  readonly frameBytesMax: number;
  /** Size of the protobuf part of a frame. */
  readonly envelopeBytesMax: number;
  /** Messages in a frame. */
  readonly messagesMax: number;
  /** Entries of one message. */
  readonly entriesMax: number;
  /** Bytes of one entry frame. */
  readonly entryBytesMax: number;
}

export const peerCodecLimits: PeerCodecLimits = Object.freeze({
  frameBytesMax: 50_331_648,
  envelopeBytesMax: 262_144,
  messagesMax: 2_048,
  entriesMax: 65_536,
  entryBytesMax: 33_554_432,
});

/** The messages in one frame. The entries are views on received data; see PeerFrameDecoder. */
export interface PeerFrame {
  readonly group: string;
  readonly from: string;
  readonly to: string;
  readonly messages: readonly Message[];
  /** Only in a frame of `encodePeerNote`. */
  readonly note?: Uint8Array;
}

/** A frame of which only the envelope has been decoded, so that it can be passed on without reading its entries. */
export interface RawPeerFrame extends Omit<PeerFrame, 'messages'> {
  readonly bytes: Buffer;
  readonly messageCount: number;
  /** Decodes and verifies the messages. Throws like `PeerFrameDecoder.push`. */
  readonly messages: () => Message[];
}

/** `u32 total, u32 envelope bytes` at the start of every frame. */
const PREFIX_BYTES = 8;
/** Tags and lengths of the three names in an envelope. */
const ENVELOPE_BYTES_MAX = 32;
/**
 * Maximum size of a message without a snapshot: eight ten-byte integers with one or two tag bytes each, the length, and a note.
 */
const MESSAGE_BYTES_MAX = 112 + NOTE_BYTES_MAX;
/** Maximum size of a snapshot without the member ids in its configuration. */
const SNAPSHOT_BYTES_MAX = 96;
/**
 * Encodes `messages` from the member `from` to the member `to`. The buffers must be written in order without anything in
 * between. Creates several frames if one would exceed `limits`. Entries are included by reference. Throws
 * `PEER_FRAME_TOO_LARGE` for a message that does not fit into a frame.
 */
export function encodePeerFrame(
  group: string,
  from: string,
  to: string,
  messages: readonly Message[],
  limits: PeerCodecLimits = peerCodecLimits,
): Buffer[] {
  const address = { group, from, to };
  const payloadMax = limits.frameBytesMax - PREFIX_BYTES - limits.envelopeBytesMax;
  if (messages.length === 1 && limits === peerCodecLimits) {
    const { bytes, buffers } = payloadOf(messages[0]!);
    const head = bytes > payloadMax ? null : encodeAppendEnvelope(address, messages[0]!, bytes, PREFIX_BYTES);
    if (head !== null) return [withPrefix(head, bytes), ...buffers];
  }
  const envelopeMax = limits.envelopeBytesMax - Buffer.byteLength(group + from + to) - ENVELOPE_BYTES_MAX;
  const buffers: Buffer[] = [];
  let start = 0;
  let headerBytes = 0;
  let payloadBytes = 0;
  messages.forEach((message, at) => {
    const header = headerBytesMax(message);
    const payload = payloadOf(message).bytes;
    if (header > envelopeMax)
      throw new RaftError('PEER_FRAME_TOO_LARGE', `a message of ${header} bytes and its addresses`);
    if (payload > payloadMax)
      throw new RaftError('PEER_FRAME_TOO_LARGE', `a message with ${payload} bytes of entries or data`);
    const full =
      at - start >= limits.messagesMax ||
      headerBytes + header > envelopeMax ||
      payloadBytes + payload > payloadMax;
    if (at > start && full) {
      pushFrame(buffers, address, messages.slice(start, at), payloadBytes);
      start = at;
      headerBytes = 0;
      payloadBytes = 0;
    }
    headerBytes += header;
    payloadBytes += payload;
  });
  if (start < messages.length)
    pushFrame(buffers, address, start === 0 ? messages : messages.slice(start), payloadBytes);
  return buffers;
}

/** A frame with bytes for the node `to` itself, without a group and messages. They count towards `envelopeBytesMax`. */
export function encodePeerNote(from: string, to: string, note: Uint8Array): Buffer {
  return headOf({ from, to, note }, 0);
}

function pushFrame(
  buffers: Buffer[],
  { group, from, to }: { readonly group: string; readonly from: string; readonly to: string },
  messages: readonly Message[],
  payloadBytes: number,
): void {
  buffers.push(headOf({ group, from, to, messages: messages.map(messageToProto) }, payloadBytes));
  for (const message of messages) buffers.push(...payloadOf(message).buffers);
}

function headOf(envelope: Parameters<typeof PeerEnvelope.encode>[0], payloadBytes: number): Buffer {
  // Reserves space for the prefix, so that the envelope is written directly at its position.
  const writer = protobuf.Writer.create().fixed32(0).fixed32(0);
  const bytes = PeerEnvelope.encode(envelope, writer).finish();
  return withPrefix(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), payloadBytes);
}

function withPrefix(head: Buffer, payloadBytes: number): Buffer {
  head.writeUInt32BE(head.length + payloadBytes, 0);
  head.writeUInt32BE(head.length - PREFIX_BYTES, 4);
  return head;
}

/** Upper bound of a message's size in the envelope. */
function headerBytesMax(message: Message): number {
  if (message.type !== 'snapshot-chunk') return MESSAGE_BYTES_MAX;
  const { voters, votersOutgoing, learners, learnersNext } = message.snapshot.configuration;
  let bytes = MESSAGE_BYTES_MAX + SNAPSHOT_BYTES_MAX;
  for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
    // Tag and length of an id take at most six bytes.
    for (const id of ids) bytes += Buffer.byteLength(id) + 6;
  }
  return bytes;
}

const NO_BYTES = Buffer.alloc(0);

/** Like `subarray`, without a new object for nothing and for everything. */
function partOf(bytes: Buffer, start: number, end: number): Buffer {
  if (start === end) return NO_BYTES;
  return end - start === bytes.length ? bytes : bytes.subarray(start, end);
}

/**
 * Splits the byte stream of one peer connection into frames and decodes them.
 *
 * A frame within one chunk is decoded in place; a frame that spans chunks is assembled in one buffer of its exact size. The
 * decoder never writes to either again, so entries may be kept without copying. A kept entry also keeps its neighbours in
 * memory, which a follower needs for about as long anyway.
 */
export class PeerFrameDecoder {
  readonly #limits: PeerCodecLimits;
  readonly #envelopes = new EnvelopeDecoder();
  /** Collects the prefix of a frame first, then the whole frame. */
  #partial: Buffer = Buffer.alloc(PREFIX_BYTES);
  #filled = 0;
  #inFrame = false;
  #fault: RaftError | null = null;

  constructor(limits: PeerCodecLimits = peerCodecLimits) {
    this.#limits = limits;
  }

  /**
   * Returns the frames completed by `chunk`, which must not change afterwards. Throws `PEER_FRAME_TOO_LARGE` above a limit
   * and `PEER_FRAME_INVALID` for any other invalid data. Frames before the invalid one are lost, and every later call
   * throws the same error, because the position of the next frame is unknown.
   */
  push(chunk: Buffer): PeerFrame[] {
    return this.split(chunk).map(({ group, from, to, note, messages }) => ({
      group,
      from,
      to,
      messages: messages(),
      ...(note !== undefined && { note }),
    }));
  }

  /** Like `push`, but leaves the messages undecoded. */
  split(chunk: Buffer): RawPeerFrame[] {
    if (this.#fault !== null) throw this.#fault;
    try {
      return this.#read(chunk);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #fail(error: unknown): RaftError {
    const tooLarge = error instanceof RaftError && error.code === 'PEER_FRAME_TOO_LARGE';
    this.#fault = tooLarge
      ? error
      : new RaftError('PEER_FRAME_INVALID', 'invalid frame from a peer', { cause: error });
    this.#partial = Buffer.alloc(0);
    return this.#fault;
  }

  #read(chunk: Buffer): RawPeerFrame[] {
    const frames: RawPeerFrame[] = [];
    let at = 0;
    while (at < chunk.length) {
      if (this.#filled === 0 && chunk.length - at >= PREFIX_BYTES) {
        const total = this.#checkPrefix(chunk, at);
        if (chunk.length - at >= total) {
          frames.push(this.#rawFrame(partOf(chunk, at, at + total)));
          at += total;
          continue;
        }
      }
      at += this.#gather(chunk, at, frames);
    }
    return frames;
  }

  /** Adds bytes to the partial frame and returns how many it consumed. */
  #gather(chunk: Buffer, at: number, frames: RawPeerFrame[]): number {
    const taken = chunk.copy(this.#partial, this.#filled, at);
    this.#filled += taken;
    if (this.#filled < this.#partial.length) return taken;
    if (!this.#inFrame) {
      const prefix = this.#partial;
      const total = this.#checkPrefix(prefix, 0);
      this.#inFrame = true;
      this.#partial = Buffer.allocUnsafeSlow(total);
      prefix.copy(this.#partial);
      if (total > PREFIX_BYTES) return taken;
    }
    const whole = this.#partial;
    this.#partial = Buffer.alloc(PREFIX_BYTES);
    this.#filled = 0;
    this.#inFrame = false;
    frames.push(this.#rawFrame(whole));
    return taken;
  }

  /** Checks both lengths before memory is allocated. Returns the first. */
  #checkPrefix(bytes: Buffer, at: number): number {
    const total = bytes.readUInt32BE(at);
    const envelope = bytes.readUInt32BE(at + 4);
    if (total > this.#limits.frameBytesMax) {
      throw new RaftError('PEER_FRAME_TOO_LARGE', `a frame of ${total} bytes`);
    }
    if (total < PREFIX_BYTES || envelope > total - PREFIX_BYTES) {
      throw new RaftError('PEER_FRAME_INVALID', `an envelope of ${envelope} bytes in a frame of ${total}`);
    }
    if (envelope > this.#limits.envelopeBytesMax) {
      throw new RaftError('PEER_FRAME_TOO_LARGE', `an envelope of ${envelope} bytes`);
    }
    return total;
  }

  #rawFrame(bytes: Buffer): RawPeerFrame {
    const entriesAt = PREFIX_BYTES + bytes.readUInt32BE(4);
    const envelope = this.#envelopes.decode(bytes, PREFIX_BYTES, entriesAt);
    const messageCount = envelope.messages.length;
    if (messageCount > this.#limits.messagesMax) {
      throw new RaftError('PEER_FRAME_TOO_LARGE', `${messageCount} messages in a frame`);
    }
    const { group, from, to, note } = envelope;
    const messages = (): Message[] => {
      try {
        return this.#messagesOf(envelope, bytes, entriesAt);
      } catch (error) {
        throw this.#fail(error);
      }
    };
    const frame = { group, from, to, bytes, messageCount, messages };
    return note.length > 0 ? { ...frame, note } : frame;
  }

  #messagesOf(envelope: Envelope, frame: Buffer, entriesAt: number): Message[] {
    const { from, to } = envelope;
    let at = entriesAt;
    const messages = envelope.messages.map((proto) => {
      const entriesBytes = proto.entryBytes ?? 0;
      const bytes = entriesBytes + (proto.dataBytes ?? 0);
      if (bytes > frame.length - at) {
        throw new RaftError('PEER_FRAME_INVALID', 'entries or data exceed their frame');
      }
      const dataAt = at + entriesBytes;
      const message = messageFromProto(
        proto,
        { from, to },
        { entries: partOf(frame, at, dataAt), data: partOf(frame, dataAt, at + bytes) },
        this.#limits,
      );
      at += bytes;
      return message;
    });
    if (at !== frame.length)
      throw new RaftError('PEER_FRAME_INVALID', 'unexpected data after the last message');
    return messages;
  }
}
