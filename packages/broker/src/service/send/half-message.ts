import { isRetryTopic, MessageProperty, PropertyPairs, SysFlag, SystemTopic } from '@ledgermq/protocol';
import type { SentMessage } from './sent-message.ts';
import { valueOf } from '../properties/stored-properties.ts';

/** The queue in which a message is stored, which may be one in which it only waits. */
export interface MessagePlace {
  readonly topic: string;
  readonly queueId: number;
}

/** The queue of half messages, which wait for a decision of their producer. */
export const HALF_PLACE: MessagePlace = Object.freeze({ topic: SystemTopic.HALF, queueId: 0 });

/**
 * Whether consumers must not see a message before its producer commits it.
 *
 * A committed message keeps TRAN_MSG, and clients set the transaction flag for every message with that property, although
 * nobody will commit one that is merely sent again. Such a message is a retry, or still names the producer group of the earlier
 * transaction: clients that begin a transaction put their own group into PGROUP.
 */
export function isHalfMessage({ topic, sysFlag, properties, producerGroup }: SentMessage): boolean {
  if (isRetryTopic(topic)) return false;
  if (valueOf(properties, MessageProperty.TRANSACTION_PREPARED)?.toLowerCase() !== 'true') {
    return (sysFlag & SysFlag.TRANSACTION_MASK) === SysFlag.TRANSACTION_PREPARED;
  }
  if (valueOf(properties, MessageProperty.REAL_TOPIC) === null) return true;
  return (valueOf(properties, MessageProperty.PRODUCER_GROUP) ?? producerGroup) === producerGroup;
}

/** The half message as it is stored: with the transaction flag, and the queue to which a commit moves it. */
export function halfMessage(message: SentMessage, { topic, queueId }: MessagePlace): SentMessage {
  const { sysFlag, properties, producerGroup } = message;
  const forwarded = valueOf(properties, MessageProperty.REAL_TOPIC) !== null;
  const named = forwarded ? null : valueOf(properties, MessageProperty.PRODUCER_GROUP);
  const pairs = new PropertyPairs(properties).change([
    [MessageProperty.PRODUCER_GROUP, named ?? producerGroup],
    [MessageProperty.REAL_TOPIC, topic],
    [MessageProperty.REAL_QUEUE_ID, String(queueId)],
    [MessageProperty.TRANSACTION_ID, valueOf(properties, MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)],
  ]);
  return {
    ...message,
    sysFlag: (sysFlag & ~SysFlag.TRANSACTION_MASK) | SysFlag.TRANSACTION_PREPARED,
    properties: pairs.encode().toString(),
  };
}

/** A message that is not a half message, without a flag that says it is. */
export function withoutTransaction(message: SentMessage): SentMessage {
  const { sysFlag } = message;
  if ((sysFlag & SysFlag.TRANSACTION_PREPARED) === 0) return message;
  return { ...message, sysFlag: sysFlag & ~SysFlag.TRANSACTION_MASK };
}
