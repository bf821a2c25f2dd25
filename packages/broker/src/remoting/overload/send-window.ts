/** This load may always be in the log, except during a probe. */
const LOAD_MIN = 1024 * 1024;
/** The time that a send should spend in the log, if the latency is short. */
const TARGET_MS_MIN = 500;
/** In latencies. A send waits for the running sync and for its own. The rest lets the window grow. */
const TARGET_LATENCIES = 2.5;
/** The same until load has first delayed a send, so that a burst opens the window quickly. */
const OPENING_LATENCIES = 4;
/** Under load a longer latency is not believed, because other broker groups on the same disk may cause it. */
const LOADED_LATENCY_MS_MAX = 420;
/** Quick small writes say little about large ones. */
const GROWTH_MAX = 4;
/** Near the target, one lucky commit must not open the window wide. */
const STEADY_GROWTH_MAX = 1.3;
/** A send that exceeds the target by this factor starts a probe. */
const PROBE_FACTOR = 1.15;
const PROBE_MS_MAX = 2_000;
const PROBE_INTERVAL_MS = 10_000;

/**
 * - `light`: no send waits, and none has waited for long lately.
 * - `heavy`: sends wait.
 * - `refusing`: sends were refused.
 */
export type Demand = 'light' | 'heavy' | 'refusing';

/**
 * Measures how much load a master should have in its log: what it commits within a target time.
 *
 * Long syncs and long links delay a small load as much as a large one. So the target is a multiple of the latency, the time of a send that
 * finds the log empty. Under load a probe measures it: the log runs empty, and one send goes alone.
 *
 * Loads are in bytes. Times are monotonic, in ms.
 */
export class SendWindow {
  #load = 0;
  #measuredAt = -Infinity;
  #latencyMs = 0;
  #isOpening = true;
  #isProbing = false;
  #probedAt = -Infinity;

  get targetMs(): number {
    return this.#targetOf(this.#isOpening ? OPENING_LATENCIES : TARGET_LATENCIES);
  }

  /** Whether a further send may join this load. A master that is idle, or commits nothing, returns to the smallest window. */
  hasRoom(load: number, now: number): boolean {
    if (this.#isProbing && now - this.#probedAt < PROBE_MS_MAX) return load === 0;
    return load < LOAD_MIN || (load < this.#load && now - this.#measuredAt <= 2 * this.targetMs);
  }

  /**
   * A send was stored.
   *
   * @param load what was in the log at its admission, with itself
   * @param ms the time in which that load was committed
   * @param wasFirst whether it found the log empty
   * @param admittingMs the time in which that load was admitted
   */
  stored(
    load: number,
    ms: number,
    wasFirst: boolean,
    demand: Demand,
    now: number,
    admittingMs: number = 0,
  ): void {
    if (wasFirst && this.#isProbing && now - this.#probedAt < PROBE_MS_MAX + ms) {
      const bytesPerMs = Math.max(this.#load, this.#isOpening ? LOAD_MIN : 0) / this.targetMs;
      this.#latencyMs = this.#believed(ms);
      this.#load = bytesPerMs * this.targetMs;
      this.#isProbing = false;
      this.#measuredAt = now;
      return;
    }
    if (wasFirst && demand === 'light') {
      this.#latencyMs = load < LOAD_MIN ? ms : this.#believed(ms);
      this.#isOpening = true;
    }
    this.#latencyMs = Math.min(this.#latencyMs, ms, demand === 'refusing' ? LOADED_LATENCY_MS_MAX : ms);
    if (ms > PROBE_FACTOR * this.#targetOf(TARGET_LATENCIES)) this.#missedTarget(load, demand, now);
    const { targetMs } = this;
    const growthMax = this.#isOpening || ms < targetMs / GROWTH_MAX ? GROWTH_MAX : STEADY_GROWTH_MAX;
    // After a late commit the next ones look quick. As in BBR, a rate above that of the admissions is not believed.
    const believedMs = Math.max(ms, Math.min(admittingMs, targetMs));
    const fitting = load * Math.min(growthMax, targetMs / believedMs);
    // A quick send beside little load does not show that more would be too much.
    if (fitting < this.#load && ms <= targetMs && now - this.#measuredAt <= targetMs) return;
    this.#load = fitting;
    this.#measuredAt = now;
  }

  #missedTarget(load: number, demand: Demand, now: number): void {
    if (load > 2 * LOAD_MIN || demand === 'refusing') this.#isOpening = false;
    // The probe could neither shrink the smallest window nor raise the highest latency.
    const isUseless = this.#load <= LOAD_MIN && this.#latencyMs >= LOADED_LATENCY_MS_MAX;
    if (demand === 'light' || isUseless || now - this.#probedAt < PROBE_INTERVAL_MS) return;
    this.#isProbing = true;
    this.#probedAt = now;
  }

  #believed(ms: number): number {
    return Math.min(ms, Math.max(this.#latencyMs, LOADED_LATENCY_MS_MAX));
  }

  #targetOf(latencies: number): number {
    return Math.max(TARGET_MS_MIN, latencies * this.#latencyMs);
  }
}
