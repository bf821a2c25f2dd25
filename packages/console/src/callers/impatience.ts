/** Stops waiting for sources that hang. One that has missed its time gets less, until it responds again. */
export class Impatience {
  readonly #firstMs: number;
  readonly #laterMs: number;
  readonly #silent: Set<string> = new Set();

  constructor(firstMs: number, laterMs: number) {
    this.#firstMs = firstMs;
    this.#laterMs = laterMs;
  }

  /** Settles as `answer` does, or rejects with the result of `late`. */
  wait<Answer>(source: string, answer: Promise<Answer>, late: () => Error): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        this.#silent.add(source);
        reject(late());
      };
      const timer = setTimeout(giveUp, this.#silent.has(source) ? this.#laterMs : this.#firstMs);
      const responded = (value: Answer): void => {
        this.#silent.delete(source);
        resolve(value);
      };
      void answer.then(responded, reject).finally(() => clearTimeout(timer));
    });
  }
}
