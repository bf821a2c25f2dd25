import {
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  JobProperty,
  MessageProperty,
  RETRY_TOPIC_PREFIX,
} from '@ledgermq/protocol';
import type { MessageCounters, MessageType } from '../../metrics/message-counters.ts';
import type { TopicsPort } from '../../replica/group-port.ts';
import { initialOf, valueOf } from '../properties/stored-properties.ts';
import type { SendTarget } from './send-target.ts';

const SHARDING_INITIAL = initialOf(MessageProperty.SHARDING_KEY, 0);
const PRIORITY_INITIAL = initialOf(JobProperty.PRIORITY, 0);

/** As RocketMQ classifies a send. @param initials see `initialsOf` */
export function messageTypeOf(
  target: SendTarget,
  delayed: boolean,
  properties: string,
  initials: number,
): MessageType {
  if (target.half === true) return 'transaction';
  if ((initials & SHARDING_INITIAL) !== 0 && valueOf(properties, MessageProperty.SHARDING_KEY) !== null)
    return 'fifo';
  if (delayed) return 'delay';
  return (initials & PRIORITY_INITIAL) !== 0 && valueOf(properties, JobProperty.PRIORITY) !== null
    ? 'priority'
    : 'normal';
}

/**
 * Counts a message that a consumer has failed to process, under the topic to which its producer had sent it.
 *
 * @param topic where the consumer found it, or to where it has sent it
 * @param storedIn the retry topic or the dead letter topic of the group
 */
export function countFailure(
  counters: MessageCounters,
  topics: TopicsPort,
  { topic, properties }: { readonly topic: string; readonly properties: { toString(): string } },
  storedIn: string,
): void {
  const claimed = isRetryTopic(topic) ? valueOf(properties.toString(), MessageProperty.RETRY_TOPIC) : null;
  // A client can put any text into the property.
  const origin = topics.get(claimed ?? topic)?.topicName ?? topic;
  if (isRetryTopic(storedIn)) counters.retries.add(origin, storedIn.slice(RETRY_TOPIC_PREFIX.length), 1, 0);
  else counters.deadLetters.add(origin, storedIn.slice(DLQ_TOPIC_PREFIX.length), 1, 0);
}
