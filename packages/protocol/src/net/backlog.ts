/** Has requests that were postponed to a later event-loop iteration. */
export interface Resumable {
  continueRequests(): void;
}

/** Peers whose postponed requests share a time budget. Those that have not had a turn since their requests arrived come first. */
export class Backlog {
  #newcomers: Resumable[] = [];
  #begun: Resumable[] = [];

  get size(): number {
    return this.#newcomers.length + this.#begun.length;
  }

  add(target: Resumable, begun: boolean): void {
    (begun ? this.#begun : this.#newcomers).push(target);
  }

  /**
   * Resumes at least one newcomer and one of the others. Unfinished ones add themselves again.
   *
   * @param budgetMs for all of them
   * @param begunMs the part of that time in which those that have had a turn may get another
   * @param beginTurn called before each target; returns the monotonic time
   */
  resume(budgetMs: number, begunMs: number, beginTurn: () => number): void {
    const from = beginTurn();
    this.#newcomers = resumeSome(this.#newcomers, from + budgetMs, beginTurn);
    this.#begun = resumeSome(this.#begun, from + begunMs, beginTurn);
  }
}

/** Returns the remaining targets. */
function resumeSome(targets: Resumable[], untilMs: number, beginTurn: () => number): Resumable[] {
  let resumed = 0;
  while (resumed < targets.length) {
    if (beginTurn() >= untilMs && resumed > 0) break;
    targets[resumed]?.continueRequests();
    resumed += 1;
  }
  return targets.slice(resumed);
}
