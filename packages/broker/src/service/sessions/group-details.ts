import type { FirstInFlight, GroupDetails, MessageQueue } from '@ledgermq/protocol';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { ServiceContext } from '../common/service-context.ts';

/** Leased messages that are visited in one event-loop iteration, besides the rest of their queue. */
const ROWS_PER_TURN = 100_000;
/** What a queue counts as by itself: its bounds may have to be read from files. */
const ROWS_PER_QUEUE = 400;
/** Later attempts are counted as this one. */
const ATTEMPT_MAX = 100;

/** When the members of a group last acknowledged, and which attempts its leased messages are in. */
export function* groupDetails(
  {
    context: { replica, clock },
    clients,
  }: { readonly context: ServiceContext; readonly clients: ClientRegistry },
  group: string,
  queues: readonly MessageQueue[],
): Generator<void, GroupDetails> {
  const attempts = new Map<number, { attempt: number; inFlight: number; waitingForRetry: number }>();
  const inFlight: FirstInFlight[] = [];
  let visited = 0;
  let arrived = 0;
  for (const { topic, queueId } of queues) {
    visited += ROWS_PER_QUEUE;
    if (visited >= ROWS_PER_TURN) {
      visited = 0;
      yield;
    }
    arrived += replica.queues.bounds(topic, queueId)?.maxOffset ?? 0;
    const queue = replica.tables.leases.of(group, topic, queueId);
    if (queue === undefined) continue;
    const { rows } = queue;
    const now = replica.timers.now();
    let leased = 0;
    visited += rows.end - rows.start;
    for (let slot = rows.start; slot < rows.end; slot += 1) {
      // As in `leaseCounts`.
      if (
        !queue.isAwaited(slot) ||
        rows.lease(slot) === 0 ||
        (rows.follows(slot) && rows.attempts(slot) === 0)
      )
        continue;
      const attempt = Math.min(rows.attempts(slot), ATTEMPT_MAX);
      const counts = attempts.get(attempt) ?? { attempt, inFlight: 0, waitingForRetry: 0 };
      attempts.set(attempt, counts);
      const endsInMs = rows.isHeld(slot) ? Math.ceil(rows.visibleAt(slot) - now) : 0;
      counts[endsInMs > 0 ? 'inFlight' : 'waitingForRetry'] += 1;
      leased += 1;
      if (endsInMs <= 0 || leased > 1) continue;
      const offset = rows.offset(slot);
      const owner = queue.list(offset, 1)[0]?.owner ?? null;
      inFlight.push({ topic, queueId, offset, owner, attempt: rows.attempts(slot), endsInMs });
    }
  }
  const members = Array.from(clients.consumerGroup(group)?.clients.values() ?? [], (member) => {
    const at = clients.acknowledgedAt(group, member.connection);
    const acknowledgedMsAgo = at === null ? null : Math.max(0, Math.round(clock.monotonic() - at));
    return { clientId: member.clientId, protocol: member.protocol ?? null, acknowledgedMsAgo };
  });
  return { arrived, members, attempts: [...attempts.values()], inFlight };
}
