/** This load may always be in the log. */
const LOAD_MIN = 1024 * 1024;
/** The time that a send should spend in the log, if commits are quick. */
const TARGET_MS_MIN = 500;
/** The most that it may spend there while sends are refused. More would leave no time to wait before the log. */
const OVERLOADED_TARGET_MS_MAX = 1_200;
/** A send waits for the running sync and for its own. The rest lets the window grow. */
const TARGET_COMMITS = 2.5;
/** After a send that exceeds the target by this factor, the smallest window shows whether load was the cause. */
const RESTART_FACTOR = 1.25;
/** Quick small writes say little about large ones. */
const GROWTH_MAX = 4;

/**
 * Measures how much load a master should have in its log: what it commits within a target time. Long syncs and long links delay a small
 * load as much as a large one, so the target is a multiple of the time that the smallest window takes.
 *
 * Loads are in bytes. Times are monotonic, in ms.
 */
export class SendWindow {
  #load = 0;
  #measuredAt = -Infinity;
  /** The time in which the smallest window is committed. */
  #commitMs = 0;
  #restartedAt = -Infinity;
  #targetMs = TARGET_MS_MIN;

  /** The target while sends are refused. */
  get overloadedTargetMs(): number {
    return Math.min(this.#targetMs, OVERLOADED_TARGET_MS_MAX);
  }

  /** A master that is idle, or commits nothing, returns to the smallest window. */
  size(now: number): number {
    return now - this.#measuredAt > 2 * this.#targetMs ? LOAD_MIN : Math.max(LOAD_MIN, this.#load);
  }

  /**
   * A send was stored.
   *
   * @param load what was in the log at its admission, with itself
   * @param size the size of the window at its admission
   */
  stored(load: number, ms: number, size: number, isOverloaded: boolean, now: number): void {
    if (size > LOAD_MIN && now - ms < this.#restartedAt) return;
    this.#commitMs = size > LOAD_MIN ? Math.min(this.#commitMs, ms) : ms * Math.min(1, LOAD_MIN / load);
    const wantedMs = Math.max(TARGET_MS_MIN, TARGET_COMMITS * this.#commitMs);
    const targetMs = isOverloaded ? Math.min(wantedMs, OVERLOADED_TARGET_MS_MAX) : wantedMs;
    this.#targetMs = targetMs;
    if (ms > RESTART_FACTOR * targetMs) {
      this.#load = 0;
      this.#restartedAt = now;
      return;
    }
    const fitting = load * Math.min(GROWTH_MAX, targetMs / ms);
    // A quick send beside little load does not show that more would be too much.
    if (fitting < this.#load && ms <= targetMs && now - this.#measuredAt <= targetMs) return;
    this.#load = fitting;
    this.#measuredAt = now;
  }
}
