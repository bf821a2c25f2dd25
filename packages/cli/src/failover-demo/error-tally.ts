/** Further kinds of errors are counted together. */
const KINDS_MAX = 20;

/** Counts errors. Those that differ only in numbers, such as of a queue or of attempts, are one kind. */
export class ErrorTally {
  readonly #kinds = new Map<string, { readonly example: string; count: number }>();
  #others = 0;

  add(message: string): void {
    const key = message.replaceAll(/\d+( attempts?)?/g, '#');
    const kind = this.#kinds.get(key);
    if (kind !== undefined) kind.count += 1;
    else if (this.#kinds.size < KINDS_MAX) this.#kinds.set(key, { example: message, count: 1 });
    else this.#others += 1;
  }

  /** A line for each kind since the last call, the most frequent first. */
  takeLines(): string[] {
    const lines = [...this.#kinds.values()]
      .sort((one, other) => other.count - one.count)
      .map(({ example, count }) => (count === 1 ? example : `${count} errors like: ${example}`));
    if (this.#others > 0) lines.push(`other errors: ${this.#others}`);
    this.#kinds.clear();
    this.#others = 0;
    return lines;
  }
}
