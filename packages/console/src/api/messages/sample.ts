import type { QueueRange, StoredMessage } from '@ledgermq/client/internal';
import type { Call } from '../route.ts';
import { inTime } from './newest-page.ts';

const SAMPLE_MAX = 50;

/** The last messages of each queue, in equal shares. Finding the newest of all would read as many from every queue. */
export async function sampleOf<Item>(
  { caller, signal }: Call,
  ranges: readonly QueueRange[],
  itemOf: (message: StoredMessage) => Item,
): Promise<Item[]> {
  const items: Item[] = [];
  await inTime(signal, async (limited) => {
    for await (const message of caller.admin.messages.read(endsOf(ranges), { signal: limited }))
      items.push(itemOf(message));
  });
  return items;
}

/** Of too many queues, the longest. */
export function endsOf(ranges: readonly QueueRange[]): QueueRange[] {
  const filled = ranges
    .filter(({ from, to }) => from < to)
    .sort((a, b) => b.to - b.from - (a.to - a.from))
    .slice(0, SAMPLE_MAX);
  const share = Math.floor(SAMPLE_MAX / filled.length);
  return filled.map((one) => ({ ...one, from: Math.max(one.from, one.to - share) }));
}
