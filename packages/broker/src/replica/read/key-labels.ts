import { findProperty, MessageProperty, SystemTopic, type RecordParts } from '@ledgermq/protocol';
import { hashTopic, KEY_LABELS } from '@ledgermq/store';

/*
 * The label of an entry that holds in all topics: ten bits of the topic to which its message belongs, and one bit that
 * says whether it still has to get there. A search in one topic thus reads few messages of others.
 */

export const WAITING_LABEL: number = KEY_LABELS / 2;
/** All retry topics and dead letter topics share it. */
export const GROUP_LABEL = 0;

const PERCENT = 0x25;
const REAL_TOPIC: Buffer = Buffer.from(MessageProperty.REAL_TOPIC);
const { HALF, CHECK_MAX_TIME, SCHEDULE, TIMER } = SystemTopic;
const WAITING_TOPICS: readonly Buffer[] = [HALF, CHECK_MAX_TIME, SCHEDULE, TIMER].map((name) =>
  Buffer.from(name),
);
const WAITING_HASHES: readonly number[] = WAITING_TOPICS.map((name) => hashTopic(name, 0, name.length));

export function labelOfTopic(topic: string): number {
  const name = Buffer.from(topic);
  return labelOf(name[0], hashTopic(name, 0, name.length));
}

/** @param topicHash `hashTopic` of the topic of the record */
export function labelOfRecord(frame: Buffer, parts: RecordParts, topicHash: number): number {
  const { topicAt, topicBytes, propertiesAt, propertiesBytes } = parts;
  const which = WAITING_HASHES.indexOf(topicHash);
  const real =
    which >= 0 && WAITING_TOPICS[which]?.compare(frame, topicAt, topicAt + topicBytes) === 0
      ? findProperty(frame, propertiesAt, propertiesBytes, REAL_TOPIC)
      : null;
  return real === null
    ? labelOf(frame[topicAt], topicHash)
    : WAITING_LABEL + labelOf(frame[real.at], hashTopic(frame, real.at, real.bytes));
}

function labelOf(firstByte: number | undefined, topicHash: number): number {
  return firstByte === PERCENT ? GROUP_LABEL : 1 + ((topicHash >>> 8) % (WAITING_LABEL - 1));
}
