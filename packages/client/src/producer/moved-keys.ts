import {
  decodeProperties,
  JobProperty,
  MessageProperty,
  placeOfKey,
  SysFlag,
  type KeyLayout,
  type MessageQueue,
} from '@ledgermq/protocol';
import { queueKey } from '../network/message-queue.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import type { OutgoingMessage } from './outgoing-message.ts';

interface Send {
  readonly message: OutgoingMessage;
  readonly queueFixed: boolean;
}

/** Whether the queue of a frame follows from the sharding keys or deduplication keys of its messages, which share their flags. */
export function arePlacedByKey([first]: readonly Send[]): boolean {
  return first?.queueFixed === true && (first.message.sysFlag & SysFlag.QUEUE_BY_CALLER) === 0;
}

/** The key that decides where an encoded message goes. */
export function keyIn({ properties }: OutgoingMessage): string {
  const pairs = decodeProperties(properties);
  return pairs.get(MessageProperty.SHARDING_KEY) ?? pairs.get(JobProperty.DEDUPLICATION_KEY) ?? '';
}

/** The layout of a route in which no key belongs to this queue any more; otherwise null. */
export function layoutWithout(route: TopicRoute | null, queue: MessageQueue): KeyLayout | null {
  const queues = route?.keyQueues ?? [];
  if (
    queues.length === 0 ||
    queues.some((one) => one.brokerName === queue.brokerName && one.queueId === queue.queueId)
  )
    return null;
  const byBroker = Map.groupBy(queues, ({ brokerName }) => brokerName);
  return Array.from(byBroker, ([brokerName, { length }]) => ({ brokerName, writeQueues: length }));
}

/** The queue that the key of a send has in a layout. */
export function queueIn(layout: KeyLayout, { message }: Send): MessageQueue {
  return { topic: message.topic, ...placeOfKey(layout, keyIn(message)) };
}

/** Whether the route says that the broker group of the queue is down. */
export function isDown({ keyQueues, publishQueues }: TopicRoute, { brokerName }: MessageQueue): boolean {
  const isOfGroup = (queue: MessageQueue): boolean => queue.brokerName === brokerName;
  return keyQueues.some(isOfGroup) && !publishQueues.some(isOfGroup);
}

/** Divides the sends of a frame among their new queues. Those of one key stay together and in order. */
export function framesFor<S extends Send>(
  sends: readonly S[],
  queueOf: (send: S) => MessageQueue,
): { queue: MessageQueue; sends: S[] }[] {
  const frames = new Map<string, { queue: MessageQueue; sends: S[] }>();
  for (const send of sends) {
    const queue = queueOf(send);
    const frame = frames.get(queueKey(queue)) ?? { queue, sends: [] };
    frame.sends.push(send);
    frames.set(queueKey(queue), frame);
  }
  return [...frames.values()];
}
