import { Turns } from '@ledgermq/platform';
import {
  HANDOVER_GROUP_SUFFIX,
  hasPriorities,
  limitsIn,
  type GroupQueues,
  type HeldQueue,
  type MessageQueue,
} from '@ledgermq/protocol';
import { purgedEnd } from '../../machine/purge.ts';
import { CursorKind, messagesFrom } from '../../machine/tables/leases/key-cursors.ts';
import type { GroupQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { QueueLockOperations } from '../locks/queue-lock-operations.ts';
import { isUnattended } from '../offsets/counted-topics.ts';
import { lagStart, leaseCounts } from '../offsets/lease-counts.ts';
import { missedIn } from '../offsets/missed-messages.ts';
import type { OffsetCommitRules } from '../offsets/offset-commit-rules.ts';
import type { LongPolls } from '../pull/long-polls.ts';

type ThrottleState = NonNullable<NonNullable<HeldQueue['leases']>['throttle']>;

export interface QueueHolderParts {
  readonly context: ServiceContext;
  readonly clients: ClientRegistry;
  readonly commitRules: OffsetCommitRules;
  readonly locks: QueueLockOperations;
  readonly longPolls: Pick<LongPolls, 'isFiltering'>;
  readonly leases: {
    isActive(group: string, topic: string): boolean;
    absentFilters(queue: GroupQueue): string[];
    readonly throttles: { stateOf(group: string, topic: string): ThrottleState | undefined };
  };
}

/** Queues that are visited in one event-loop iteration. Their positions may have to be read from files. */
const QUEUES_PER_TURN = 256;

/**
 * Which member of a group reads each queue, and whether it gets on. Consumers divide the queues among themselves, so the master
 * knows this only from their locks, pulls and leases.
 */
export function* queueHolders(
  parts: QueueHolderParts,
  group: string,
  queues: readonly MessageQueue[],
  turns: Turns = new Turns(parts.context.clock),
): Generator<void, GroupQueues> {
  const { context, clients, commitRules, locks, leases } = parts;
  const { replica, clock } = context;
  const members = clients.consumerGroup(group);
  /** Pullers are known by client id or by connection. */
  const ids = new Map<string | number | null | undefined, string>();
  for (const { clientId, connection } of members?.clients.values() ?? [])
    ids.set(clientId, clientId).set(connection.id, clientId);
  const held: HeldQueue[] = [];
  const unattended = new Map<string, boolean>();
  const throttles = new Map<string, ThrottleState | undefined>();
  for (const { topic, queueId } of queues) {
    if ((held.length > 0 && held.length % QUEUES_PER_TURN === 0) || turns.isOver) yield* turns.pause();
    const place = { group, topic, queueId };
    const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
    const nextOffset = lagStart(
      replica,
      place,
      Math.max(minOffset, commitRules.get(group, topic, queueId) ?? 0),
    );
    const storedAt =
      nextOffset < maxOffset ? replica.queues.storeTimestampAt(topic, queueId, nextOffset) : null;
    const oldestAgeMs = storedAt === null ? 0 : Math.max(0, Math.floor(clock.now() - storedAt));
    const orderedBy = locks.holderOf(group, topic, queueId);
    // This lock is only advice, and may outlast its member.
    const ownedBy = ids.get(locks.holderOf(group + HANDOVER_GROUP_SUFFIX, topic, queueId));
    const missed = missedIn(parts, place);
    const queue: HeldQueue = {
      topic,
      queueId,
      holder: orderedBy ?? ownedBy ?? ids.get(commitRules.pullerOf(place)) ?? null,
      ordered: orderedBy !== null,
      nextOffset,
      lag: maxOffset - nextOffset,
      oldestAgeMs,
      stalledMs: Math.round(Math.min(oldestAgeMs, commitRules.unmovedMs(place))),
      leases: null,
      ...(missed !== null && { missed }),
    };
    const active = leases.isActive(group, topic);
    if (!throttles.has(topic)) throttles.set(topic, leases.throttles.stateOf(group, topic));
    const found = withThrottle(
      withLeases(queue, group, active, leases.absentFilters(place), replica),
      throttles.get(topic),
    );
    if (!unattended.has(topic))
      unattended.set(topic, isUnattended(replica, { name: group, members }, topic, active));
    if (unattended.get(topic) === true) held.push({ ...found, stalledMs: 0, unattended: true });
    else held.push(waitsForTurn(found, group, active, replica) ? { ...found, stalledMs: 0 } : found);
  }
  const broadcasting = members?.messageModel === 'BROADCASTING';
  return { members: clients.consumerIds(group), broadcasting, queues: held };
}

function withThrottle(queue: HeldQueue, throttle: ThrottleState | undefined): HeldQueue {
  return throttle === undefined || queue.leases === null
    ? queue
    : { ...queue, leases: { ...queue.leases, throttle } };
}

/** Limits, pauses and higher priorities hold a queue back although nothing hangs. A message that does hang shows in its own queue. */
function waitsForTurn(
  { topic, leases }: HeldQueue,
  group: string,
  active: boolean,
  replica: ServiceContext['replica'],
): boolean {
  if ((leases?.inFlight ?? 0) > 0) return false;
  if ((leases?.throttle?.leftMs ?? 0) > 0) return true;
  const isRestrained =
    limitsIn(replica.groups.get(group), topic) !== null ||
    hasPriorities(replica.topics.get(topic)?.attributes ?? {});
  return (
    isRestrained &&
    (active || [...replica.tables.leases.queuesIn(group, topic)].some(({ rows }) => rows.heldCount > 0))
  );
}

function withLeases(
  queue: HeldQueue,
  group: string,
  active: boolean,
  absentFilters: readonly string[],
  replica: ServiceContext['replica'],
): HeldQueue {
  const { topic, queueId, nextOffset } = queue;
  const counts = leaseCounts(replica, group, topic, queueId);
  if (counts === null && !active) return queue;
  const { inFlight = 0, waitingForRetry = 0, acknowledgedAhead = 0, setAside = 0 } = counts ?? {};
  const leased = replica.tables.leases.of(group, topic, queueId);
  // Messages that wait for their retry, or for one that does, are no sign that a consumer hangs.
  const end = nextOffset + queue.lag;
  const onlyWaits = inFlight === 0 && waitingForRetry > 0 && leased?.next === end;
  const unmovedMs = setAside > 0 ? leased?.setAside?.unmovedMs(leased.firstAwaited) : undefined;
  let [waitingForKey, deletedBehindKey] = [0, 0];
  for (const cursor of leased?.cursors.all() ?? []) {
    if (cursor.kind !== CursorKind.KEY) continue;
    const kept = messagesFrom(cursor, nextOffset);
    waitingForKey += kept;
    deletedBehindKey += Math.max(0, messagesFrom(cursor, purgedEnd(replica.tables, topic, queueId)) - kept);
  }
  return {
    ...queue,
    holder: leased?.list(leased.firstAwaited, 1)[0]?.owner ?? null,
    lag: Math.max(0, end - (leased?.floor ?? nextOffset) - acknowledgedAhead - setAside),
    stalledMs: onlyWaits ? 0 : Math.min(queue.stalledMs, Math.round(unmovedMs ?? Infinity)),
    leases: {
      active,
      inFlight,
      waitingForRetry,
      waitingForKey,
      ...(deletedBehindKey > 0 && { deletedBehindKey }),
      ...(setAside > 0 && { setAside }),
      ...(absentFilters.length > 0 && { absentFilters }),
    },
  };
}
