import { LARGE_SEND_BYTES } from '@ledgermq/protocol';

/** This much may always wait, unless memory is short. */
const BYTES_MIN = 32 * 1024 * 1024;
/** The backlog holds the work of this time, which is well below the clients' send timeout of 3 s. */
const PERIOD_MS = 1_000;

/**
 * The large requests of one group that wait for a response. A gateway reads faster than a master does, and the time for which a send
 * waits here counts towards its client's timeout. So the backlog is limited to what was answered in the last second.
 */
export class RelayBacklog {
  readonly #bytesMax: number;
  #bytes = 0;
  /** Monotonic start of the current period, ms. */
  #since = -Infinity;
  #answeredBytes = 0;
  #answeredBefore = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** @param unreadBytes sends that were accepted by their headers and wait to be read */
  isFull(nowMs: number, unreadBytes: number): boolean {
    if (nowMs >= this.#since + PERIOD_MS) {
      this.#answeredBefore = (this.#answeredBytes * PERIOD_MS) / (nowMs - this.#since);
      this.#answeredBytes = 0;
      this.#since = nowMs;
    }
    const limit = Math.max(BYTES_MIN, this.#answeredBefore, this.#answeredBytes);
    return this.#bytes + unreadBytes >= Math.min(limit, this.#bytesMax);
  }

  add(bytes: number): void {
    if (bytes >= LARGE_SEND_BYTES) this.#bytes += bytes;
  }

  remove(bytes: number): void {
    if (bytes < LARGE_SEND_BYTES) return;
    this.#bytes -= bytes;
    this.#answeredBytes += bytes;
  }
}
