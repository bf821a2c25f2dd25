import type { Buffer } from 'node:buffer';
import {
  DLQ_TOPIC_PREFIX,
  FIND_COUNT_MAX,
  isRetryTopic,
  MessageProperty,
  readRecord,
  SystemTopic,
  type FindMessagesHeader,
  type MessageRecord,
} from '@ledgermq/protocol';
import { isWaitingTopic, stillExists } from '../../machine/incarnation.ts';
import type { GroupPort, KeyScanResult } from '../../replica/group-port.ts';
import { GROUP_LABEL, labelOfTopic } from '../../replica/read/key-labels.ts';
import { waitFor, type Operation } from '../common/operation.ts';
import { propertyOf } from '../common/record-property.ts';
import { refused, type Refusal } from '../common/refusal.ts';
import { isDeletedLetter } from '../topics/deleted-letters.ts';
import { isPurged } from '../topics/purged-messages.ts';
import { waitOf, type JourneyParts } from './journey.ts';

export interface MessagesFound extends Pick<KeyScanResult, 'hits' | 'next'> {
  readonly type: 'messages';
  readonly gap: string | null;
}

/** Null if the user may read every topic. */
export type MayRead = ((topic: string) => boolean) | null;

/** With one message of `maxMessageSize` after it, a response stays within the frames that clients accept. */
const BYTES_MAX = 2 * 1024 * 1024;
const GAPS = {
  building: 'it is still being built, and lacks the newest messages',
  trimmed: 'it is full, and lacks the oldest messages',
  unreadable: 'a message that it names could not be read',
} as const;

/** The copies with a key that readers can still get, in all topics that the user may read. */
export function* findMessages(
  parts: JourneyParts,
  query: FindMessagesHeader,
  mayRead: MayRead,
): Operation<MessagesFound | Refusal> {
  const { replica } = parts.context;
  const { key, isInput, waitingOnly, withoutEnded } = query;
  if (key === '') return refused('parameter-illegal', 'the key is empty');
  const lookup = {
    ...{ key, isInput, waitingOnly, bytesMax: BYTES_MAX },
    ...{ begin: query.begin ?? undefined, end: query.end ?? undefined, before: query.before ?? undefined },
    countMax: Math.max(1, Math.min(query.count, FIND_COUNT_MAX)),
    hasTopicLabel: labelFilter(replica, query, mayRead),
    accepts: (record: Buffer) => isWanted(replica, query, mayRead, record),
  };
  const found = yield* waitFor<KeyScanResult | null>((done) => replica.keys.scan(lookup, done));
  if (found === null) return refused('failed', 'the key index is not available');
  const copies = found.hits
    .map((hit) => ({ hit, message: readRecord(hit.record, 0) }))
    // A relocated message is in the index with each of its copies.
    .filter(
      ({ hit, message: { physicalOffset: at } }) => hit.address === at || at < replica.logRange().start,
    );
  const messages = copies.map(({ message }) => message);
  const ended = yield* endedAmong(parts, withoutEnded ? messages : []);
  const hits = copies.filter(({ message }) => !ended.has(message.physicalOffset)).map(({ hit }) => hit);
  return { type: 'messages', hits, next: found.next, gap: found.gap === null ? null : GAPS[found.gap] };
}

function labelFilter(
  replica: GroupPort,
  { topic, waitingOnly }: FindMessagesHeader,
  mayRead: MayRead,
): (label: number) => boolean {
  const only = topic === null ? null : labelOfTopic(topic);
  const names = only === null && mayRead !== null ? Map.groupBy(namesOf(replica), labelOfTopic) : null;
  const verdicts = new Map<number, boolean>();
  return (label) => {
    // What waits for a retry topic is no delayed message of a producer.
    if (label === GROUP_LABEL) return !waitingOnly;
    if (names === null || mayRead === null) return only === null || label === only;
    return verdicts.getOrInsertComputed(label, () => names.get(label)?.some(mayRead) ?? false);
  };
}

function isWanted(
  replica: GroupPort,
  { topic }: FindMessagesHeader,
  mayRead: MayRead,
  record: Buffer,
): boolean {
  const message = readRecord(record, 0);
  const { physicalOffset } = message;
  const place = isWaitingTopic(message.topic)
    ? propertyOf(message, MessageProperty.REAL_TOPIC)
    : message.topic;
  const isOfGroup = isRetryTopic(place) || place.startsWith(DLQ_TOPIC_PREFIX);
  if (topic !== null && place !== topic && !(isOfGroup && originOf(message) === topic)) return false;
  return (
    (mayRead === null || mayRead(place)) &&
    stillExists(replica.topics, place, physicalOffset) &&
    physicalOffset >= replica.tables.topics.expiredBefore(message.topic) &&
    !isPurged(replica.tables, message) &&
    !isDeletedLetter(replica, record)
  );
}

function originOf(message: MessageRecord): string {
  return (
    propertyOf(message, MessageProperty.RETRY_TOPIC) || propertyOf(message, MessageProperty.DLQ_ORIGIN_TOPIC)
  );
}

/** The log addresses of those that have waited and no longer do. They share one pass over the timers. */
function* endedAmong(parts: JourneyParts, messages: readonly MessageRecord[]): Operation<Set<number>> {
  const { timers } = parts;
  const [ended, doubtful] = [new Set<number>(), new Set<number>()];
  for (const message of messages.filter(({ topic }) => isWaitingTopic(topic))) {
    const { topic, physicalOffset: address } = message;
    if (topic === SystemTopic.HALF || topic === SystemTopic.CHECK_MAX_TIME) {
      if ((yield* waitOf(parts, { place: 'half', message }))?.state !== 'undecided') ended.add(address);
    } else if (timers.wasRecalled(message)) ended.add(address);
    else if (timers.statedTimerOf(message) === null) doubtful.add(address);
  }
  for (const { address } of yield* timers.timersAt(doubtful)) doubtful.delete(address);
  return ended.union(doubtful);
}

function namesOf({ topics }: GroupPort): string[] {
  return Array.from(topics.all(), ({ topicName }) => topicName);
}
