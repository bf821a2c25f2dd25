/**
 * The time of work that a worker leases ahead, ms. It is much shorter than the time after which prefetched
 * messages are given back.
 */
export const WINDOW_MS = 50;
export const AHEAD_MAX = 4_096;
/** The longest round trip that leasing ahead covers, so that prefetched messages start before they would be given back. */
const ROUND_TRIP_MS_MAX = 100;
const RUN_MAX = 256;
/** Weight of the latest call in the average duration. */
const LATEST_WEIGHT = 1 / 8;

/**
 * Decides how many messages a worker leases beyond its free slots, so that fast handlers do not wait for the
 * broker.
 *
 * A prefetched message is hidden from idle members, so it must start soon. The worker therefore leases as
 * many as it has lately finished within 50 ms, plus those that it finishes while a request is under way.
 * Calls of 50 ms or more are left to `CallForecast`.
 */
export class ReadAhead {
  #windowAt = -Infinity;
  #current = 0;
  #previous = 0;
  #callMs = 0;
  /** Calls since the last one that failed. */
  #successes = 0;

  /** Messages of one key to lease at once: as many as take 50 ms in sequence, and few after a failure, which gives the rest back. */
  get runMax(): number {
    return Math.max(1, Math.min(RUN_MAX, 2 * this.#successes, Math.floor(WINDOW_MS / this.#callMs)));
  }

  /** Whether calls have lately succeeded within a few milliseconds. */
  get isQuick(): boolean {
    return this.#successes > 0 && this.#callMs < WINDOW_MS;
  }

  /** How long a message without a slot is worth keeping: until a typical call has ended, if that is soon. */
  get patienceMs(): number {
    return this.#callMs < WINDOW_MS ? Math.ceil(2 * this.#callMs) : 0;
  }

  /** Notes that a handler call has ended. Both times are monotonic. */
  finished(startedAt: number, now: number, hasSucceeded: boolean): void {
    const ms = now - startedAt;
    this.#advance(now);
    this.#callMs += (ms - this.#callMs) * (this.#successes === 0 ? 1 : LATEST_WEIGHT);
    this.#successes = hasSucceeded ? this.#successes + 1 : 0;
    if (ms < WINDOW_MS) this.#current += 1;
  }

  /** Short calls that have lately ended within one window. */
  recent(now: number): number {
    this.#advance(now);
    return Math.max(this.#current, this.#previous);
  }

  /**
   * The number of messages to lease ahead.
   *
   * @param isStarved whether the handlers have run out of messages, so that they could have finished more.
   */
  count(now: number, isStarved: boolean, roundTripMs: number): number {
    const windows = Math.max(isStarved ? 2 : 1, 1 + Math.min(roundTripMs, ROUND_TRIP_MS_MAX) / WINDOW_MS);
    return Math.min(AHEAD_MAX, Math.floor(windows * this.recent(now)));
  }

  #advance(now: number): void {
    const ageMs = now - this.#windowAt;
    if (ageMs < WINDOW_MS) return;
    this.#previous = ageMs < 2 * WINDOW_MS ? this.#current : 0;
    this.#current = 0;
    this.#windowAt = now;
  }
}
