/** The attempts of each kind that are remembered at least. At most twice as many are. */
const GENERATION = 8_192;

/**
 * The attempt ids of the latest receives that have reached this master, whether or not they got messages.
 *
 * A repetition can overtake the request that it repeats. The client reads only the later response, so the
 * overtaken request must lease nothing. The lease table cannot tell that, because a receive without messages
 * leaves no trace in it.
 */
export class RecentAttempts {
  /**
   * First attempts and repetitions, apart. Repetitions are rare and come with long delays, so first attempts
   * must not displace them.
   */
  readonly #first = new Generations();
  readonly #repeated = new Generations();

  /** Remembers an attempt. Returns its highest repetition that arrived before; -1 if none did. */
  note(attemptKey: string, repetition: number): number {
    const known = this.#repeated.get(attemptKey) ?? this.#first.get(attemptKey) ?? -1;
    if (repetition > known) (repetition === 0 ? this.#first : this.#repeated).set(attemptKey, repetition);
    return known;
  }
}

class Generations {
  #newer = new Map<string, number>();
  #older = new Map<string, number>();

  get(key: string): number | undefined {
    return this.#newer.get(key) ?? this.#older.get(key);
  }

  set(key: string, value: number): void {
    if (this.#newer.size === GENERATION)
      [this.#older, this.#newer] = [this.#newer, new Map<string, number>()];
    this.#newer.set(key, value);
  }
}
