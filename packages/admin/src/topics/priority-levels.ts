import { brokersOf, mapConcurrently, MQError, type Administration } from '@ledgermq/client/internal';
import { hasPriorities, isRetryTopic, levelOfQueue, type MessageQueue } from '@ledgermq/protocol';

const TOPICS_AT_ONCE = 16;

/** Adds the priority level that each queue stands for: null if its topic has no priorities, or cannot be read. */
export async function withPriorities<Queue extends MessageQueue>(
  { topics }: Administration,
  queues: readonly Queue[],
): Promise<(Queue & { readonly priority: number | null })[]> {
  const found = await mapConcurrently(
    [...Map.groupBy(queues, ({ topic }) => topic)],
    TOPICS_AT_ONCE,
    async ([topic, own]) => {
      if (isRetryTopic(topic)) return [];
      const places = await topics.find(topic, brokersOf(own)).catch((error: unknown) => {
        if (error instanceof MQError) return [];
        throw error;
      });
      return places.filter(({ config }) => hasPriorities(config.attributes));
    },
  );
  const configs = new Map(
    found.flat().map(({ brokerName, config }) => [`${config.topicName} ${brokerName}`, config]),
  );
  return queues.map((queue) => {
    const config = configs.get(`${queue.topic} ${queue.brokerName}`);
    return { ...queue, priority: config === undefined ? null : levelOfQueue(config, queue.queueId) };
  });
}
