import {
  decodeProperties,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  MessageProperty,
  plainTopic,
  SystemTopic,
  TopicPerm,
  validateTopic,
  type MessageRecord,
  type MovedMessages,
} from '@ledgermq/protocol';
import { INTERNAL_SENDER } from '../../machine/retries/senders.ts';
import type { RecordWriter } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import { proposed, resultOf, waitFor, type Operation } from '../common/operation.ts';
import { DONE, refused, refusedWhileRetiring, type Done, type NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { movedRecord } from '../delay/delivered-record.ts';
import { writerOf } from '../delay/rewrite.ts';
import { consumerMark } from '../filter/consumed-letters.ts';
import { movedLetterProperties } from '../properties/retry-properties.ts';
import { FORBIDDEN_TOPICS } from '../send/send-target.ts';
import { announcedChange } from '../topics/announced-change.ts';
import type { TopicParts } from '../topics/topic-auto-creation.ts';

type Parts = Pick<TopicParts, 'topics' | 'announcer'>;

interface Moved {
  readonly key: string;
  readonly delayMs: number | null;
  readonly message: MessageRecord;
  readonly consumedBy: readonly string[];
}

/** Far beyond any delay, and far below the due times of held messages. */
const DELAY_MS_MAX = 2 ** 48;

/** Stores the delayed messages and dead letters of a retiring broker group, except those that it has stored before. */
export function* acceptMoved(
  context: ServiceContext,
  parts: Parts,
  { keys, delays, consumers = [] }: MovedMessages,
  messages: readonly MessageRecord[],
): Operation<Done | NotDone> {
  const { replica } = context;
  if ([keys.length, new Set(keys).size, delays.length].some((count) => count !== messages.length))
    return refused('parameter-illegal', 'each message needs a key of its own and a delay');
  const isNew = ({ key }: Moved): boolean => !replica.tables.retirement.hasAccepted(key);
  const known = consumers.filter(({ group }) => replica.groups.get(group) !== undefined);
  const consumersOf = (i: number): string[] =>
    known.flatMap(({ group, consumed }) => (consumed.includes(i) ? group : []));
  const moved = messages
    .map((message, i) => ({
      message,
      key: keys[i] ?? '',
      delayMs: delays[i] ?? null,
      consumedBy: consumersOf(i),
    }))
    .filter(isNew);
  if (moved.length === 0) return DONE;
  if (context.retiring()) return refusedWhileRetiring(replica.brokerName, 'messages');
  const destinations = new Set(moved.map(destinationOf));
  for (const destination of destinations) {
    if (destination === null)
      return refused('message-illegal', 'only delayed messages and dead letters can be moved');
    const result = yield* ensureTopic(context, parts, destination);
    if (result.type !== 'done') return result;
  }
  const command = { type: 'acceptMoved', keys: moved.map(({ key }) => key) } as const;
  const records = moved.map((one) => recordOf(context, one));
  const topic = moved[0]?.message.topic ?? '';
  const start = replica.queues.bounds(topic, 0)?.maxOffset ?? 0;
  const outcome = yield* waitFor<CommandOutcome>((done) =>
    replica.proposer.proposeWith(command, records, done),
  );
  // An earlier attempt was still on its way.
  if (outcome.type === 'refused' && !moved.every(isNew))
    return yield* acceptMoved(context, parts, { keys, delays, consumers }, messages);
  if (outcome.type === 'applied' && destinations.size === 1 && destinations.has(topic))
    yield* passConsumed(
      context,
      { topic, start },
      moved,
      known.map(({ group }) => group),
    );
  return resultOf(outcome);
}

/**
 * Moves the offsets of the groups that were at the end of the queue past the letters that they had consumed, so that those show no lag.
 * Other groups skip them when they get there.
 */
function* passConsumed(
  { replica }: ServiceContext,
  { topic, start }: { readonly topic: string; readonly start: number },
  letters: readonly Moved[],
  groups: readonly string[],
): Operation<void> {
  const bounds = replica.queues.bounds(topic, 0);
  // Otherwise a new letter may lie before them.
  if (bounds?.maxOffset !== start + letters.length) return;
  const commits = groups
    .filter((group) => Math.max(replica.offsets.get(group, topic, 0) ?? 0, bounds.minOffset) >= start)
    .map((group) => {
      const unread = letters.findIndex(({ consumedBy }) => !consumedBy.includes(group));
      return { group, topic, queueId: 0, offset: start + (unread < 0 ? letters.length : unread) };
    });
  if (commits.length > 0) yield* proposed(replica, { type: 'commitOffsets', commits, force: false });
}

/** The topic in which consumers or operators will find the message; null if it cannot be moved. */
function destinationOf({ message: { topic, properties }, delayMs }: Moved): string | null {
  if (delayMs === null) return topic.startsWith(DLQ_TOPIC_PREFIX) ? topic : null;
  if ((topic !== SystemTopic.SCHEDULE && topic !== SystemTopic.TIMER) || delayMs > DELAY_MS_MAX) return null;
  const destination = decodeProperties(properties).get(MessageProperty.REAL_TOPIC);
  return destination === undefined || FORBIDDEN_TOPICS.has(destination) ? null : destination;
}

/** Topics of retries and dead letters are stored on first use. Others must exist. */
function* ensureTopic(
  { replica }: ServiceContext,
  { topics, announcer }: Parts,
  name: string,
): Operation<Done | NotDone> {
  if (topics.stored(name) !== undefined) return DONE;
  validateTopic(name);
  const forLetters = name.startsWith(DLQ_TOPIC_PREFIX)
    ? plainTopic(name, 1, TopicPerm.read | TopicPerm.write)
    : undefined;
  const topic = isRetryTopic(name) ? topics.get(name) : forLetters;
  if (topic === undefined) return refused('topic-missing', `topic[${name}] not exist`);
  return yield* announcedChange(
    announcer,
    yield* proposed(replica, { type: 'putTopic', topic, autoCreate: true }),
  );
}

function recordOf(
  { replica, storeHost, clock }: ServiceContext,
  { message, delayMs, consumedBy }: Moved,
): RecordWriter {
  const spec = { ...movedRecord(message, storeHost, clock.now()), preparedTransactionOffset: 0 };
  if (delayMs === null)
    return writerOf({
      ...spec,
      queueId: 0,
      properties: movedLetterProperties(
        message,
        consumedBy.map((group) => consumerMark(replica.groups, group)),
      ),
    });
  const now = replica.timers.stamp();
  // The current millisecond has already begun.
  return { ...writerOf(spec), sender: { ...INTERNAL_SENDER, timer: { due: now + 1 + delayMs, now } } };
}
