/** Minimum time without a response before another server is tried, because processes and disks have short stalls. */
const SILENCE_MS_MIN = 200;
/** Weights of a new value in the moving averages, as in TCP's retransmission timer. */
const MEAN_GAIN = 1 / 8;
const DEVIATION_GAIN = 1 / 4;
const DEVIATIONS = 4;
/** Maximum number of duplicated requests at once, and average number per response. */
const HEDGES_AT_ONCE = 10;
const HEDGES_PER_ANSWER = 0.05;

/**
 * Decides when to send a request to a second server because the first has not responded: after clearly more time than
 * usual, and so rarely that slow servers do not get twice the load.
 */
export class HedgePolicy {
  #mean = 0;
  #deviation = 0;
  #hedges = HEDGES_AT_ONCE;

  /** A server responded after this time. */
  answered(ms: number): void {
    const error = ms - this.#mean;
    this.#mean += error * MEAN_GAIN;
    this.#deviation += (Math.abs(error) - this.#deviation) * DEVIATION_GAIN;
    if (this.#hedges < HEDGES_AT_ONCE) this.#hedges += HEDGES_PER_ANSWER;
  }

  /** Nearly all responses arrive within this time. */
  get usualMs(): number {
    return this.#mean + DEVIATIONS * this.#deviation;
  }

  /** Time without a response after which another server is tried; at most half the timeout. */
  limitMs(timeoutMs: number): number {
    return Math.min(Math.max(this.usualMs, SILENCE_MS_MIN), timeoutMs / 2);
  }

  /** False if too many requests were duplicated recently. */
  tryHedge(): boolean {
    if (this.#hedges < 1) return false;
    this.#hedges -= 1;
    return true;
  }
}
