import { messagesIn } from '../../machine/tables/leases/filter-backlogs.ts';
import type { GroupQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../replica/group-port.ts';

/** What a group has between its offset in a queue and the next message to hand out. */
export interface LeaseCounts {
  /** Held by a consumer whose time is not over. */
  readonly inFlight: number;
  /** Given back, or not acknowledged in time. */
  readonly waitingForRetry: number;
  /** Acknowledged, filtered out or deleted, although the offset of the group is before them. They are no lag. */
  readonly acknowledgedAhead: number;
  /** Kept for a filter that is set aside. They are no lag either. Absent if there are none. */
  readonly setAside?: number;
}

export type LeasingGroup = Pick<GroupPort, 'tables' | 'timers' | 'queues'>;

/** Null if the group has no unacknowledged lease in the queue. Visits each, which takes about a millisecond for a full queue. */
export function leaseCounts(
  replica: LeasingGroup,
  group: string,
  topic: string,
  queueId: number,
): LeaseCounts | null {
  const queue = replica.tables.leases.of(group, topic, queueId);
  if (queue === undefined) return null;
  const { rows } = queue;
  const now = replica.timers.now();
  let inFlight = 0;
  let waitingForRetry = 0;
  let setAside = rows.count;
  for (let slot = rows.start; slot < rows.end; slot += 1) {
    if (!queue.isAwaited(slot)) continue;
    setAside -= 1;
    // Such a message only waits for an earlier one of its key, or for a member with another filter.
    if (rows.lease(slot) === 0 || (rows.follows(slot) && rows.attempts(slot) === 0)) continue;
    if (rows.isHeld(slot) && rows.visibleAt(slot) > now) inFlight += 1;
    else waitingForRetry += 1;
  }
  // Leased messages outlast the log, and those after them may not.
  const minOffset = replica.queues.bounds(topic, queueId)?.minOffset ?? 0;
  const passed = Math.max(queue.next, minOffset) - queue.floor;
  const acknowledgedAhead = Math.max(0, passed - queue.count - queue.waitingFrom(minOffset));
  for (const backlog of queue.backlogs.all)
    if (queue.awaitedFrom(backlog) === Infinity) setAside += messagesIn(backlog, minOffset);
  return { inFlight, waitingForRetry, acknowledgedAhead, ...(setAside > 0 && { setAside }) };
}

/** Where the lag of a group begins, given its offset. */
export function lagStart(
  { tables }: LeasingGroup,
  { group, topic, queueId }: GroupQueue,
  offset: number,
): number {
  const queue = tables.leases.of(group, topic, queueId);
  const keepsSome = queue !== undefined && (queue.setAside !== null || queue.backlogs.all.length > 0);
  return keepsSome ? Math.max(offset, queue.firstAwaited) : offset;
}
