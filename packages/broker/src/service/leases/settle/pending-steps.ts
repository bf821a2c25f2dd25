/**
 * The repetitions of one step that may wait: one for each other replica, and a retry. Further ones enter the
 * log, whose limits then bound their memory.
 */
const WAITING_MAX = 3;

/**
 * The steps that are in the log and not yet applied.
 *
 * A worker repeats a step whose commit is slow. Writing its outputs again would make commits slower still, so
 * a repetition waits for the pending step instead. This only saves work: the lease table stores the outputs
 * of a step once in any case.
 */
export class PendingSteps {
  /** The repetitions that wait, by the lease of the input. */
  readonly #waiting = new Map<string, (() => void)[]>();

  /** Whether this repetition can wait for a pending step. If so, `again` is called when that has ended. */
  waitFor(key: string, again: () => void): boolean {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined || waiting.length >= WAITING_MAX) return false;
    waiting.push(again);
    return true;
  }

  /** Calls `append`, and counts the step as pending until `append` throws or calls `end`. */
  track(key: string, append: (end: () => void) => void): void {
    const waiting: (() => void)[] = [];
    const end = (): void => {
      if (this.#waiting.get(key) === waiting) this.#waiting.delete(key);
      for (const again of waiting.splice(0)) again();
    };
    this.#waiting.set(key, waiting);
    try {
      append(end);
    } catch (error) {
      end();
      throw error;
    }
  }
}
