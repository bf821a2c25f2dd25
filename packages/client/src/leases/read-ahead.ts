/** Long enough for a request to the broker, and much shorter than the time after which a backlog is given back. */
const WINDOW_MS = 50;
const MESSAGES_MAX = 4_096;

/**
 * How many messages a worker leases beyond its free slots, so that fast handlers do not wait for the broker: as many as it has lately
 * finished within 50 ms. For handlers that take longer than that, it is none.
 */
export class ReadAhead {
  #windowAt = -Infinity;
  #current = 0;
  #previous = 0;

  /** A handler call has ended. Both times are monotonic. */
  finished(startedAt: number, now: number): void {
    this.#advance(now);
    if (now - startedAt < WINDOW_MS) this.#current += 1;
  }

  /** @param isStarved whether the handlers have run out of messages, so that they could have finished more. */
  count(now: number, isStarved: boolean): number {
    this.#advance(now);
    return Math.min(MESSAGES_MAX, (isStarved ? 2 : 1) * Math.max(this.#current, this.#previous));
  }

  #advance(now: number): void {
    const ageMs = now - this.#windowAt;
    if (ageMs < WINDOW_MS) return;
    this.#previous = ageMs < 2 * WINDOW_MS ? this.#current : 0;
    this.#current = 0;
    this.#windowAt = now;
  }
}
