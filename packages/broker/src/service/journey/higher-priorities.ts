import {
  hasPriorities,
  lastLowestQueue,
  MessageProperty,
  priorityFactorOf,
  type HigherPriorities,
} from '@ledgermq/protocol';
import type { GroupPort } from '../../replica/group-port.ts';
import type { FoundCopy } from './find-copies.ts';

/** What a group that takes leases gets before a copy. Null if nothing. The retry topic comes after all levels. */
export function higherPriorities(
  replica: GroupPort,
  group: string,
  { place, message, properties }: FoundCopy,
): HigherPriorities | null {
  const isRetry = place === 'retry';
  const topic = isRetry ? (properties.get(MessageProperty.RETRY_TOPIC) ?? '') : message.topic;
  const config = replica.topics.get(topic);
  const factor = priorityFactorOf(replica.groups.get(group)?.attributes ?? {});
  if (config === undefined || !hasPriorities(config.attributes) || factor === 0) return null;
  let count = 0;
  const first = isRetry ? 0 : Math.max(message.queueId, lastLowestQueue(config)) + 1;
  for (let queueId = first; queueId < config.readQueueNums; queueId += 1) {
    const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
    const next =
      replica.tables.leases.of(group, topic, queueId)?.next ?? replica.offsets.get(group, topic, queueId);
    count += Math.max(0, maxOffset - Math.max(minOffset, next ?? 0));
  }
  return count === 0 ? null : { count, factor };
}
