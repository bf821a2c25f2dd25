/**
 * The steps that are in the log and not yet applied. A worker repeats a step whose commit is slow, and writing its outputs again would
 * make commits slower still.
 */
export class PendingSteps {
  /** The repetitions that wait, by the lease of the input. */
  readonly #waiting = new Map<string, (() => void)[]>();

  /** Whether this step is pending. If so, `again` is called when it has ended. */
  waitFor(key: string, again: () => void): boolean {
    return this.#waiting.get(key)?.push(again) !== undefined;
  }

  /** The step is pending until `append` throws or calls `end`. */
  track(key: string, append: (end: () => void) => void): void {
    const waiting: (() => void)[] = [];
    const end = (): void => {
      this.#waiting.delete(key);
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
