import { AHEAD_MAX, WINDOW_MS } from './read-ahead.ts';

/** Number of durations that are remembered. */
const SAMPLES = 32;
/** Calls that begin within this time are counted together, ms. */
const GRAIN_MS = 2;
/** The time to look ahead, in round trips. The rest covers their variation, and the time between two looks. */
const ROUND_TRIPS = 1.5;
/** A round trip below this fraction of a call costs too little to be worth hiding. */
const WORTHWHILE_SHARE = 1 / 25;
/** The least time for which a message that was leased ahead may wait for its slot, ms. */
const PATIENCE_MS_MIN = 20;

/**
 * Predicts how many handler calls will end within the next round trip, for handlers of 50 ms or more. A
 * worker leases that many messages ahead, so that each arrives shortly before its slot is free.
 *
 * Each running call is compared with the latest calls that lasted at least as long. If those took 60 ms and a
 * round trip takes 10 ms, a call counts from about its 45th to its 60th millisecond. A call that has
 * outlasted them all does not count, so nothing is leased ahead for handlers that hang. Times are monotonic.
 */
export class CallForecast {
  readonly #durations: number[] = [];
  #ended = 0;
  /** The value of `#ended` after the last long call. */
  #longAt = 0;
  /** Numbers of running calls, by the `grainOf` their start. */
  readonly #running: Map<number, number> = new Map();
  #latestStart = -Infinity;
  /** The last round trip for which messages were leased ahead. */
  #roundTripMs = 0;

  /**
   * Notes the start of a call. Returns whether the call is followed, which `ended` must be told. Calls of
   * fast handlers are not.
   */
  begun(now: number): boolean {
    if (!this.#hasLongCalls) return false;
    const grain = grainOf(now);
    this.#running.set(grain, (this.#running.get(grain) ?? 0) + 1);
    this.#latestStart = grain;
    return true;
  }

  ended(startedAt: number, now: number, isFollowed: boolean): void {
    this.#durations[this.#ended % SAMPLES] = now - startedAt;
    this.#ended += 1;
    if (now - startedAt >= WINDOW_MS) this.#longAt = this.#ended;
    if (!isFollowed) return;
    const grain = grainOf(startedAt);
    const left = (this.#running.get(grain) ?? 1) - 1;
    if (left > 0) this.#running.set(grain, left);
    else this.#running.delete(grain);
  }

  /** Whether `count` may rise although no call begins or ends. */
  isActive(now: number, roundTripMs: number): boolean {
    if (this.#running.size === 0 || this.#longAt === 0 || !this.#hasLongCalls) return false;
    return (
      roundTripMs >= WORTHWHILE_SHARE * this.#meanMs &&
      now - this.#latestStart <= Math.max(...this.#durations)
    );
  }

  /** Messages to lease ahead. */
  count(now: number, roundTripMs: number): number {
    if (!this.isActive(now, roundTripMs)) return 0;
    this.#roundTripMs = roundTripMs;
    return Math.min(AHEAD_MAX, Math.floor(this.#endingWithin(ROUND_TRIPS * roundTripMs, now)));
  }

  /** How long a message without a slot is worth keeping: 0 unless a call is about to end. */
  patienceMs(now: number): number {
    if (!this.isActive(now, this.#roundTripMs)) return 0;
    const ms = Math.max(PATIENCE_MS_MIN, ROUND_TRIPS * this.#roundTripMs);
    return this.#endingWithin(ms, now) >= 1 / 2 ? ms : 0;
  }

  /** Whether one of the remembered calls was long. It is also true until enough calls have ended. */
  get #hasLongCalls(): boolean {
    return this.#ended - this.#longAt < SAMPLES;
  }

  get #meanMs(): number {
    return this.#durations.reduce((sum, ms) => sum + ms, 0) / this.#durations.length;
  }

  /** The expected number of calls that end, including those that will begin in the slots of the running ones. */
  #endingWithin(ms: number, now: number): number {
    const meanMs = this.#meanMs;
    let expected = 0;
    for (const [startedAt, calls] of this.#running) {
      let [similar, endings] = [0, 0];
      for (const duration of this.#durations) {
        const leftMs = startedAt + duration - now;
        if (leftMs < 0) continue;
        similar += 1;
        if (leftMs <= ms) endings += 1 + Math.floor((ms - leftMs) / meanMs);
      }
      if (similar > 0) expected += (calls * endings) / similar;
    }
    return expected;
  }
}

function grainOf(time: number): number {
  return Math.ceil(time / GRAIN_MS) * GRAIN_MS;
}
