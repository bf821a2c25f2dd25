/** The most that one failed term multiplies the timeout by. A term may have been long only because the network was down. */
const GROWTH_MAX = 4;
/** With the default timeout, a member waits for up to 17 to 34 minutes. */
const FACTOR_MAX = 1_024;

/**
 * Lengthens the time for which a member awaits the result of an election.
 *
 * A candidate may need the vote of a member whose disk takes longer to save it than the election timeout. Whoever campaigns meanwhile
 * ends that term, and would end every later one in the same way. So after a term that has committed nothing, the timeout grows beyond
 * the length of that term. For example, if a vote takes 10 s and the timeout is 1 s, the second term waits 4 s and the third 11 s.
 *
 * Invariants: the longer timeout applies only until a term has a leader, so the loss of a leader is noticed as quickly as ever. It returns
 * to normal when a term commits an entry. A term that fails within the usual timeout, as a split vote does after a leader was killed, does not lengthen it.
 */
export class ElectionBackoff {
  readonly #timeoutTicks: number;
  #factor = 1;
  /** The length of the current term so far. Null once it has committed an entry, and in the term in which this member has started. */
  #failingTicks: number | null = null;
  #hasLeader = false;

  constructor(timeoutTicks: number) {
    this.#timeoutTicks = timeoutTicks;
  }

  /** The multiple of the election timeout that applies now. */
  get factor(): number {
    return this.#hasLeader ? 1 : this.#factor;
  }

  /** @param hasCommitted says whether an entry of the current term is committed */
  tick(hasCommitted: () => boolean): void {
    if (this.#failingTicks === null) return;
    this.#failingTicks = hasCommitted() ? null : this.#failingTicks + 1;
  }

  termBegan(): void {
    const needed = Math.floor((this.#failingTicks ?? 0) / this.#timeoutTicks) + 1;
    const grown = Math.min(Math.max(this.#factor, needed), GROWTH_MAX * this.#factor, FACTOR_MAX);
    this.#factor = this.#failingTicks === null ? 1 : grown;
    this.#failingTicks = 0;
    this.#hasLeader = false;
  }

  /** The current term has a leader, which may be this member. */
  leaderKnown(): void {
    this.#hasLeader = true;
  }
}
