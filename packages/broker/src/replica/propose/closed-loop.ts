/** Commits with the same number of callers that show a closed loop: at first, and after many mistakes. */
const STEADY_COMMITS_MIN = 3;
const STEADY_COMMITS_MAX = 96;
/** It was no mistake if the number then stays for this many more commits. */
const CONFIRMING_COMMITS = 8;

/**
 * Recognises callers who each send again when they are answered: every commit then finds the same number of them waiting. That also
 * happens by chance, and with senders that keep a rhythm. But their number rises as soon as an entry waits for them.
 */
export class ClosedLoop {
  #callers = 0;
  #callersBefore = 0;
  #steadyCommits = 0;
  #neededCommits = STEADY_COMMITS_MIN;

  get isSeen(): boolean {
    return this.#steadyCommits >= this.#neededCommits;
  }

  /** The callers of the loop, without one that came to only one of the last two commits. */
  get size(): number {
    return Math.min(this.#callers, this.#callersBefore);
  }

  /** @param callers records and commands that waited at this commit */
  committed(callers: number): void {
    // The number may differ by one, which is often a duty of the master.
    const isSteady = Math.min(callers, this.#callers) > 1 && Math.abs(callers - this.#callers) <= 1;
    this.#callersBefore = this.#callers;
    this.#callers = callers;
    if (isSteady) {
      this.#steadyCommits += 1;
      return;
    }
    if (this.#steadyCommits >= this.#neededCommits + CONFIRMING_COMMITS)
      this.#neededCommits = STEADY_COMMITS_MIN;
    else if (this.isSeen) this.#neededCommits = Math.min(2 * this.#neededCommits, STEADY_COMMITS_MAX);
    this.#steadyCommits = 0;
  }
}
