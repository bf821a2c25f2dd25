import {
  createOffsetMsgId,
  decodeProperties,
  JobProperty,
  joinHostPort,
  MessageProperty,
  priorityIn,
  SysFlag,
  type MessageRecord,
} from '@ledgermq/protocol';
import { messaging, timeOf } from '../fields.ts';
import type { PlainBody } from './plain-body.ts';
import { isSystemProperty } from './sent-message.ts';

const { DigestType, Encoding, MessageType } = messaging;

export interface DeliveredMessage extends messaging.Message.$Properties {
  readonly systemProperties: messaging.SystemProperties.$Properties;
  readonly body: Buffer;
}

export function isCompressed({ sysFlag }: MessageRecord): boolean {
  return (sysFlag & SysFlag.COMPRESSED) !== 0;
}

/**
 * A stored message as gRPC clients take it.
 *
 * @param topic the one that the client knows; the record may be in a retry topic
 */
export function deliveredMessageOf(record: MessageRecord, topic: string, body: PlainBody): DeliveredMessage {
  const { storeHost, physicalOffset } = record;
  const properties = decodeProperties(record.properties);
  const userProperties: messaging.Property.$Properties[] = [];
  for (const [name, value] of properties)
    if (!isSystemProperty(name) && name !== JobProperty.PRIORITY) userProperties.push({ name, value });
  const messageGroup = properties.get(MessageProperty.SHARDING_KEY) ?? null;
  const dueMs = Number(properties.get(MessageProperty.TIMER_DELIVER_MS));
  const originTopic = properties.get(MessageProperty.DLQ_ORIGIN_TOPIC);
  return {
    topic: { name: topic },
    userProperties,
    systemProperties: {
      tag: properties.get(MessageProperty.TAGS) ?? null,
      keys: (properties.get(MessageProperty.KEYS) ?? '').split(' ').filter((key) => key !== ''),
      messageId:
        properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ??
        createOffsetMsgId(storeHost.host, storeHost.port, physicalOffset),
      // The SDKs do not agree on how to write a CRC-32.
      bodyDigest: { type: DigestType.MD5, checksum: body.md5.toUpperCase() },
      bodyEncoding: Encoding.IDENTITY,
      messageType: typeOf(properties),
      bornTimestamp: timestampOf(record.bornTimestamp) ?? timeOf(record.storeTimestamp),
      bornHost: properties.get(MessageProperty.BORN_HOST) ?? record.bornHost.host,
      storeTimestamp: timeOf(record.storeTimestamp),
      storeHost: joinHostPort(storeHost),
      deliveryTimestamp: timestampOf(dueMs),
      queueId: record.queueId,
      queueOffset: record.queueOffset,
      messageGroup,
      priority: priorityIn(properties.get(JobProperty.PRIORITY)),
      traceContext: properties.get(MessageProperty.TRACE_CONTEXT) ?? null,
      deadLetterQueue:
        originTopic === undefined
          ? null
          : { topic: originTopic, messageId: properties.get(MessageProperty.DLQ_ORIGIN_MESSAGE_ID) ?? '' },
    },
    body: body.bytes,
  };
}

/** The end of the year 9999. The Java SDK drops a whole response that has a later time. */
const TIMESTAMP_MS_MAX = 253_402_300_799_999;

/** Remoting clients may have written any number. */
function timestampOf(ms: number): messaging.Time.$Properties | null {
  return ms >= 0 && ms <= TIMESTAMP_MS_MAX ? timeOf(ms) : null;
}

function typeOf(properties: ReadonlyMap<string, string>): messaging.MessageType {
  if (properties.get(MessageProperty.TRANSACTION_PREPARED) === 'true') return MessageType.TRANSACTION;
  if (properties.has(MessageProperty.TIMER_DELIVER_MS) || properties.has(MessageProperty.DELAY_TIME_LEVEL))
    return MessageType.DELAY;
  if (properties.has(MessageProperty.SHARDING_KEY)) return MessageType.FIFO;
  return properties.has(JobProperty.PRIORITY) ? MessageType.PRIORITY : MessageType.NORMAL;
}
