import { ExpressionType, MessageProperty, TopicPerm } from '@ledgermq/protocol';
import { JUMP_KINDS, type CopyLease, type HeldQueue, type QueueReading } from '@ledgermq/protocol/internal';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import type { LeasedQueue } from '../../machine/leases/leased-queue.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { TimerOperations } from '../delay/timer-operations.ts';
import type { FilterExpression, MessageFilters } from '../filter/message-filters.ts';
import { queueHolders, type QueueHolderParts } from '../sessions/queue-holders.ts';
import type { FoundCopy } from './find-copies.ts';

export interface ReadingParts extends QueueHolderParts {
  readonly filters: MessageFilters;
  readonly timers: TimerOperations;
}

/** A request that waits for messages applies its filter for up to this long. */
const FILTER_LASTS_MS = 30_000;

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
  const aheadOffset = (leased === undefined ? null : firstOfKey(leased, queueOffset)) ?? held.nextOffset;
  const [ahead] = aheadOffset < queueOffset ? replica.queues.entries(topic, queueId, aheadOffset, 1) : [];
  return {
    committed: parts.commitRules.get(group, topic, queueId) ?? null,
    readable: queueId < readQueueNums && (perm & TopicPerm.read) !== 0,
    holder: held.holder,
    ordered: held.ordered,
    handedOutTo: leased?.next ?? (isPulled ? parts.commitRules.servedTo({ group, topic, queueId }) : null),
    leased: takes,
    lease: leased === undefined ? null : leaseOf(parts, leased, queueOffset),
    ahead: ahead === undefined ? null : { queueOffset: aheadOffset, address: ahead.address },
    stalledMs: held.stalledMs,
    served: wasServed(parts, group, copy),
    ...jumpsOf(parts, group, copy),
    // Retries have passed the filter before.
    ...(copy.place === 'topic' ? filtersOf(parts, group, copy) : { filters: [], filtersComplete: true }),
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
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value.queues[0] as HeldQueue;
  }
}

function leaseOf({ context, timers }: ReadingParts, queue: LeasedQueue, offset: number): CopyLease | null {
  const [row] = queue.list(offset, 1);
  if (row?.offset !== offset) return null;
  const { attempts, owner, held, lease, visibleAt } = row;
  const hidden = visibleAt > context.replica.timers.now();
  const handedOut = held ? (hidden ? 'held' : 'timed-out') : 'released';
  return {
    attempts,
    owner,
    state: lease === 0 ? 'behind-key' : handedOut,
    visibleAt: timers.wallTimeOf(visibleAt),
  };
}

/** The first unacknowledged message with the key of one that waits for its turn; null for any other message. */
function firstOfKey({ rows }: LeasedQueue, offset: number): number | null {
  const own = rows.find(offset);
  if (own < 0 || rows.lease(own) !== 0) return null;
  for (let slot = rows.start; slot < own; slot += 1)
    if (rows.isUsed(slot) && rows.key(slot) === rows.key(own)) return rows.offset(slot);
  return offset;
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
    replica.clusterVersion >= ClusterVersion.V3 &&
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
  { context: { replica }, filters, clients }: ReadingParts,
  group: string,
  { record, message: { topic, queueId, queueOffset, storeTimestamp } }: FoundCopy,
): Pick<QueueReading, 'filters' | 'filtersComplete'> {
  const used = filters.used.of(group, topic);
  const expressions: FilterExpression[] = used.filters.filter(
    ({ usedAt }) => usedAt + FILTER_LASTS_MS >= storeTimestamp,
  );
  const subscription = clients.consumerGroup(group)?.subscriptions.get(topic);
  if (expressions.length === 0 && subscription !== undefined)
    expressions.push({ type: subscription.expressionType, text: subscription.subString });
  const [entry] = replica.queues.entries(topic, queueId, queueOffset, 1);
  return {
    filters: expressions.flatMap((expression) => {
      const found = filters.ofExpression(expression);
      if (found.type === 'refused' || entry === undefined) return [];
      const { filter } = found;
      const accepts =
        filter === null ||
        (filter.mayMatch(entry.tagsCode) &&
          (!filter.needsRecord || filter.matches(record, 0, record.length)));
      return { type: expression.type || ExpressionType.tag, expression: expression.text, accepts };
    }),
    filtersComplete: used.knownSince <= storeTimestamp,
  };
}
