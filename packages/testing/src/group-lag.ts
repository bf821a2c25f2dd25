import type { Administration } from '@ledgermq/client/internal';

/**
 * The number of messages that a consumer group has not consumed, for each topic with some. That includes the topics to which its members
 * subscribe but in which it has no offsets yet, because they were just created.
 *
 * @throws NotFoundError if the group does not exist.
 */
export async function lagByTopic(
  { groups, offsets }: Administration,
  group: string,
): Promise<Map<string, number>> {
  await groups.require(group);
  const { subscriptions } = await groups.members(group);
  const queues = await offsets.byQueue(group);
  for (const { topic } of subscriptions) {
    if (!queues.some((queue) => queue.topic === topic)) queues.push(...(await offsets.byQueue(group, topic)));
  }
  const lags = new Map<string, number>();
  for (const { topic, lag } of queues) if (lag > 0) lags.set(topic, (lags.get(topic) ?? 0) + lag);
  return lags;
}
