/** A master is slow for a client while all its sends take longer. Its rate is measured over the same time. */
const SLOW_MS = 1_000;
/** Below the clients' send timeout of 3 s. */
const RESPONSE_MS_MAX = 2_500;
/** Once sends are refused, a long queue stores no more than a short one. A client that is busy with its retries needs the time. */
const REFUSING_RESPONSE_MS_MAX = 1_250;
/** If the rate falls below this share of the best one, the short queue may be too short for long syncs. */
const RATE_SHARE_MIN = 0.7;
/** For the way of a response to a busy client. */
const RETURN_MS = 500;
/** Retries come in waves. So after a refusal the limit stays for this long, and quick responses only raise it. */
const REFUSING_MS = 4_000;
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
  /** In sends per ms, since sends are refused. */
  #bestRate = 0;
  /** Monotonic time of the last refusal, ms. */
  #refusedAt = -Infinity;

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  get isReached(): boolean {
    return this.#pending >= this.#limit;
  }

  /** Whether a send whose client waits for this long would take the place of one that can be answered in time. */
  isTooLate(timeoutMs: number, now: number): boolean {
    return (
      timeoutMs < REFUSING_RESPONSE_MS_MAX + RETURN_MS && this.#pending >= LIMIT_MIN && this.#isRefusing(now)
    );
  }

  refused(now: number): void {
    this.#refusedAt = now;
  }

  add(now: number): void {
    // The master has run out of this client's sends, so the limit may be too low.
    if (this.#pending === 0) this.#restart(this.#isRefusing(now) ? 2 * this.#limit : Infinity);
    this.#pending += 1;
  }

  remove(): void {
    this.#pending -= 1;
  }

  /** Must be called before `remove`. Times are monotonic, in ms. */
  stored(arrivedAt: number, now: number): void {
    const isRefusing = this.#isRefusing(now);
    if (now - arrivedAt < (isRefusing ? SLOW_MS / 2 : SLOW_MS)) {
      this.#restart(isRefusing ? this.#limit + 1 : Infinity);
      return;
    }
    this.#since ??= now;
    this.#stored += 1;
    if (now - this.#since < SLOW_MS) return;
    const rate = this.#stored / (now - this.#since);
    this.#bestRate = isRefusing ? Math.max(rate, this.#bestRate) : 0;
    const isShort = isRefusing && rate >= RATE_SHARE_MIN * this.#bestRate;
    this.#limit = Math.max(LIMIT_MIN, rate * (isShort ? REFUSING_RESPONSE_MS_MAX : RESPONSE_MS_MAX));
    this.#since = now;
    this.#stored = 0;
  }

  #isRefusing(now: number): boolean {
    return now - this.#refusedAt < REFUSING_MS;
  }

  #restart(limit: number): void {
    this.#limit = limit;
    this.#since = null;
    this.#stored = 0;
  }
}
