import { Buffer } from 'node:buffer';

/**
 * Copies bytes into memory of their own, for a small buffer that is kept for long.
 *
 * `Buffer.from`, `Buffer.concat` and `Buffer.allocUnsafe` cut whatever is below 32 KiB from a shared block of 64 KiB, and a block lives
 * as long as its last part. If 1,000 pulls of 300 bytes arrive between other requests and then wait, they keep 1,000 blocks: 64 MiB that
 * no memory budget counts. An allocation of its own is slower, so short-lived buffers should still come from the pool.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
