import { LARGE_SEND_BYTES, SendBacklog } from '@ledgermq/protocol/internal';

/** As on a node. */
const BACKLOG_BYTES_MIN = 32 * 1024 * 1024;

/**
 * The large requests of one group that wait for a response. A gateway reads faster than a master stores, and the time for
 * which a send waits here counts towards its client's timeout. Small sends are left to the master, which rejects them quickly.
 */
export class RelayBacklog {
  readonly #backlog: SendBacklog;
  #bytes = 0;

  constructor(bytesMax: number) {
    const options = { backlogBytesMin: Math.min(BACKLOG_BYTES_MIN, bytesMax), backlogBytesMax: bytesMax };
    this.#backlog = new SendBacklog(options, 1, () => this.#bytes);
  }

  isFull(nowMs: number, unreadBytes: number): boolean {
    return this.#backlog.isFull(this.#bytes, nowMs, unreadBytes);
  }

  add(bytes: number): void {
    if (bytes < LARGE_SEND_BYTES) return;
    this.#bytes += bytes;
    this.#backlog.take(bytes);
  }

  remove(bytes: number): void {
    if (bytes >= LARGE_SEND_BYTES) this.#bytes -= bytes;
  }
}
