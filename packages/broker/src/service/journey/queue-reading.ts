import type { Buffer } from 'node:buffer';
import { runAtOnce } from '@ledgermq/platform';
import {
  ExpressionType,
  JUMP_KINDS,
  MessageProperty,
  TopicPerm,
  type CopyLease,
  type FilterVerdict,
  type HeldQueue,
  type QueueReading,
} from '@ledgermq/protocol';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { TimerOperations } from '../delay/timer-operations.ts';
import { isReplayed } from '../filter/copy-filters.ts';
import type { FilterExpression, MessageFilters } from '../filter/message-filters.ts';
import type { KeyHolds } from '../keys/key-holds.ts';
import { copyKeyOf } from '../keys/copy-keys.ts';
import { shardingKeyOf, tagCursorOf } from '../keys/key-cache.ts';
import { queueHolders, type QueueHolderParts } from '../sessions/queue-holders.ts';
import type { FoundCopy } from './find-copies.ts';
import { higherPriorities } from './higher-priorities.ts';

export interface ReadingParts extends QueueHolderParts {
  readonly leases: QueueHolderParts['leases'] & {
    isInBacklog(queue: GroupQueue, record: Buffer): boolean;
    isSetAside(queue: GroupQueue, record: Buffer): boolean;
    filterCovers(queue: GroupQueue, expression: string, offset: number): boolean;
  };
  readonly filters: MessageFilters;
  readonly keyHolds: KeyHolds;
  readonly timers: TimerOperations;
}

/** A request that waits for messages applies its filter for up to this long. */
const FILTER_LASTS_MS = 30_000;
const PASSED_OVER: CopyLease = { state: 'behind-key', attempts: 0, owner: null, visibleAt: 0 };

/** How far a group has got in the queue of a copy that is in the topic, or in its retry topic. */
export function queueReading(parts: ReadingParts, group: string, copy: FoundCopy): QueueReading {
  const { replica } = parts.context;
  const { topic, queueId, queueOffset } = copy.message;
  const held = heldQueue(parts, group, copy);
  const leased = replica.tables.leases.of(group, topic, queueId);
  const { readQueueNums = 0, perm = 0 } = replica.topics.get(topic) ?? {};
  // Busy workers ask for nothing, and takes include the retry topic without naming it.
  const takes =
    held.leases !== null ||
    parts.clients.consumerGroup(group)?.consumeType === 'CONSUME_POP' ||
    (copy.place === 'retry' &&
      parts.leases.isActive(group, copy.properties.get(MessageProperty.RETRY_TOPIC) ?? ''));
  const isPulled = !takes && held.holder !== null;
  const isInBacklog = parts.leases.isInBacklog({ group, topic, queueId }, copy.record);
  const awaited = leased === undefined ? null : isInBacklog ? queueOffset : awaitedBy(leased, copy);
  const aheadOffset = awaited ?? held.nextOffset;
  const [ahead] = aheadOffset < queueOffset ? replica.queues.entries(topic, queueId, aheadOffset, 1) : [];
  // A leased message outlasts its place in the queue. No message has the address 0.
  const aheadAddress = ahead?.physicalOffset ?? (awaited !== null && awaited < queueOffset ? 0 : null);
  const keyWait = parts.keyHolds.waitOf(group, topic, queueId, queueOffset, leased?.next ?? held.nextOffset);
  const isSetAside = !isPulled && parts.leases.isSetAside({ group, topic, queueId }, copy.record);
  const higher = takes ? higherPriorities(replica, group, copy) : null;
  return {
    committed: parts.commitRules.get(group, topic, queueId) ?? null,
    readable: queueId < readQueueNums && (perm & TopicPerm.read) !== 0,
    holder: held.holder,
    ordered: held.ordered,
    handedOutTo: leased?.next ?? (isPulled ? parts.commitRules.servedTo({ group, topic, queueId }) : null),
    leased: takes,
    lease: awaited === null ? leaseOf(parts, leased, queueOffset) : PASSED_OVER,
    ahead: aheadAddress === null ? null : { queueOffset: aheadOffset, address: aheadAddress },
    stalledMs: held.stalledMs,
    ...(keyWait !== null && { keyWait }),
    ...(higher !== null && { higher }),
    ...(isSetAside && { setAside: true }),
    served: wasServed(parts, group, copy),
    ...jumpsOf(parts, group, copy),
    // No filter skips a retry or a resent dead letter.
    ...(copy.place === 'topic' || isReplayed(copy.record, 0)
      ? filtersOf(parts, group, copy)
      : { filters: [], filtersComplete: true }),
  };
}

function wasServed(
  { context: { replica, config }, commitRules }: ReadingParts,
  group: string,
  { message: { topic, queueId, queueOffset: offset, physicalOffset } }: FoundCopy,
): boolean | null {
  const served = commitRules.wasServed({ group, topic, queueId, offset }, physicalOffset);
  // The slaves of a fixed master also serve pulls while they do not hear from it.
  const othersServe = config.slaveReadEnable || replica.monitor.copyRules().mode !== 'raft';
  return served === false && othersServe ? null : served;
}

function heldQueue(
  parts: ReadingParts,
  group: string,
  { message: { topic, queueId } }: FoundCopy,
): HeldQueue {
  const steps = queueHolders(parts, group, [
    { topic, queueId, brokerName: parts.context.replica.brokerName },
  ]);
  return runAtOnce(steps).queues[0] as HeldQueue;
}

function leaseOf(
  { context, timers }: ReadingParts,
  queue: LeasedQueue | undefined,
  offset: number,
): CopyLease | null {
  const [row] = queue?.list(offset, 1) ?? [];
  if (row?.offset !== offset) return null;
  const { attempts, owner, held, visibleAt } = row;
  const { rows } = queue as LeasedQueue;
  const slot = rows.find(offset);
  if (rows.hasSucceeded(slot)) return null;
  const hidden = visibleAt > context.replica.timers.now();
  const state = held ? (hidden ? 'held' : 'timed-out') : 'released';
  return {
    attempts,
    owner,
    state,
    unsettled: rows.mayBeSuspect(slot) || rows.isUnreported(slot) || rows.isUncounted(slot),
    visibleAt: timers.wallTimeOf(visibleAt),
  };
}

/**
 * For a message that takes have passed over: the first unacknowledged one of its key, which may be the message itself. Null for any
 * other message.
 */
function awaitedBy(
  leased: LeasedQueue,
  { place, record, message: { queueOffset } }: FoundCopy,
): number | null {
  const { rows, cursors } = leased;
  if (cursors.tagCount > 0 && cursors.spans(tagCursorOf(record, 0), queueOffset)) return queueOffset;
  const key = (place === 'topic' ? shardingKeyOf : copyKeyOf)(record, 0) || null;
  const cursor = key === null ? undefined : cursors.get(key);
  const own = rows.find(queueOffset);
  const isPassedOver =
    own < 0
      ? cursor !== undefined && cursor.first <= queueOffset && queueOffset <= cursor.last
      : rows.lease(own) === 0 || (rows.follows(own) && rows.attempts(own) === 0);
  if (!isPassedOver) return null;
  if (own >= 0 && (rows.strictestOrder === Order.NONE || !leased.isAwaited(own))) return queueOffset;
  for (let slot = rows.start; slot < rows.end; slot += 1)
    if (leased.isAwaited(slot) && rows.key(slot) === key) return rows.offset(slot);
  return cursor?.first ?? queueOffset;
}

function jumpsOf(
  { context: { replica } }: ReadingParts,
  group: string,
  { place, message: { topic, queueId, storeTimestamp } }: FoundCopy,
): Pick<QueueReading, 'jumps' | 'jumpsComplete'> {
  const { offsets } = replica.tables;
  const stored = offsets.jumpsOf(group, topic, queueId);
  // Leases store the offsets of a retry topic without a time.
  const fromBeginning =
    (place === 'retry' || offsets.startedAt(group, topic) !== 0) &&
    stored.length < machineLimits.offsetJumpsMax;
  return {
    jumps: stored.map(({ kind, from, to, leasedTo, timestamp: at, by }) => {
      return { kind: JUMP_KINDS[kind] ?? 'reset', from, to, leasedTo, at, by };
    }),
    jumpsComplete: fromBeginning || (stored[0]?.timestamp ?? Infinity) < storeTimestamp,
  };
}

function filtersOf(
  { context: { replica }, filters, clients, leases }: ReadingParts,
  group: string,
  {
    place,
    properties,
    record,
    message: { topic: storedIn, queueId, queueOffset, storeTimestamp },
  }: FoundCopy,
): Pick<QueueReading, 'filters' | 'filtersComplete'> {
  const topic = (place === 'retry' ? properties.get(MessageProperty.RETRY_TOPIC) : undefined) ?? storedIn;
  const used = filters.used.of(group, topic);
  const expressions: FilterExpression[] = used.filters.filter(
    ({ usedAt }) => usedAt + FILTER_LASTS_MS >= storeTimestamp,
  );
  const interests = replica.tables.subscriptions.get(group, topic)?.interests ?? [];
  const members = clients.consumerGroup(group);
  const subscription = members?.subscriptions.get(topic);
  // Filters outlive their members, also if the group has changed to pulling since.
  const mayPull =
    !replica.tables.leases.hasAny(group, topic) &&
    interests.every((one) => one.members.length === 0) &&
    ((subscription !== undefined && members?.consumeType !== 'CONSUME_POP') ||
      expressions.some(({ text }) => !interests.some(({ expression }) => expression === text)));
  const live = mayPull
    ? []
    : interests.map(({ expressionType, expression }) => ({ type: expressionType, text: expression }));
  const withKeeping = (verdict: FilterVerdict): FilterVerdict =>
    verdict.accepts &&
    leases.filterCovers({ group, topic: storedIn, queueId }, verdict.expression, queueOffset)
      ? { ...verdict, keeps: true }
      : verdict;
  if (expressions.length + live.length === 0 && subscription !== undefined)
    expressions.push({ type: subscription.expressionType, text: subscription.subString });
  const [entry] = replica.queues.entries(storedIn, queueId, queueOffset, 1);
  const verdictOf = (expression: FilterExpression): FilterVerdict[] => {
    const found = filters.ofExpression(expression);
    if (found.type === 'refused' || entry === undefined) return [];
    const { filter } = found;
    const accepts =
      filter === null ||
      (filter.mayMatch(entry.tagsCode) && (!filter.needsRecord || filter.matches(record, 0, record.length)));
    return [{ type: expression.type || ExpressionType.tag, expression: expression.text, accepts }];
  };
  return {
    filters: [
      ...expressions.filter(({ text }) => !live.some((one) => one.text === text)).flatMap(verdictOf),
      // With leases it is enough that one member accepts a message.
      ...live
        .flatMap(verdictOf)
        .map(withKeeping)
        .sort((a, b) => Number(a.accepts) - Number(b.accepts)),
    ],
    filtersComplete: used.knownSince <= storeTimestamp,
  };
}
