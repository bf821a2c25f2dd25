import type { LeaseReset } from '@ledgermq/protocol';
import type { ConsumerOffset } from '../../machine/tables/consumer-offsets.ts';
import { endOf, firstOf } from '../../machine/tables/leases/filter-backlogs.ts';
import type { GroupPort } from '../../replica/group-port.ts';

/** What a reset to this offset would do. Null if the group has no lease in the queue: the two offsets then say it all. */
export function leaseReset(
  replica: GroupPort,
  { group, topic, queueId, offset }: ConsumerOffset,
): LeaseReset | null {
  const queue = replica.tables.leases.of(group, topic, queueId);
  if (queue === undefined) return null;
  const { cursors, backlogs, next } = queue;
  const effect = queue.resetEffect(offset);
  // What retention has removed is lost with or without the reset.
  const start = Math.min(offset, replica.queues.bounds(topic, queueId)?.minOffset ?? 0);
  const removed = queue.waitingCount - queue.waitingFrom(start) + Math.max(0, start - next);
  const spans = backlogs.all.map((one) => ({ first: firstOf(one), last: endOf(one) - 1, count: one.count }));
  const estimated = [...cursors.all(), ...spans].some(
    ({ first, last, count }) =>
      count <= last - first && [start, offset].some((cut) => first < cut && cut <= last),
  );
  return {
    queueId,
    repeated: effect.repeated,
    skipped: effect.skipped - removed,
    kept: effect.kept,
    estimated,
  };
}
