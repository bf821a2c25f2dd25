import type { KeyProgress, OffsetRange } from '@ledgermq/protocol';
import { epochAt, finishedRanges, lastEnds, type KeyEpochs } from '../../machine/tables/key-epochs.ts';
import { CursorKind } from '../../machine/tables/leases/key-cursors.ts';
import type { LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { QueueKeys } from './queue-keys.ts';

/** The keys that can wait individually, and the unconsumed messages that are read to find them. With more, all keys wait. */
export const LISTED_KEYS_MAX = 10_000;

/** Which messages of ended epochs a consumer group has yet to consume in this broker group. */
export function progressOf(
  replica: GroupPort,
  stored: QueueKeys,
  row: KeyEpochs,
  group: string,
): KeyProgress {
  const keys = new Map<number, number>();
  // Without a guard the open epoch never ends, so nobody may wait for that.
  let epoch = row.guarded ? row.openEpoch : Infinity;
  const unread = lastEnds(row).map((end, queueId) => unreadRanges(replica, row, group, queueId, end));
  const mayRead = unread.flat().reduce((sum, { from, to }) => sum + to - from, 0) <= LISTED_KEYS_MAX;
  for (const [queueId, end] of lastEnds(row).entries()) {
    const holdAllFrom = (offset: number): void => {
      epoch = Math.min(epoch, epochAt(row, queueId, offset));
    };
    const list = (key: number | null, offset: number): boolean => {
      if (key === null || keys.size === LISTED_KEYS_MAX) return false;
      if (key !== 0) keys.set(key, Math.min(keys.get(key) ?? Infinity, epochAt(row, queueId, offset)));
      return true;
    };
    const keyAt = stored.of(row.topic, queueId);
    for (const { from, to } of unread[queueId] ?? []) {
      let offset = from;
      if (mayRead) while (offset < to && list(keyAt(offset), offset)) offset += 1;
      if (offset < to) holdAllFrom(offset);
    }
    const leased = replica.tables.leases.of(group, row.topic, queueId);
    if (leased !== undefined && !everyUnacknowledged(leased, end, list)) holdAllFrom(leased.firstAwaited);
  }
  return { epoch: epoch === Infinity ? null : epoch, keys: [...keys].filter(([, first]) => first < epoch) };
}

/** The messages before `end` that the group has neither consumed nor leased. */
function unreadRanges(
  { topics, queues, offsets, groups, tables }: GroupPort,
  row: KeyEpochs,
  group: string,
  queueId: number,
  end: number,
): OffsetRange[] {
  const { topic } = row;
  if (queueId >= (topics.get(topic)?.readQueueNums ?? 0)) return [];
  const position = tables.leases.of(group, topic, queueId)?.next ?? offsets.get(group, topic, queueId) ?? 0;
  let from = Math.max(position, queues.bounds(topic, queueId)?.minOffset ?? end);
  const ranges: OffsetRange[] = [];
  for (const finished of [...finishedRanges(row, group, queueId, groups), { from: end, to: end }]) {
    if (from < finished.from) ranges.push({ from, to: finished.from });
    from = Math.max(from, finished.to);
  }
  return ranges;
}

/**
 * Visits the rows and cursors before `end` that are not set aside, for as long as `visit` returns true. Returns false too if a member has
 * yet to read a backlog there, whose keys are not known.
 */
function everyUnacknowledged(
  leased: LeasedQueue,
  end: number,
  visit: (key: number, offset: number) => boolean,
): boolean {
  const { rows } = leased;
  if (leased.firstAwaitedInBacklogs < end) return false;
  for (let slot = rows.start, last = rows.seek(end); slot < last; slot += 1)
    if (leased.isAwaited(slot) && !visit(rows.key(slot), rows.offset(slot))) return false;
  for (const { key, kind, first } of leased.cursors.all())
    if (kind === CursorKind.KEY && first < end && !visit(key, first)) return false;
  return true;
}
