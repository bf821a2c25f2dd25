import type { Administration } from '@ledgermq/client/internal';
import { decodeGroupQueues, encodeConsumeStatsHeader, RequestCode } from '@ledgermq/protocol';

/**
 * The number of messages that a consumer group has not consumed, for each topic with some. That includes the topics to which its members
 * subscribe but in which it has no offsets yet, because they were just created. While the group has members, it leaves out the
 * topics whose workers have stopped.
 *
 * @throws NotFoundError if the group does not exist.
 */
export async function lagByTopic(
  { cluster, groups, offsets }: Administration,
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
  if (
    subscriptions.length === 0 ||
    [...lags.keys()].every((topic) => subscriptions.some((one) => one.topic === topic))
  )
    return lags;
  const header = encodeConsumeStatsHeader({ consumerGroup: group, topics: [] });
  const request = { code: RequestCode.LEDGERMQ_GET_GROUP_QUEUES, header };
  const held = await cluster.query(undefined, request, (body) => [...decodeGroupQueues(body).queues]);
  for (const topic of lags.keys())
    if (held.every((queue) => queue.topic !== topic || queue.unattended === true)) lags.delete(topic);
  return lags;
}
