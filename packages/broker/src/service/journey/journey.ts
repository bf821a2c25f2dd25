import {
  DeadLetterFailure,
  DeadLetterResend,
  MessageProperty,
  REPLAY_PROPERTY,
  SysFlag,
  type CopyPlace,
  type CopyWait,
  type Journey,
  type JourneyGroup,
  type JourneyQuery,
  type MessageCopy,
} from '@ledgermq/protocol';
import { fateOf } from '../../machine/tables/transaction-fate.ts';
import type { Caller } from '../common/caller.ts';
import type { Operation } from '../common/operation.ts';
import type { Refusal } from '../common/refusal.ts';
import { firstAddressOf } from '../common/traced-record.ts';
import type { LeaseService } from '../leases/lease-service.ts';
import { limitsInForce } from '../leases/limits/limits-in-force.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { isDeletedLetter } from '../topics/deleted-letters.ts';
import { isPurged } from '../topics/purged-messages.ts';
import { copiesWithId, namedCopy, type FoundCopies, type FoundCopy } from './find-copies.ts';
import { queueReading, type ReadingParts } from './queue-reading.ts';

export interface JourneyParts extends ReadingParts {
  readonly records: ColdRecords;
  readonly leases: ReadingParts['leases'] & Pick<LeaseService, 'errors' | 'throttles'>;
}

export interface JourneyFound {
  readonly type: 'journey';
  readonly journey: Omit<Journey, 'brokerNames'>;
}

/** How often a message may move while it is looked for. */
const SEARCHES_MAX = 3;
/** Copies in the topic for which the state of the group is reported, besides a named one. A producer may reuse an id. */
const READINGS_MAX = 4;
const BEFORE_TOPIC: ReadonlySet<CopyPlace> = new Set(['half', 'abandoned', 'delayed', 'topic']);
const PURGED = { removed: 'deleted', purged: true } as const;
const NONE: FoundCopies = { copies: [], indexed: true, letterTopicDeleted: false };

/** The copies of a message, and where a group stands. */
export function* journeyOf(
  parts: JourneyParts,
  query: JourneyQuery,
  caller: Caller,
): Operation<JourneyFound | Refusal> {
  const { replica, clock } = parts.context;
  const result = yield* namedCopy(replica, parts.records, query, caller);
  if (result !== null && 'reason' in result) return result;
  const named = result;
  const key =
    named === null ? query.msgId : named.properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX);
  function* search(): Operation<FoundCopies> {
    const found = key === undefined ? { ...NONE, indexed: false } : yield* copiesWithId(replica, key, query);
    if (named === null || found.copies.some(({ id }) => id === named.id)) return found;
    const copies = [named, ...found.copies];
    return { ...found, copies: copies.sort((a, b) => a.message.physicalOffset - b.message.physicalOffset) };
  }
  let found = yield* search();
  for (let searches = 1; ; searches += 1) {
    const copies = yield* described(parts, found.copies, named?.id, query.consumerGroup);
    // The entry that ends a wait or a lease stores the next copy. Had the search missed it, the message would seem to be done.
    const again = yield* search();
    const isSettled = again.copies.at(-1)?.id === found.copies.at(-1)?.id;
    if (isSettled || searches === SEARCHES_MAX) {
      const journey = {
        time: Math.floor(clock.now()),
        logStart: replica.logRange().start,
        complete: isSettled && found.indexed,
        msgId: copies.length === 0 ? null : (key ?? named?.id ?? null),
        copies,
        letterTopicDeleted: found.letterTopicDeleted,
        group: groupOf(parts, query),
      };
      return { type: 'journey', journey };
    }
    found = again;
  }
}

function* described(
  parts: JourneyParts,
  copies: readonly FoundCopy[],
  namedId: string | undefined,
  group: string | undefined,
): Operation<MessageCopy[]> {
  const waits = new Map<FoundCopy, CopyWait | null>();
  const lastSent = copies.findLast(({ place }) => BEFORE_TOPIC.has(place));
  const lastRetry = copies.findLast(({ place }) => !BEFORE_TOPIC.has(place));
  // Several messages may have one id.
  const named = copies.find(({ id }) => id === namedId);
  for (const copy of new Set([lastSent, lastRetry, named]))
    if (copy !== undefined) waits.set(copy, yield* waitOf(parts, copy));
  const read = copies.filter(({ place }) => place === 'topic').slice(-READINGS_MAX);
  const isRead = (copy: FoundCopy): boolean =>
    copy.place === 'retry'
      ? copy === lastRetry
      : read.includes(copy) || (copy.place === 'topic' && copy.id === namedId);
  return copies.map((copy) => {
    const { place, id, message, properties } = copy;
    const reason = properties.get(DeadLetterFailure.REASON) ?? 'unknown';
    return {
      place,
      id,
      address: message.physicalOffset,
      queueId: message.queueId,
      queueOffset: message.queueOffset,
      storedAt: message.storeTimestamp,
      failures: Math.max(0, message.reconsumeTimes),
      originId: BEFORE_TOPIC.has(place) ? null : (properties.get(MessageProperty.ORIGIN_MESSAGE_ID) ?? null),
      resent:
        place !== 'dead-letter' && message.reconsumeTimes === 0 && properties.has(DeadLetterResend.LETTER_ID),
      ...(properties.has(DeadLetterResend.CORRECTED) && { corrected: true }),
      ...(place === 'retry' &&
        message.reconsumeTimes === 0 &&
        properties.has(REPLAY_PROPERTY) && { replayed: true }),
      failure:
        place === 'dead-letter' ? { reason, error: properties.get(DeadLetterFailure.ERROR) ?? null } : null,
      ...(isPurged(parts.context.replica.tables, message) ? PURGED : { removed: removalOf(parts, copy) }),
      wait: waits.get(copy) ?? null,
      lastError: group !== undefined && isRead(copy) ? lastErrorOf(parts, group, copy) : undefined,
      reading: group !== undefined && isRead(copy) ? queueReading(parts, group, copy) : null,
    };
  });
}

/** Null unless the copy is a delayed or half message. */
export function* waitOf(
  { context, timers }: JourneyParts,
  { place, message }: Pick<FoundCopy, 'place' | 'message'>,
): Operation<CopyWait | null> {
  if (place === 'delayed' || place === 'delayed-retry') {
    if (timers.wasRecalled(message)) return { state: 'cancelled' };
    const timer = yield* timers.timerOf(message);
    if (timer !== null) {
      const lateMs = timers.lateMs(message, timer.due);
      return { state: 'due', dueAt: timers.wallTimeOf(timer.due), ...(lateMs !== null && { lateMs }) };
    }
    return { state: timers.wasRecalled(message) ? 'cancelled' : 'ended' };
  }
  if (place !== 'half' && place !== 'abandoned') return null;
  // A relocated half message continues its transaction. One that was abandoned or resumed begins another.
  const continues = (message.sysFlag & SysFlag.TRANSACTION_MASK) === SysFlag.TRANSACTION_PREPARED;
  const fate = fateOf(
    context.replica.transactions,
    continues ? firstAddressOf(message) : message.physicalOffset,
  );
  if (fate.type !== 'undecided') return { state: fate.type === 'cancelled' ? 'cancelled' : 'ended' };
  return {
    state: 'undecided',
    producerGroup: fate.transaction.producerGroup,
    checks: fate.transaction.checks,
  };
}

function lastErrorOf(
  { context, leases }: JourneyParts,
  group: string,
  { message }: FoundCopy,
): string | undefined {
  const queue = context.replica.tables.leases.of(group, message.topic, message.queueId);
  return queue && leases.errors.of(queue, message.queueOffset);
}

function removalOf(
  { context: { replica } }: JourneyParts,
  { record, message }: FoundCopy,
): MessageCopy['removed'] {
  const { topic, queueId, queueOffset, physicalOffset } = message;
  if (physicalOffset < replica.tables.topics.expiredBefore(topic)) return 'expired';
  if (isDeletedLetter(replica, record)) return 'deleted';
  return queueOffset < (replica.queues.bounds(topic, queueId)?.minOffset ?? 0) ? 'expired' : null;
}

function groupOf(
  { context, clients, leases }: JourneyParts,
  { topic, consumerGroup }: JourneyQuery,
): JourneyGroup | null {
  if (consumerGroup === undefined) return null;
  const config = context.replica.groups.get(consumerGroup);
  const members = clients.consumerGroup(consumerGroup);
  return {
    exists: config !== undefined,
    paused: config?.consumeEnable === false,
    broadcasting: members?.messageModel === 'BROADCASTING',
    members: members?.clients.size ?? 0,
    subscribed: members?.subscriptions.has(topic) === true || leases.isActive(consumerGroup, topic),
    limits: limitsInForce(context.replica, consumerGroup, topic) ?? undefined,
    throttledMs: leases.throttles.stateOf(consumerGroup, topic)?.leftMs || undefined,
  };
}
