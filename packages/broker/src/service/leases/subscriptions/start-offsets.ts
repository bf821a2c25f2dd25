import { retryTopicOf } from '@ledgermq/protocol';
import type { ConsumerOffset } from '../../../machine/command.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { LeaseParts } from '../lease-parts.ts';
import type { WatchRequest } from '../lease-requests.ts';

/**
 * The offsets at which the group starts in those queues of the topic in which it has none. They are stored together, before any
 * message is handed out, so that a queue that is added later is known to start at its beginning.
 */
export function startOffsets(
  { replica }: ServiceContext,
  parts: Pick<LeaseParts, 'offsets'>,
  { group, topic, start }: Pick<WatchRequest, 'group' | 'topic' | 'start'>,
): ConsumerOffset[] {
  const { offsets, queues, topics } = replica;
  const queueCount = topics.get(topic)?.readQueueNums ?? 0;
  const known = offsets.queueCount(group, topic);
  const starts: ConsumerOffset[] = [];
  // Every message of a retry topic is meant for the group.
  if (known >= queueCount || topic === retryTopicOf(group)) return starts;
  for (let queueId = 0; queueId < queueCount; queueId += 1) {
    if (offsets.get(group, topic, queueId) !== undefined) continue;
    const { minOffset = 0, maxOffset = 0 } = queues.bounds(topic, queueId) ?? {};
    const chosen = (): number => {
      if (typeof start === 'number') return queues.findOffsetByTime(topic, queueId, start, 'LOWER');
      return start === 'first' ? minOffset : maxOffset;
    };
    const usual = known > 0 || start === 'auto' ? parts.offsets.find(group, topic, queueId, true) : null;
    starts.push({ group, topic, queueId, offset: usual ?? chosen() });
  }
  return starts;
}
