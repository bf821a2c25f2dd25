import { Buffer } from 'node:buffer';

/** Smaller buffers come from Node's own pool, or cost little. */
const POOLED_BYTES_MIN = 8 * 1024;
/** Enough for a pull response with the default limits. */
const POOLED_BYTES_MAX = 320 * 1024;
const FREE_BUFFERS_MAX = 16;
/** A buffer is at most this much larger than its frame, because the memory budget counts only the frame. */
const SPARE_SHARE_MAX = 1 / 4;

/**
 * Reuses the memory of frames that have been written. A new buffer of this size costs more than filling it does: it has to be
 * allocated, is not in the processor's cache, and is freed only by a garbage collection.
 */
export class BufferPool {
  /** The most recently used one is last. */
  readonly #free: Buffer[] = [];

  /** A buffer of at least `bytes` with any content; null if frames of this size are not pooled. */
  take(bytes: number): Buffer | null {
    if (bytes < POOLED_BYTES_MIN || bytes > POOLED_BYTES_MAX) return null;
    const spareMax = bytes * SPARE_SHARE_MAX;
    const at = this.#free.findLastIndex(({ length }) => length >= bytes && length <= bytes + spareMax);
    if (at >= 0) return this.#free.splice(at, 1)[0]!;
    return Buffer.allocUnsafeSlow(bytes + Math.floor(spareMax / 2));
  }

  /** Nothing may read or write the buffer afterwards. */
  give(buffer: Buffer): void {
    if (this.#free.push(buffer) > FREE_BUFFERS_MAX) this.#free.shift();
  }
}
