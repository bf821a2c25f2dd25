import type { Counter, EventCounter } from '@ledgermq/store';

export { Buckets } from '@ledgermq/metrics/buckets';

export class MemoryCounter implements Counter {
  value = 0;

  add(amount: number): void {
    this.value += amount;
  }
}

/** Counts events by a fixed set of label values. */
export class EventCounts<Words extends readonly string[]> implements EventCounter<Words> {
  readonly cases: readonly { readonly words: Words; readonly counter: MemoryCounter }[];

  constructor(possible: readonly Words[]) {
    this.cases = possible.map((words) => ({ words, counter: new MemoryCounter() }));
  }

  add(...words: Words): void {
    const found = this.cases.find((one) => one.words.every((word, at) => word === words[at]));
    found?.counter.add(1);
  }
}
