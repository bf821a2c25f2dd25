import { findProperty, MessageProperty, type MessageRecord, type TopicConfig } from '@ledgermq/protocol';
import { hasPriorities } from '@ledgermq/protocol/internal';
import { stillExists } from '../../machine/incarnation.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { GroupPort } from '../../replica/group-port.ts';

type WaitingMessage = Pick<MessageRecord, 'properties' | 'physicalOffset' | 'topic'>;

const REAL_TOPIC: Buffer = Buffer.from(MessageProperty.REAL_TOPIC);
const REAL_QUEUE_ID: Buffer = Buffer.from(MessageProperty.REAL_QUEUE_ID);

/**
 * Whether the topic was deleted while the message waited, even if another one has its name now. If so, this is logged,
 * and the caller must drop the message. The state machine stores no copy of such a message, so the address of any copy
 * tells to which incarnation it belongs.
 */
export function dropsMessage({ replica, logger }: ServiceContext, message: WaitingMessage): boolean {
  const { physicalOffset } = message;
  const topic = valueOf(message, REAL_TOPIC);
  if (stillExists(replica.topics, topic, physicalOffset)) return false;
  logger.warn('waiting message dropped, its topic was deleted', {
    topic,
    waitedIn: message.topic,
    physicalOffset,
  });
  return true;
}

/** Where a delayed message, a retry or a half message goes when its wait ends; null while its topic has no queues. */
export function destinationOf(
  { topics }: GroupPort,
  message: WaitingMessage,
): Pick<MessageRecord, 'topic' | 'queueId'> | null {
  const topic = valueOf(message, REAL_TOPIC);
  const config = topics.get(topic);
  const wanted = Math.max(0, Number.parseInt(valueOf(message, REAL_QUEUE_ID), 10) || 0);
  const queueId = config === undefined ? null : queueFor(wanted, config);
  return queueId === null ? null : { topic, queueId };
}

/**
 * The topic may have fewer queues than when the message was sent. Consumers read only those below `readQueueNums`. The highest level
 * takes the place of a removed one.
 */
function queueFor(wanted: number, { readQueueNums, writeQueueNums, attributes }: TopicConfig): number | null {
  if (wanted < readQueueNums) return wanted;
  const counts = [readQueueNums, writeQueueNums].filter((count) => count > 0);
  if (counts.length === 0) return null;
  const count = Math.min(...counts);
  return hasPriorities(attributes) ? count - 1 : wanted % count;
}

function valueOf({ properties }: WaitingMessage, name: Buffer): string {
  const found = findProperty(properties, 0, properties.length, name);
  return found === null ? '' : properties.toString('utf8', found.at, found.at + found.bytes);
}
