import { mapConcurrently, offsetAt, readQueue } from '@ledgermq/client/internal';
import type { Cluster, MessageFilter, QueueRange } from '@ledgermq/client/internal';
import { Problem } from '../../errors.ts';
import type { Call } from '../route.ts';
import { pageAfter, type Page, type TimeCursor } from './newest-page.ts';

/** Where a message that has met the condition is stored. */
export interface Hit {
  readonly storedAt: number;
  readonly brokerName: string;
  readonly address: number;
}

export interface Scanned extends Page<Hit> {
  readonly examined: number;
  /** Null if the scan has reached the beginning of the ranges. */
  readonly backTo: number | null;
}

/** No round begins after these. */
export const SCAN_LIMITS = { ms: 3_000, messages: 100_000 };
/** A round that is still running then is given up. */
const ROUND_END_MS = 10_000;
const FIRST_ROUND_MESSAGES = 256;
const ROUND_MESSAGES_MAX = 16_384;
const ROUND_GROWTH = 4;
const QUEUES_AT_ONCE = 16;

/**
 * Lets the brokers filter a topic from its end backwards. Queues can only be read forwards, so it goes back in rounds, each of which
 * covers one span of time in all queues. One time therefore says how far it has got, and where to go on.
 */
export async function scan(
  { caller: { cluster }, signal: gone }: Call,
  ranges: readonly QueueRange[],
  wanted: { readonly filter: MessageFilter | undefined; readonly cursor: TimeCursor; readonly limit: number },
): Promise<Scanned> {
  const { filter, cursor, limit } = wanted;
  const late = AbortSignal.timeout(ROUND_END_MS);
  const signal = AbortSignal.any([gone, late]);
  const deadline = performance.now() + SCAN_LIMITS.ms;
  let left = ranges.filter(({ from, to }) => from < to);
  let hits: Hit[] = [];
  let examined = 0;
  let backTo: number | null = null;
  for (let size = FIRST_ROUND_MESSAGES; left.length > 0; size *= ROUND_GROWTH) {
    try {
      const perQueue = Math.ceil(Math.min(size, ROUND_MESSAGES_MAX) / left.length);
      const { since, parts } = await lastParts(cluster, left, perQueue, signal);
      const found = await mapConcurrently(parts, QUEUES_AT_ONCE, (part) =>
        hitsIn(cluster, part, filter, signal),
      );
      hits = hits.concat(found.flat().sort(newestFirst));
      examined += parts.reduce((sum, { from, to }) => sum + to - from, 0);
      left = left
        .map((range, at) => ({ ...range, to: parts[at]?.from ?? range.from }))
        .filter(({ from, to }) => from < to);
      backTo = since;
    } catch (error) {
      if (!late.aborted) throw error;
      if (backTo !== null) break;
      throw new Problem('refused', `the newest messages could not be examined in ${ROUND_END_MS / 1_000} s`);
    }
    if (
      hits.length > cursor.shown + limit ||
      examined >= SCAN_LIMITS.messages ||
      performance.now() > deadline
    )
      break;
  }
  const { items, next } = pageAfter(hits, cursor, limit);
  if (next !== null) return { items, next, examined, backTo: items.at(-1)?.storedAt ?? backTo };
  if (left.length === 0 || backTo === null) return { items, next: null, examined, backTo: null };
  return { items, next: `${backTo - 1}.0`, examined, backTo };
}

/** The end of each range from one time on: at most `count` messages, and those that were stored in the same millisecond. */
async function lastParts(
  cluster: Cluster,
  ranges: readonly QueueRange[],
  count: number,
  signal: AbortSignal,
): Promise<{ readonly since: number; readonly parts: readonly QueueRange[] }> {
  const times = await mapConcurrently(ranges, QUEUES_AT_ONCE, async (range) => {
    if (range.to - range.from <= count) return 0;
    const first = await readQueue(
      cluster,
      { ...range, from: range.to - count },
      { bytesMax: 1, signal },
    ).next();
    // Only deleted letters leave such a gap. The whole queue is then read.
    return first.done === true ? 0 : first.value.storeTimestamp;
  });
  const since = times.reduce((latest, time) => Math.max(latest, time), 0);
  if (since === 0) return { since, parts: ranges };
  const parts = await mapConcurrently(ranges, QUEUES_AT_ONCE, async (range) => {
    signal.throwIfAborted();
    const offset = await offsetAt(cluster, range.queue, since);
    return { ...range, from: Math.min(range.to, Math.max(range.from, offset)) };
  });
  return { since, parts };
}

async function hitsIn(
  cluster: Cluster,
  part: QueueRange,
  filter: MessageFilter | undefined,
  signal: AbortSignal,
): Promise<Hit[]> {
  const hits: Hit[] = [];
  for await (const { storeTimestamp, brokerName, record } of readQueue(cluster, part, { filter, signal }))
    hits.push({ storedAt: storeTimestamp, brokerName, address: record.physicalOffset });
  return hits;
}

/** The same order in each request, because a cursor counts messages with one time. */
function newestFirst(a: Hit, b: Hit): number {
  return b.storedAt - a.storedAt || a.brokerName.localeCompare(b.brokerName) || b.address - a.address;
}
