import { Turns, type TurnClock } from '@ledgermq/platform';
import { deduplicationWindowMs, type TopicConfig, type TopicDetails } from '@ledgermq/protocol';
import type { GroupPort } from '../../replica/group-port.ts';
import { keyCapacity } from '../common/key-capacity.ts';
import { deletedLettersIn } from './deleted-letters.ts';

/** Queues that are visited in one event-loop iteration. Their positions may have to be read from files. */
const QUEUES_PER_TURN = 8;
/** Of a longer queue, this many messages at its start and as many at its end stand for all. */
const SAMPLE = 16;

/** The messages in the queues of a topic that readers can get. */
export function storedMessages(replica: Pick<GroupPort, 'queues' | 'tables'>, topic: string): number {
  let count = 0 - deletedLettersIn(replica, topic);
  for (const { queueId } of replica.tables.topics.topic(topic)?.queues.all() ?? []) {
    const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
    count += maxOffset - minOffset;
  }
  return count;
}

/** No table counts the bytes of a topic, because every send and every expiry would have to update it. They are estimated here. */
export function* topicDetails(
  replica: Pick<GroupPort, 'queues' | 'tables' | 'timers'>,
  { topicName: topic, readQueueNums, writeQueueNums, attributes }: TopicConfig,
  clock: TurnClock,
): Generator<void, TopicDetails> {
  const { queues } = replica;
  const turns = new Turns(clock);
  let bytes = 0;
  let estimated = false;
  let oldestAt: number | null = null;
  for (let queueId = 0; queueId < Math.max(readQueueNums, writeQueueNums); queueId += 1) {
    if (queueId > 0 && (queueId % QUEUES_PER_TURN === 0 || turns.isOver)) yield* turns.pause();
    const { minOffset = 0, maxOffset = 0 } = queues.bounds(topic, queueId) ?? {};
    const count = maxOffset - minOffset;
    if (count === 0) continue;
    const sample =
      count <= 2 * SAMPLE
        ? queues.entries(topic, queueId, minOffset, count)
        : [minOffset, maxOffset - SAMPLE].flatMap((from) => queues.entries(topic, queueId, from, SAMPLE));
    bytes += (count * sample.reduce((sum, entry) => sum + entry.bytes, 0)) / Math.max(1, sample.length);
    estimated ||= sample.length < count;
    const storedAt = queues.storeTimestampAt(topic, queueId, minOffset);
    if (storedAt !== null) oldestAt = Math.min(oldestAt ?? Infinity, Math.floor(storedAt));
  }
  const details = {
    bytes: Math.round(bytes),
    estimated,
    oldestAt,
    type: attributes['message.type'] ?? 'UNSPECIFIED',
  };
  const windowMs = deduplicationWindowMs(attributes);
  if (windowMs === null) return details;
  const short = keyCapacity(replica).shortWindows.find((one) => one.topic === topic);
  return { ...details, keptWindowMs: short?.keptMs ?? windowMs };
}
