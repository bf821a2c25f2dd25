import { NEVER } from './send-deadline.ts';

/** The work that a producer keeps in flight at a broker group. */
export const WORK_MS = 1_000;
export const WINDOW_MIN: number = 32 * 1024;
/** Without overload, a response takes up to this many of the shortest round trips: a send waits for the syncs before its own. */
const ROUND_TRIPS = 3;
/** Leaves room for a retry within the default deadline. */
const LATENCY_MS_MAX = 5_000;
/** A response time does not depend on the load if this share of the load takes the same time, within that factor. */
const LESS_LOAD = 0.6;
const SAME_TIME = 1.2;
/** A window grows while responses are within this factor of such a time. */
const INFERRED_GROWTH = 1.1;
/** A send may wait for one more sync. Beyond that, it was overload after all. */
const INFERRED_TOLERANCE = 2;
/** After overload was mistaken for latency, none is inferred for this long. Producers would otherwise outbid each other. */
const DISTRUST_MS = 15_000;

/** What was in flight when a frame started, in bytes. */
export interface FrameLoad {
  /** Monotonic time. */
  readonly startedAt: number;
  /** The frame and those before it. */
  readonly ahead: number;
  /** The same with those that left the queue together with it. Null if it did not wait for the window. */
  readonly filled: number | null;
}

interface SlowResponse {
  readonly load: number;
  readonly ms: number;
  readonly at: number;
}

/**
 * Estimates how many bytes a broker group stores for this producer in a second, plus its latency. A slow response sets the size, and a
 * quick one only raises it.
 *
 * Latency is the time that long syncs or a long link take whatever the load. A smaller window would not shorten it, and only lower the rate.
 */
export class WindowSize {
  #bytes: number = Number.POSITIVE_INFINITY;
  #latencyMs: number = LATENCY_MS_MAX;
  /** The latency was inferred from slow responses, not measured by the quickest. */
  #isInferred = false;
  #mistakenAt: number = NEVER;
  /** Responses under a smaller window are compared with this one. */
  #reference: SlowResponse | null = null;

  get bytes(): number {
    return this.#bytes;
  }

  /** The time in which this load is stored, and at least that of a full window. */
  msFor(load: number): number {
    return Math.max(1, load / this.#bytes) * (WORK_MS + this.#latencyMs);
  }

  /** @param ms since the start of the frame, without the time for which the event loop was blocked */
  stored(frame: FrameLoad, ms: number, now: number): void {
    this.#latencyMs = Math.min(this.#latencyMs, ROUND_TRIPS * ms);
    const targetMs = WORK_MS + this.#latencyMs;
    if (ms <= targetMs) this.#bytes = Math.max(this.#bytes, (frame.ahead * targetMs) / Math.max(1, ms));
    else if (!this.#isInferred || ms > INFERRED_TOLERANCE * targetMs)
      this.#storedSlowly(frame, { load: frame.filled ?? frame.ahead, ms, at: now });
  }

  /** The master has let the frame wait for more than `WORK_MS`, and then refused it as busy. */
  refused({ ahead, filled }: FrameLoad, ms: number, now: number): void {
    if (this.#isInferred) this.#forgetLatency(now);
    this.#reference = null;
    this.#set(filled ?? ahead, ms);
  }

  #storedSlowly({ startedAt, filled }: FrameLoad, slow: SlowResponse): void {
    const { load, ms, at } = slow;
    this.#forgetLatency(at);
    const wasSmallest = this.#bytes === WINDOW_MIN;
    this.#set(load, ms);
    const before = this.#reference ?? slow;
    const hasShrunk =
      filled !== null && startedAt >= before.at && (wasSmallest || load <= LESS_LOAD * before.load);
    const isSameTime = ms <= SAME_TIME * before.ms && before.ms <= SAME_TIME * ms;
    // A send waits for one sync or for two, so the responses of a whole round trip get their chance.
    const isOutdated = hasShrunk && startedAt > before.at + ms;
    if (hasShrunk && isSameTime && at - this.#mistakenAt > DISTRUST_MS) {
      this.#isInferred = true;
      this.#latencyMs = Math.min(LATENCY_MS_MAX, INFERRED_GROWTH * ms - WORK_MS);
      this.#bytes = Math.max(WINDOW_MIN, before.load);
      this.#reference = null;
    } else if (isOutdated || load > before.load || this.#reference === null) {
      this.#reference = slow;
    }
  }

  #forgetLatency(now: number): void {
    if (this.#isInferred) this.#mistakenAt = now;
    this.#isInferred = false;
    this.#latencyMs = 0;
  }

  #set(load: number, ms: number): void {
    this.#bytes = Math.max(WINDOW_MIN, (load * WORK_MS) / ms);
  }
}
