import type { Cluster } from '../cluster.ts';
import { bytesPerQueue, queuesAtOnce, readQueue, type QueueRange, type ReadOptions } from './queue-reader.ts';

const SPAN_GROWTH = 16;

/** What is kept of a message, which may have megabytes. */
interface Place {
  /** Of its range. It orders messages with the same time, as in `readInOrder`. */
  readonly index: number;
  readonly offset: number;
  readonly time: number;
}

/** The ends of these ranges that hold their newest `count` messages. No message is read twice, and a queue that is too old not at all. */
export async function newestRanges(
  cluster: Cluster,
  ranges: readonly QueueRange[],
  count: number,
  { where = () => true, ...options }: ReadOptions,
): Promise<QueueRange[]> {
  let largestBytes = 0;
  /** The last `count` messages of a range, the last one first. */
  const tailOf = async (range: QueueRange, index: number, bytesMax: number): Promise<Place[]> => {
    const tail: Place[] = [];
    // Filters and deleted letters leave gaps, so the search may have to go further back.
    for (let { to } = range, span = count; to > range.from && tail.length < count; span *= SPAN_GROWTH) {
      const from = Math.max(range.from, to - span);
      const found: Place[] = [];
      for await (const message of readQueue(cluster, { ...range, from, to }, { ...options, bytesMax })) {
        largestBytes = Math.max(largestBytes, message.record.body.length);
        if (where(message)) found.push({ index, offset: message.queueOffset, time: message.storeTimestamp });
        if (found.length === 2 * count) found.splice(0, count);
      }
      // Even if a clock was set back, no message counts as newer than one behind it.
      for (const place of found.reverse().slice(0, count - tail.length))
        tail.push({ ...place, time: Math.min(place.time, tail.at(-1)?.time ?? Infinity) });
      to = from;
    }
    return tail;
  };

  let unread = ranges
    .map((range, index) => ({ range, index, latest: range.lastStoredAt ?? Number.MAX_SAFE_INTEGER }))
    .filter(({ range }) => range.from < range.to)
    .sort((a, b) => b.latest - a.latest);
  let newest: Place[] = [];
  for (let atOnce = 2; unread.length > 0; atOnce = queuesAtOnce(atOnce, largestBytes)) {
    largestBytes = 0;
    const next = unread.splice(0, atOnce);
    const bytesMax = bytesPerQueue(next.length);
    const tails = await Promise.all(next.map(({ range, index }) => tailOf(range, index, bytesMax)));
    newest = newest
      .concat(...tails)
      .sort(newestFirst)
      .slice(0, count);
    const oldestWanted = newest[count - 1]?.time ?? -Infinity;
    unread = unread.filter(({ latest }) => latest >= oldestWanted);
  }
  const firsts = new Map(newest.map(({ index, offset }) => [index, offset]));
  return ranges.flatMap((range, index) => {
    const from = firsts.get(index);
    return from === undefined ? [] : [{ ...range, from }];
  });
}

function newestFirst(a: Place, b: Place): number {
  return b.time - a.time || b.index - a.index || b.offset - a.offset;
}
