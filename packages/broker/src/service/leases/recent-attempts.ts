/** At least so many attempts are remembered, and at most twice as many. */
const GENERATION = 8_192;

/** The attempt ids of the latest takes that have reached this master, whether or not they got messages. */
export class RecentAttempts {
  #newer = new Set<string>();
  #older = new Set<string>();

  /** Returns whether it is known already. */
  note(attemptKey: string): boolean {
    if (this.#newer.has(attemptKey) || this.#older.has(attemptKey)) return true;
    if (this.#newer.size === GENERATION) [this.#older, this.#newer] = [this.#newer, new Set()];
    this.#newer.add(attemptKey);
    return false;
  }
}
