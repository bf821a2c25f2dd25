import { Buffer } from 'node:buffer';

const READ_BYTES = 256 * 1024;

let shared: Buffer | null = null;

/** The memory into which the sockets of this thread read if they were opened with `sharesReadBuffer`. */
export function sharedReadBuffer(): Buffer {
  return (shared ??= Buffer.allocUnsafeSlow(READ_BYTES));
}

/** Whether the next read of such a socket overwrites these bytes. */
export function isInReadBuffer(bytes: Buffer): boolean {
  return shared !== null && bytes.buffer === shared.buffer;
}
