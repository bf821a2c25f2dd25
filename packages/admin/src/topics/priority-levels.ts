import { mapConcurrently, MQError, type Administration } from '@ledgermq/client/internal';
import { isRetryTopic, type MessageQueue } from '@ledgermq/protocol';
import { hasPriorities } from '@ledgermq/protocol/internal';

const TOPICS_AT_ONCE = 16;

/** Adds the priority level that each queue stands for: null if its topic has no priorities, or cannot be read. */
export async function withPriorities<Queue extends MessageQueue>(
  { topics }: Administration,
  queues: readonly Queue[],
): Promise<(Queue & { readonly priority: number | null })[]> {
  const holders = new Map(queues.map(({ topic, brokerName }) => [topic, brokerName]));
  const found = await mapConcurrently([...holders], TOPICS_AT_ONCE, async ([topic, brokerName]) => {
    if (isRetryTopic(topic)) return [];
    const places = await topics.find(topic, [brokerName]).catch((error: unknown) => {
      if (error instanceof MQError) return [];
      throw error;
    });
    return places.some(({ config }) => hasPriorities(config.attributes)) ? [topic] : [];
  });
  const prioritized = new Set(found.flat());
  return queues.map((queue) => ({ ...queue, priority: prioritized.has(queue.topic) ? queue.queueId : null }));
}
