import { OFFSET_ELSEWHERE, type MessageQueue, type ScannedSendResponse } from '@ledgermq/protocol';
import type { OutgoingMessage } from './outgoing-message.ts';
import type { PendingSend } from './pending-send.ts';
import type { SendAnswer } from './send-answer.ts';

/** Whether the response to this message has only the fields that `resolveOne` needs. */
export function hasPlainResult(message: OutgoingMessage): boolean {
  return !message.delayed && !hasDeduplicationKey(message);
}

/** The usual case: a single message. */
export function resolveOne(
  send: PendingSend,
  stored: ScannedSendResponse,
  queue: MessageQueue,
  attempts: number,
): void {
  send.resolve({
    sendStatus: 'SEND_OK',
    msgId: send.message.uniqKey,
    offsetMsgId: stored.msgId,
    messageQueue: withId(queue, stored.queueId),
    queueOffset: stored.queueOffset,
    attempts,
  });
}

/** @param keyIgnored called if the broker has stored a message without looking up its deduplication key */
export function resolveAll(
  sends: readonly PendingSend[],
  answer: SendAnswer & { type: 'stored' },
  queue: MessageQueue,
  attempts: number,
  keyIgnored: (brokerName: string) => void,
): void {
  for (const [i, send] of sends.entries()) {
    const duplicate = hasDeduplicationKey(send.message) ? answer.duplicates?.[i] : undefined;
    if (duplicate === undefined && send.message.deduplicated === true) keyIgnored(queue.brokerName);
    const isElsewhere = answer.queueOffsets[i] === OFFSET_ELSEWHERE;
    send.resolve({
      sendStatus: answer.status,
      msgId: send.message.uniqKey,
      offsetMsgId: isElsewhere ? '' : (answer.offsetMsgIds[i] ?? ''),
      messageQueue: withId(queue, answer.queueIds?.[i] ?? answer.queueId),
      queueOffset: isElsewhere ? -1 : (answer.queueOffsets[i] ?? -1),
      attempts,
      ...(answer.recallHandle === null ? {} : { recallHandle: answer.recallHandle }),
      ...(duplicate !== undefined && { duplicate }),
    });
  }
}

function withId(queue: MessageQueue, queueId: number): MessageQueue {
  return queueId === queue.queueId ? queue : { topic: queue.topic, brokerName: queue.brokerName, queueId };
}

function hasDeduplicationKey({ deduplicated, hasKeyProperty }: OutgoingMessage): boolean {
  return deduplicated === true || hasKeyProperty === true;
}
