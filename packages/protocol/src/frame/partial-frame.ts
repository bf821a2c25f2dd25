import { Buffer } from 'node:buffer';
import { isInReadBuffer } from './read-buffer.ts';

/** Small pieces are collected in blocks, which start with this size and double up to the maximum. */
const BLOCK_BYTES_MIN = 8_192;
const BLOCK_BYTES_MAX = 65_536;
/** For data in the shared read buffer. */
const LARGE_BLOCK_BYTES = 327_680;
/** A piece of this size is not copied until the frame is complete, unless it keeps much other data in memory. */
const KEPT_PIECE_BYTES_MIN = 16_384;

/**
 * A partially received frame. It uses memory only for received data, regardless of its length field, and large frames are
 * copied only once, when they are complete. Data in the shared read buffer has to be copied at once. It comes from the
 * nodes, so its blocks may be larger than what was received: a pull response then needs no second copy.
 */
export class PartialFrame {
  readonly #length: number;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #reservedBytes = 0;
  /** The last piece, if it has space left, and its used size. */
  #block: Buffer | null = null;
  #blockBytes = 0;

  /** @param length size of the complete frame. */
  constructor(length: number) {
    this.#length = length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Memory used by the pieces. */
  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  get complete(): boolean {
    return this.#bytes === this.#length;
  }

  /** Adds the data that belongs to the frame, starting at `at`. Returns the offset of the remaining data. */
  add(chunk: Buffer, at: number): number {
    const end = Math.min(chunk.length, at + this.#length - this.#bytes);
    this.#bytes += end - at;
    let from = this.#fillBlock(chunk, at, end);
    if (from === end) return end;
    const isShared = isInReadBuffer(chunk);
    const memoryBytes = chunk.buffer.byteLength;
    if (end - from >= KEPT_PIECE_BYTES_MIN && 2 * (end - from) >= memoryBytes && !isShared) {
      this.#pieces.push(chunk.subarray(from, end));
      this.#reservedBytes += memoryBytes;
      return end;
    }
    while (from < end) {
      this.#openBlock(this.#length - this.#bytes + end - from, isShared);
      from = this.#fillBlock(chunk, from, end);
    }
    return end;
  }

  /** A copy of the first bytes, which must have been received. */
  start(bytes: number): Buffer {
    return Buffer.concat(this.#pieces, bytes);
  }

  get missingBytes(): number {
    return this.#length - this.#bytes;
  }

  /** The whole frame in one piece. */
  join(): Buffer {
    const [only] = this.#pieces;
    return this.#pieces.length === 1 && only !== undefined ? only : Buffer.concat(this.#pieces, this.#length);
  }

  #openBlock(missingBytes: number, isLarge: boolean): void {
    const size = Math.min(BLOCK_BYTES_MAX, Math.max(BLOCK_BYTES_MIN, this.#reservedBytes));
    // Not from Node's pool, because the rest of the frame may never arrive.
    this.#block = Buffer.allocUnsafeSlow(Math.min(missingBytes, isLarge ? LARGE_BLOCK_BYTES : size));
    this.#blockBytes = 0;
    this.#reservedBytes += this.#block.length;
    this.#pieces.push(this.#block);
  }

  #fillBlock(chunk: Buffer, from: number, end: number): number {
    const block = this.#block;
    if (block === null) return from;
    const taken = Math.min(block.length - this.#blockBytes, end - from);
    block.set(chunk.subarray(from, from + taken), this.#blockBytes);
    this.#blockBytes += taken;
    if (this.#blockBytes === block.length) this.#block = null;
    return from + taken;
  }
}
