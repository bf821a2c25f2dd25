import { sleep, type Clock } from '@ledgermq/platform';

/** Yields at most `rate` items per second for which `counts` is true, evenly spaced. Other items are not delayed. */
export async function* paced<Item>(
  clock: Clock,
  items: AsyncIterable<Item> | Iterable<Item>,
  rate: number | undefined,
  counts: (item: Item) => boolean,
): AsyncGenerator<Item> {
  let due = clock.monotonic();
  for await (const item of items) {
    if (rate !== undefined && counts(item)) {
      const now = clock.monotonic();
      if (due > now) await sleep(clock, due - now);
      due = Math.max(due, now) + 1_000 / rate;
    }
    yield item;
  }
}
