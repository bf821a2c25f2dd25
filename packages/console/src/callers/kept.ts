/** A value that many requests share, so that the cost for the cluster does not grow with their number. It has no timer. */
export class Kept<Value> {
  readonly #read: () => Promise<Value>;
  readonly #freshMs: (value: Value) => number;
  #last: { readonly value: Value; readonly until: number } | null = null;
  #reading: Promise<Value> | null = null;

  /** @param freshMs for how long a value is used */
  constructor(read: () => Promise<Value>, freshMs: (value: Value) => number) {
    this.#read = read;
    this.#freshMs = freshMs;
  }

  /** @param staleMs a value that expired less than this ago is returned at once, while the next one is read */
  async get(staleMs: number = 0): Promise<Value> {
    const last = this.#last;
    const now = performance.now();
    if (last !== null && now < last.until) return last.value;
    const reading = (this.#reading ??= this.#refresh());
    return last !== null && now < last.until + staleMs ? last.value : reading;
  }

  /** A reading that is under way may have missed a change, and is not kept either. */
  forget(): void {
    this.#last = null;
    this.#reading = null;
  }

  #refresh(): Promise<Value> {
    const reading = this.#read();
    const end = (last: { readonly value: Value } | null): void => {
      if (this.#reading !== reading) return;
      this.#reading = null;
      this.#last = last && { ...last, until: performance.now() + this.#freshMs(last.value) };
    };
    reading.then(
      (value) => end({ value }),
      () => end(null),
    );
    return reading;
  }
}
