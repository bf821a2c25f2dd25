import type { Buffer } from 'node:buffer';
import { Turns } from '@ledgermq/platform';
import { retryTopicOf, type Finished, type FinishedInQueue, type FinishedQuery } from '@ledgermq/protocol';
import { Since } from '../../machine/cluster-version.ts';
import { CursorKind } from '../../machine/tables/leases/key-cursors.ts';
import type { GroupQueue } from '../../machine/tables/leases/leased-queue.ts';
import { JumpKind } from '../../machine/tables/offset-jumps.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { Caller } from '../common/caller.ts';
import type { Operation } from '../common/operation.ts';
import { needsUpgrade, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { keyOf, SHARDING_KEY, tagCursorOf } from '../keys/key-cache.ts';
import type { ColdRecords } from '../pull/cold-records.ts';

export interface FinishedParts {
  readonly context: ServiceContext;
  readonly clients: ClientRegistry;
  readonly records: ColdRecords;
  readonly leases: { isInBacklog(queue: GroupQueue, record: Buffer): boolean };
}

/** Which messages a group has finished: acknowledged, given up, rejected by its filters, or skipped. */
export function* finishedMessages(
  parts: FinishedParts,
  { consumerGroup: group, topic, places }: FinishedQuery,
  caller: Caller,
): Operation<(Finished & { readonly type: 'finished' }) | Refusal> {
  const { replica, clock } = parts.context;
  // Earlier masters deliver the retry topic without order or filter.
  if (replica.clusterVersion < Since.RESENT_MARKS)
    return needsUpgrade('a replay', Since.RESENT_MARKS, replica);
  const unfinished: number[] = [];
  const turns = new Turns(clock);
  for (const [at, { queueId, queueOffset }] of places.entries()) {
    if (turns.isOver) yield* turns.pauseByCallback();
    const isOpen = yield* isUnfinished(parts, { group, topic, queueId }, queueOffset, caller);
    if (typeof isOpen !== 'boolean') return isOpen;
    if (isOpen) unfinished.push(at);
  }
  const queues = places.length > 0 ? [] : [...replica.offsets.queuesOf(group, topic)];
  const members = parts.clients.consumerGroup(group);
  const { leases, subscriptions } = replica.tables;
  return {
    type: 'finished',
    queues: queues.map(([queueId, finishedTo]): FinishedInQueue => {
      return { queueId, finishedTo, next: leases.of(group, topic, queueId)?.next ?? finishedTo };
    }),
    unfinished,
    readsRetries:
      leases.hasAny(group, topic) ||
      subscriptions.get(group, topic) !== undefined ||
      members?.consumeType === 'CONSUME_POP' ||
      members?.subscriptions.has(retryTopicOf(group)) === true ||
      replica.offsets.queueCount(group, retryTopicOf(group)) > 0,
    polls:
      members?.consumeType === 'CONSUME_ACTIVELY' ||
      queues.some(([queueId]) => {
        const last = replica.tables.offsets.jumpsOf(group, topic, queueId).at(-1);
        return last?.by === '' && (last.kind === JumpKind.COMMITS || last.kind === JumpKind.FIRST_COMMIT);
      }),
    broadcasts: members?.messageModel === 'BROADCASTING',
  };
}

function* isUnfinished(
  { context: { replica }, records, leases }: FinishedParts,
  queue: GroupQueue,
  offset: number,
  caller: Caller,
): Operation<boolean | Refusal> {
  const { group, topic, queueId } = queue;
  /** Null if only the message itself tells. */
  const byOffset = (): boolean | null => {
    const leased = replica.tables.leases.of(group, topic, queueId);
    if (leased === undefined) return offset >= (replica.offsets.get(group, topic, queueId) ?? 0);
    if (offset >= leased.next) return true;
    const slot = leased.rows.find(offset);
    if (slot >= 0) return !leased.rows.hasSucceeded(slot);
    return offset < Math.min(leased.cursors.first, leased.backlogs.first) ? false : null;
  };
  const known = byOffset();
  if (known !== null) return known;
  const [entry] = replica.queues.entries(topic, queueId, offset, 1);
  const found = entry === undefined ? null : yield* records.find(entry.physicalOffset, caller);
  if (found?.type === 'refused') return found;
  if (found?.type !== 'found') return false;
  const { record } = found;
  const cursors = replica.tables.leases.of(group, topic, queueId)?.cursors;
  const names = [{ key: keyOf(record, 0, SHARDING_KEY), kind: CursorKind.KEY }, tagCursorOf(record, 0)];
  // It may have got a row during the read.
  return (
    byOffset() ?? (names.some((name) => cursors?.spans(name, offset)) || leases.isInBacklog(queue, record))
  );
}
