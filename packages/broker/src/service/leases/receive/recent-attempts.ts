/** At least so many attempts of each kind are remembered, and at most twice as many. */
const GENERATION = 8_192;

/** The attempt ids of the latest takes that have reached this master, whether or not they got messages. */
export class RecentAttempts {
  /** Repetitions are rare and come with long delays, so first attempts must not displace them. */
  readonly #first = new Generations();
  readonly #repeated = new Generations();

  /** Returns the highest repetition of this attempt that came before; -1 if none did. */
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
