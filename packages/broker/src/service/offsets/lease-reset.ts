import type { LeaseReset } from '@ledgermq/protocol';
import type { ConsumerOffset } from '../../machine/tables/consumer-offsets.ts';
import { endOf, firstOf } from '../../machine/tables/leases/filter-backlogs.ts';
import type { LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../replica/group-port.ts';

/** What a reset to this offset would do. Null if the group has no lease in the queue: the two offsets then say it all. */
export function leaseReset(
  replica: GroupPort,
  { group, topic, queueId, offset, keepsLeases = false }: ConsumerOffset,
): LeaseReset | null {
  const queue = replica.tables.leases.of(group, topic, queueId);
  if (queue === undefined) return null;
  const { cursors, backlogs, next } = queue;
  const effect = queue.resetEffect(offset);
  // What retention has removed is lost with or without the reset.
  const start = Math.min(offset, replica.queues.bounds(topic, queueId)?.minOffset ?? 0);
  const removed =
    queue.waitingCount - queue.waitingFrom(start) + Math.max(0, start - next) + untakenBefore(queue, start);
  const spans = backlogs.all.map((one) => ({ first: firstOf(one), last: endOf(one) - 1, count: one.count }));
  const waiting = [...cursors.all(), ...spans];
  const estimated = waiting.some(
    ({ first, last, count }) =>
      count <= last - first && [start, offset].some((cut) => first < cut && cut <= last),
  );
  const kept = keepsLeases ? queue.slotsTakenBefore(offset).length : effect.kept;
  // An estimate may be rounded down to none.
  const passesSome = start < offset && waiting.some(({ first, last }) => first < offset && last >= start);
  const skipped = Math.max(effect.skipped + effect.kept - kept - removed, passesSome ? 1 : 0);
  const restarted = attemptedFrom(queue, offset);
  return { queueId, repeated: effect.repeated, skipped, kept, restarted, unfinished: skipped, estimated };
}

function untakenBefore(queue: LeasedQueue, offset: number): number {
  const { rows } = queue;
  let count = 0;
  for (let slot = rows.start, end = rows.seek(offset); slot < end; slot += 1)
    if (rows.isUsed(slot) && !queue.isTaken(slot)) count += 1;
  return count;
}

function attemptedFrom({ rows }: LeasedQueue, offset: number): number {
  let count = 0;
  for (let slot = rows.seek(offset); slot < rows.end; slot += 1)
    if (rows.isUsed(slot) && rows.attempts(slot) > 0) count += 1;
  return count;
}

/** What a reset to this offset would do, with or without leases. */
export function resetEffect(replica: GroupPort, target: ConsumerOffset): LeaseReset {
  const leased = leaseReset(replica, target);
  if (leased !== null) return leased;
  const { group, topic, queueId, offset } = target;
  const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
  const stored = replica.offsets.get(group, topic, queueId);
  const from = Math.min(maxOffset, Math.max(minOffset, stored ?? 0));
  const skipped = Math.max(0, offset - from);
  const owedFrom = Math.max(from, replica.tables.offsets.rejectedTo(group, topic, queueId));
  const owes = skipped > 0 && (stored !== undefined || beginsAtStart(replica, target, minOffset));
  const unfinished = owes ? Math.max(0, offset - owedFrom) : 0;
  const repeated = Math.max(0, from - offset);
  return { queueId, repeated, skipped, kept: 0, restarted: 0, unfinished, estimated: false };
}

/** Whether all messages of a queue in which the group has no offset came after it began the topic. */
function beginsAtStart(
  { offsets, queues }: GroupPort,
  { group, topic, queueId }: ConsumerOffset,
  minOffset: number,
): boolean {
  const startedAt = offsets.startedAt(group, topic);
  return startedAt !== undefined && (queues.storeTimestampAt(topic, queueId, minOffset) ?? -1) >= startedAt;
}
