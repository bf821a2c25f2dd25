/** A master is slow for a client while all its sends take longer. Its rate is measured over the same time. */
const SLOW_MS = 1_000;
/** Below the clients' send timeout of 3 s. */
const RESPONSE_MS_MAX = 2_500;
/** So few sends are slow for another reason than their number. */
const LIMIT_MIN = 64;

/**
 * Limits the pending sends of one client to what a slow master stores in time. A master that is short of CPU leaves sends in its sockets,
 * so only the gateway sees how long they wait. A master that stores nothing, as in a failover, sets no limit.
 */
export class SendLimit {
  #pending = 0;
  #limit = Infinity;
  /** Monotonic start of the current measurement, ms; null while the master is quick. */
  #since: number | null = null;
  #stored = 0;

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  get isReached(): boolean {
    return this.#pending >= this.#limit;
  }

  add(): void {
    this.#pending += 1;
  }

  remove(): void {
    this.#pending -= 1;
    if (this.#pending === 0) this.#reset();
  }

  /** Must be called before `remove`. Times are monotonic, in ms. */
  stored(arrivedAt: number, now: number): void {
    if (now - arrivedAt < SLOW_MS) {
      this.#reset();
      return;
    }
    this.#since ??= now;
    this.#stored += 1;
    if (now - this.#since < SLOW_MS) return;
    this.#limit = Math.max(LIMIT_MIN, (this.#stored * RESPONSE_MS_MAX) / (now - this.#since));
    this.#since = now;
    this.#stored = 0;
  }

  #reset(): void {
    this.#limit = Infinity;
    this.#since = null;
    this.#stored = 0;
  }
}
