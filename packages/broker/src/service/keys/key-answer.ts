import { TopicPerm } from '@ledgermq/protocol';
import type { KeyAnswer, KeyProgress, KeyQuestion } from '@ledgermq/protocol/internal';
import { epochAt, isSwitching, type KeyEpochs } from '../../machine/tables/key-epochs.ts';
import { CursorKind } from '../../machine/tables/leases/key-cursors.ts';
import type { LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { GONE } from './other-groups.ts';

/** Keys that can wait individually. With more, all keys wait. */
const LISTED_KEYS_MAX = 1_000;

/** The queues of a topic that the routes offer to producers. */
export function writableQueues({ replica, config, retiring }: ServiceContext, topic: string): number {
  const { perm = 0, writeQueueNums = 0, attributes } = replica.topics.get(topic) ?? {};
  if (attributes?.['draining'] === 'true') return 0;
  return (perm & config.brokerPermission & TopicPerm.write) === 0 || retiring() ? 0 : writeQueueNums;
}

/** What this broker group tells its partners. */
export function keyAnswer(context: ServiceContext, { topic, group }: Omit<KeyQuestion, 'epoch'>): KeyAnswer {
  const { replica } = context;
  const row = replica.tables.keyEpochs.get(topic);
  const share = row?.guarded === true ? row.share : writableQueues(context, topic);
  if (row === undefined) return { ...GONE, share };
  const keepsEarlier = lastEnds(row).some(
    (end, queueId) => (replica.queues.bounds(topic, queueId)?.minOffset ?? end) < end,
  );
  const progress = group === null ? null : progressOf(replica, row, group);
  return {
    guarded: row.guarded,
    switching: isSwitching(row),
    epoch: row.epoch,
    share,
    keepsEarlier,
    progress,
  };
}

function lastEnds({ ended }: KeyEpochs): readonly number[] {
  return ended.at(-1)?.ends ?? [];
}

function progressOf(
  { topics, queues, offsets, tables }: GroupPort,
  row: KeyEpochs,
  group: string,
): KeyProgress {
  const { topic } = row;
  const readable = topics.get(topic)?.readQueueNums ?? 0;
  const keys = new Map<number, number>();
  // Without a guard the open epoch never ends, so nobody may wait for that.
  let epoch = row.guarded ? row.openEpoch : Infinity;
  for (const [queueId, end] of lastEnds(row).entries()) {
    const leased = tables.leases.of(group, topic, queueId);
    const position = leased?.next ?? offsets.get(group, topic, queueId) ?? 0;
    const next = Math.max(position, queues.bounds(topic, queueId)?.minOffset ?? end);
    if (next < end && queueId < readable) epoch = Math.min(epoch, epochAt(row, queueId, next));
    if (leased === undefined) continue;
    for (const [key, offset] of unacknowledged(leased, end)) {
      if (keys.size === LISTED_KEYS_MAX) {
        epoch = Math.min(epoch, epochAt(row, queueId, leased.floor));
        break;
      }
      keys.set(key, Math.min(keys.get(key) ?? Infinity, epochAt(row, queueId, offset)));
    }
  }
  return { epoch: epoch === Infinity ? null : epoch, keys: [...keys].filter(([, first]) => first < epoch) };
}

/** The keys and offsets of rows and cursors before `end`. */
function* unacknowledged({ rows, cursors }: LeasedQueue, end: number): Generator<[number, number]> {
  for (let slot = rows.start, last = rows.seek(end); slot < last; slot += 1)
    if (rows.isUsed(slot) && rows.key(slot) !== 0) yield [rows.key(slot), rows.offset(slot)];
  for (const { key, kind, first } of cursors.all())
    if (kind === CursorKind.KEY && first < end) yield [key, first];
}
