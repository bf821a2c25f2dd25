import type { Random } from '@ledgermq/platform';

/**
 * Counts the ticks since the last reset. Each reset draws a new limit between `timeoutTicks` and `2 * timeoutTicks - 1`
 * (paper §5.2), so that members rarely time out at the same moment.
 */
export class ElectionTimer {
  readonly #timeoutTicks: number;
  readonly #random: Random;
  #elapsed = 0;
  #limit = 0;

  constructor(timeoutTicks: number, random: Random) {
    this.#timeoutTicks = timeoutTicks;
    this.#random = random;
    this.reset();
  }

  /**
   * True while fewer ticks than the shortest timeout have passed: the leader at the last reset is presumably still active.
   */
  get withinTimeout(): boolean {
    return this.#elapsed < this.#timeoutTicks;
  }

  reset(): void {
    this.#elapsed = 0;
    this.#limit = this.#timeoutTicks + this.#random.nextInt(this.#timeoutTicks);
  }

  /**
   * Returns true, and restarts, when the limit is reached.
   *
   * @param last whether to wait until the limits of all other members have been reached
   * @param factor lengthens the wait; see `ElectionBackoff`
   */
  tick(last = false, factor = 1): boolean {
    this.#elapsed++;
    if (this.#elapsed < factor * (this.#limit + (last ? this.#timeoutTicks : 0))) return false;
    this.reset();
    return true;
  }
}
