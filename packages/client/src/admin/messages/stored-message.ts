import {
  createOffsetMsgId,
  DeadLetterFailure,
  DeadLetterResend,
  decodeProperties,
  decompressBody,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  joinHostPort,
  MessageProperty,
  REPLAY_PROPERTY,
  RETRY_TOPIC_PREFIX,
  STEP_INPUT,
  SysFlag,
  SystemTopic,
  type MessageRecord,
} from '@ledgermq/protocol';
import { keepDecompressed, type Content } from '../../message/large-bodies.ts';

const PROTOCOL_PROPERTIES: ReadonlySet<string> = new Set<string>([
  ...Object.values(MessageProperty),
  DeadLetterResend.LETTER_ID,
  DeadLetterResend.CORRECTED,
  ...Object.values(DeadLetterFailure),
  REPLAY_PROPERTY,
  STEP_INPUT,
]);

const WAITING_TOPICS: ReadonlySet<string> = new Set([
  SystemTopic.HALF,
  SystemTopic.CHECK_MAX_TIME,
  SystemTopic.SCHEDULE,
  SystemTopic.TIMER,
]);

/** A message as a broker stores it. Names and units are those of `MessageExt`. */
export interface StoredMessage {
  /** The topic whose queue contains the message. */
  readonly topic: string;
  readonly brokerName: string;
  readonly queueId: number;
  readonly queueOffset: number;
  /** The id that the producer assigned, which all copies of a message share. */
  readonly msgId: string;
  /** The id of this copy. */
  readonly offsetMsgId: string;
  readonly storeTimestamp: number;
  readonly bornTimestamp: number;
  readonly bornHost: string;
  readonly reconsumeTimes: number;
  readonly tags: string | null;
  readonly keys: readonly string[];
  readonly shardingKey: string | null;
  /** All properties, including those of the protocol. */
  readonly properties: ReadonlyMap<string, string>;
  /** Null if it is compressed in a way that this program does not know, or damaged. */
  readonly body: Buffer | null;
  readonly record: MessageRecord;
}

/** @param body if the caller has decompressed it already */
export function storedMessage(
  record: MessageRecord,
  brokerName: string,
  body?: Buffer | null,
): StoredMessage {
  const properties = decodeProperties(record.properties);
  const { host, port } = record.storeHost;
  const offsetMsgId = createOffsetMsgId(host, port, record.physicalOffset);
  const keys = properties.get(MessageProperty.KEYS) ?? '';
  const content: Content = { body: null, value: null };
  return {
    topic: record.topic,
    brokerName,
    queueId: record.queueId,
    queueOffset: record.queueOffset,
    msgId: properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? offsetMsgId,
    offsetMsgId,
    storeTimestamp: record.storeTimestamp,
    bornTimestamp: record.bornTimestamp,
    bornHost: joinHostPort(record.bornHost),
    reconsumeTimes: record.reconsumeTimes,
    tags: properties.get(MessageProperty.TAGS) ?? null,
    keys: keys.split(' ').filter((key) => key !== ''),
    shardingKey: properties.get(MessageProperty.SHARDING_KEY) ?? null,
    properties,
    // Lists and filters read many messages whose bodies they do not need.
    get body() {
      return body === undefined ? (content.body ?? bodyOf(record, content)) : body;
    },
    record,
  };
}

/** The properties that the application has set. */
export function ownProperties({ properties }: Pick<StoredMessage, 'properties'>): [string, string][] {
  return [...properties].filter(([name]) => isOwnProperty(name));
}

export function isOwnProperty(name: string): boolean {
  return !PROTOCOL_PROPERTIES.has(name);
}

function bodyOf({ body, sysFlag }: MessageRecord, content: Content): Buffer | null {
  if ((sysFlag & SysFlag.COMPRESSED) === 0) return body;
  try {
    const plain = (content.body = decompressBody(body, sysFlag));
    keepDecompressed(content, plain.length);
    return plain;
  } catch {
    return null;
  }
}

/** The topic to which its producer has sent a message, also if this copy waits, or is a retry or a dead letter. */
export function sentTopicOf(message: Pick<StoredMessage, 'topic' | 'properties'>): string {
  const real = WAITING_TOPICS.has(message.topic)
    ? message.properties.get(MessageProperty.REAL_TOPIC)
    : undefined;
  const topic = real ?? message.topic;
  return isRetryTopic(topic) || topic.startsWith(DLQ_TOPIC_PREFIX)
    ? (originTopicOf(message) ?? topic)
    : topic;
}

/** The topic to which the message of a dead letter was sent first. */
export function originTopicOf({ properties }: Pick<StoredMessage, 'properties'>): string | null {
  return (
    properties.get(MessageProperty.RETRY_TOPIC) ?? properties.get(MessageProperty.DLQ_ORIGIN_TOPIC) ?? null
  );
}

/** The group whose retry a delayed message is; null if its producer has delayed it. */
export function retriedGroupOf({ properties }: Pick<StoredMessage, 'properties'>): string | null {
  const topic = properties.get(MessageProperty.REAL_TOPIC) ?? '';
  return topic.startsWith(RETRY_TOPIC_PREFIX) ? topic.slice(RETRY_TOPIC_PREFIX.length) : null;
}
