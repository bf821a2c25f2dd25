/** A consumer that reads on makes one span. Each seek, and each stretch that a filter rejects, makes another. */
const SPANS_MAX = 8;

interface Span {
  from: number;
  to: number;
}

/** The offsets of one queue that a master has served to a group. */
export class ServedSpans {
  /** Ascending, and apart. */
  #spans: Span[] = [];
  /** Spans before this offset may have been dropped. */
  #knownFrom = 0;

  /** @param to the offset after the last one */
  add(from: number, to: number): void {
    const last = this.#spans.at(-1);
    if (last !== undefined && from >= last.from && from <= last.to) last.to = Math.max(last.to, to);
    else this.#insert(from, to);
  }

  /** Null if that is no longer known. */
  has(offset: number): boolean | null {
    if (this.#spans.some(({ from, to }) => from <= offset && offset < to)) return true;
    return offset < this.#knownFrom ? null : false;
  }

  #insert(from: number, to: number): void {
    const before = this.#spans.filter((span) => span.to < from);
    const after = this.#spans.filter((span) => span.from > to);
    const touched = this.#spans.slice(before.length, this.#spans.length - after.length);
    const joined = {
      from: Math.min(from, touched[0]?.from ?? from),
      to: Math.max(to, touched.at(-1)?.to ?? to),
    };
    this.#spans = [...before, joined, ...after];
    if (this.#spans.length > SPANS_MAX)
      this.#knownFrom = Math.max(this.#knownFrom, this.#spans.shift()?.to ?? 0);
  }
}
