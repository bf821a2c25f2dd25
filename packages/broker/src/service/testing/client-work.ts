import type { ClientWork, TestSubscription } from '@ledgermq/protocol';
import { Order } from '../../machine/tables/leases/lease-rows.ts';
import type { GroupQueue, LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { Throttles } from '../leases/limits/throttles.ts';
import type { OffsetCommitRules } from '../offsets/offset-commit-rules.ts';

/** What the consumers that are connected to this replica read. */
export function subscriptionsOf(clients: ClientRegistry): TestSubscription[] {
  return [...clients.consumerGroups()].flatMap(({ groupName: group, subscriptions, consumeType }) =>
    [...subscriptions.keys()].map((topic) => ({ group, topic, leases: consumeType === 'CONSUME_POP' })),
  );
}

/** The messages that these consumers have or could get now, and the checks that producers have not answered. */
export function* clientWork(
  replica: GroupPort,
  commitRules: OffsetCommitRules,
  throttles: Pick<Throttles, 'leftMs'>,
  subscriptions: readonly TestSubscription[],
): Generator<ClientWork> {
  for (const { group, topic, leases } of subscriptions) {
    const isPaused = throttles.leftMs(group, topic) > 0;
    for (const { queueId } of replica.topics.topic(topic)?.queues.all() ?? []) {
      const place = { group, topic, queueId };
      if (!leases) yield* pulledWork(replica, commitRules, place);
      // During a pause, only the handlers that are running can do anything.
      else
        for (const work of leasedWork(replica, place)) if (!isPaused || work.heldBy !== undefined) yield work;
    }
  }
  for (const { address, checks } of replica.transactions.open())
    if (checks > 0) yield { id: `check ${checks} of ${address}`, kind: 'unreported' };
}

function* leasedWork(replica: GroupPort, { group, topic, queueId }: GroupQueue): Generator<ClientWork> {
  const name = `${group} ${topic} ${queueId}`;
  const queue = replica.tables.leases.of(group, topic, queueId);
  const next = queue?.next ?? replica.offsets.get(group, topic, queueId);
  if ((next ?? 0) < (replica.queues.bounds(topic, queueId)?.maxOffset ?? 0))
    yield { id: `${name} from ${next}`, kind: next === undefined ? 'discovery' : 'handler' };
  if (queue === undefined) return;
  const { rows } = queue;
  // Messages behind the cursor of a key may be free, or wait for a retry.
  if (queue.cursors.size > 0) yield { id: `${name} keys ${queue.floor} ${queue.size}`, kind: 'unreported' };
  if (queue.firstAwaitedInBacklogs < Infinity)
    yield { id: `${name} backlog ${queue.firstAwaitedInBacklogs}`, kind: 'unreported' };
  const now = replica.timers.now();
  for (let slot = rows.start; slot < rows.end; slot += 1) {
    if (!queue.isAwaited(slot)) continue;
    const isHeld = rows.isHeld(slot);
    if (isHeld || (rows.visibleAt(slot) <= now && !waitsForItsTurn(queue, slot)))
      yield {
        id: `${name} ${rows.offset(slot)} ${rows.lease(slot)} ${isHeld}`,
        kind: 'handler',
        heldBy: rows.isInFlight(slot, now) ? { group, topic } : undefined,
      };
  }
}

function waitsForItsTurn(queue: LeasedQueue, slot: number): boolean {
  const { rows } = queue;
  if (rows.order(slot) === Order.QUEUE) return slot !== queue.firstAwaitedSlot;
  const first =
    rows.order(slot) === Order.KEY
      ? rows.offsetsOf(rows.key(slot))?.find((offset) => queue.isAwaited(rows.find(offset)))
      : undefined;
  return first !== undefined && first !== rows.offset(slot);
}

/** A consumer that pulls commits only every few seconds, so the broker does not learn when its handler has ended. */
function* pulledWork(
  replica: GroupPort,
  commitRules: OffsetCommitRules,
  place: GroupQueue,
): Generator<ClientWork> {
  const { group, topic, queueId } = place;
  const end = replica.queues.bounds(topic, queueId)?.maxOffset ?? 0;
  const servedTo = commitRules.servedTo(place);
  if ((commitRules.get(group, topic, queueId) ?? 0) >= end) return;
  const kind = servedTo === null ? 'discovery' : servedTo < end ? 'handler' : 'unreported';
  yield { id: `${group} ${topic} ${queueId} to ${servedTo}`, kind };
}
