import { MessageChannel } from 'node:worker_threads';

/** Smaller buffers are left to the garbage collector, and so are parts of the pool that Node shares among buffers. */
const FREED_BYTES_MIN = 1024 * 1024;

/**
 * Frees a large buffer at once, by sending its memory to a port that is closed. All views of it become empty.
 * On a busy machine the garbage collector would fall hundreds of MiB behind the reservations.
 */
export function freeBuffer({ buffer }: Buffer): void {
  if (buffer.byteLength < Math.max(FREED_BYTES_MIN, 2 * Buffer.poolSize)) return;
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(null, [buffer as ArrayBuffer]);
}
