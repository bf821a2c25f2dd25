/** The client connection preface of HTTP/2, and the header of its frames (RFC 9113). */
const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const FrameType = { DATA: 0, RST_STREAM: 3 } as const;
const PADDED = 8;
/** Before each gRPC message: whether it is compressed, and its length. */
const PREFIX_BYTES = 5;
/** The library keeps every piece of a message as an object of its own. */
const PIECE_BYTES = 128;

/** No fewer than the streams that a client may have open. It sends no more on a stream that it has seen closed. */
const DISCARDED_MAX = 8_192;

/** A message of which a part has arrived. */
interface Arriving {
  prefixRead: number;
  /** The length in the prefix, less what has arrived since. */
  missing: number;
  heldBytes: number;
  readonly sinceMs: number;
}

/**
 * Follows the bytes of an HTTP/2 connection to tell how much memory its incomplete gRPC messages use. grpc-js limits each message,
 * but not their sum, and shows them only when they are complete. It validates nothing else: that is left to the library.
 */
export class RequestMeter {
  readonly #header = Buffer.alloc(FRAME_HEADER_BYTES);
  #headerRead = 0;
  /** What is left of the current frame: its data, and then bytes that do not matter. */
  #data = 0;
  #skipped = PREFACE_BYTES;
  #awaitsPadding = false;
  /** By stream, oldest first. */
  readonly #arriving = new Map<number, Arriving>();
  /** The newer and the older streams whose data is not kept. */
  #discarded = new Set<number>();
  #discardedBefore = new Set<number>();
  #heldBytes = 0;
  #sawCompressed = false;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** When the oldest incomplete message began; infinite if there is none. */
  get oldestMs(): number {
    const [oldest] = this.#arriving.values();
    return oldest?.sinceMs ?? Infinity;
  }

  /** No SDK compresses its calls, and the size of a compressed one says nothing about its memory. */
  get sawCompressed(): boolean {
    return this.#sawCompressed;
  }

  /** The server keeps nothing of this stream, whose message may never become complete. */
  discard(stream: number): void {
    this.#forget(stream);
    if (this.#discarded.add(stream).size < DISCARDED_MAX) return;
    this.#discardedBefore = this.#discarded;
    this.#discarded = new Set();
  }

  read(chunk: Buffer, nowMs: number): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#awaitsPadding) {
        this.#awaitsPadding = false;
        this.#skipped = Math.min(chunk[at] ?? 0, this.#data);
        this.#data -= this.#skipped;
        at += 1;
      } else if (this.#data > 0) {
        const end = Math.min(chunk.length, at + this.#data);
        this.#readData(chunk, at, end, nowMs);
        this.#data -= end - at;
        at = end;
      } else if (this.#skipped > 0) {
        const bytes = Math.min(chunk.length - at, this.#skipped);
        this.#skipped -= bytes;
        at += bytes;
      } else {
        this.#header[this.#headerRead] = chunk[at] ?? 0;
        at += 1;
        this.#headerRead += 1;
        if (this.#headerRead === FRAME_HEADER_BYTES) this.#beginFrame();
      }
    }
  }

  get #stream(): number {
    return this.#header.readUInt32BE(5) & 0x7fffffff;
  }

  #beginFrame(): void {
    const [length, type, flags] = [this.#header.readUIntBE(0, 3), this.#header[3], this.#header[4] ?? 0];
    this.#headerRead = 0;
    if (type !== FrameType.DATA) {
      this.#skipped = length;
      if (type === FrameType.RST_STREAM) this.#forget(this.#stream);
      return;
    }
    this.#awaitsPadding = (flags & PADDED) !== 0 && length > 0;
    this.#data = this.#awaitsPadding ? length - 1 : length;
  }

  #readData(chunk: Buffer, from: number, end: number, nowMs: number): void {
    const stream = this.#stream;
    if (this.#discarded.has(stream) || this.#discardedBefore.has(stream)) return;
    for (let at = from; at < end;) {
      const message = this.#arriving.get(stream) ?? {
        prefixRead: 0,
        missing: 0,
        heldBytes: 0,
        sinceMs: nowMs,
      };
      for (; message.prefixRead < PREFIX_BYTES && at < end; message.prefixRead += 1, at += 1) {
        if (message.prefixRead > 0) message.missing = message.missing * 256 + (chunk[at] ?? 0);
        else if (chunk[at] !== 0) this.#sawCompressed = true;
      }
      const bytes = Math.min(end - at, message.missing);
      message.missing -= bytes;
      at += bytes;
      if (message.prefixRead === PREFIX_BYTES && message.missing === 0) {
        this.#forget(stream);
      } else {
        message.heldBytes += bytes + PIECE_BYTES;
        this.#heldBytes += bytes + PIECE_BYTES;
        this.#arriving.set(stream, message);
      }
    }
  }

  #forget(stream: number): void {
    this.#heldBytes -= this.#arriving.get(stream)?.heldBytes ?? 0;
    this.#arriving.delete(stream);
  }
}
