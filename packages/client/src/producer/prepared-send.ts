// For tools that show what a send will do before they make it, and that may have to repeat it.
import { encodeSendHeaderV1, SystemTopic } from '@ledgermq/protocol';
import { DEFAULT_TOPIC_QUEUE_NUMS } from '../network/route-cache.ts';
import { encodeMessage, type MessageInit } from './outgoing-message.ts';
import type { SendResult } from './pending-send.ts';
import type { SendOptions } from './producer-options.ts';
import { senderOf, type DefaultMQProducer } from './producer.ts';

export interface PreparedSend {
  /** A new id for `sendWithId`. */
  readonly msgId: string;
  /** Of LEDGERMQ_CHECK_SEND. */
  readonly header: Readonly<Record<string, string>>;
}

/** Checks and encodes a message as the producer's `send` does. @throws MQClientException ERR_MQ_BAD_MESSAGE */
export function prepareSend(producer: DefaultMQProducer, message: MessageInit): PreparedSend {
  const sender = senderOf(producer);
  const { config, clock } = sender;
  const msgId = sender.newId();
  const { topic, body, sysFlag, bornTimestamp, flag, properties } = encodeMessage(
    message,
    msgId,
    clock.now(),
    config,
  );
  const header = encodeSendHeaderV1({
    ...{ producerGroup: config.producerGroup, topic, queueId: -1, sysFlag, bornTimestamp, flag, properties },
    ...{ defaultTopic: SystemTopic.AUTO_CREATE_KEY, defaultTopicQueueNums: DEFAULT_TOPIC_QUEUE_NUMS },
    ...{ reconsumeTimes: 0, unitMode: false, maxReconsumeTimes: null, batch: false, brokerName: null },
  });
  return { msgId, header: { ...header, bodyBytes: String(body.length) } };
}

/** A broker group takes a second send with this id for a retry. The selector only leads there: its queue implies no priority. */
export function sendWithId(
  producer: DefaultMQProducer,
  msgId: string,
  message: MessageInit,
  options: SendOptions,
): Promise<SendResult> {
  return senderOf(producer).send(message, options, { sysFlag: 0, properties: {}, msgId });
}
