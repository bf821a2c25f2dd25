import {
  decodeFindProgress,
  encodeFindMessagesHeader,
  FIND_COUNT_MAX,
  JobProperty,
  readRecords,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import { queueKey } from '../../network/message-queue.ts';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { readInOrder, type QueueRange } from '../messages/queue-reader.ts';
import { storedMessage, type StoredMessage } from '../messages/stored-message.ts';

/** A key, and the store times between which its messages are wanted. */
export interface KeyInTime {
  readonly key: string;
  readonly from: 'start' | number;
  readonly to: 'end' | number;
}

/** The index yields the newest first, so its hits are held until all are known. A key with more is found by reading the ranges. */
const FOUND_BYTES_MAX = 32 * 1024 * 1024;
/** The memory of a message besides its record. */
const MESSAGE_BYTES = 1_024;

/** The messages with a key in these ranges of one topic, in the order in which they were stored. */
export async function* withKey(
  cluster: Cluster,
  ranges: readonly QueueRange[],
  wanted: KeyInTime,
): AsyncGenerator<StoredMessage> {
  const { key } = wanted;
  const where = ({ keys, shardingKey, properties }: StoredMessage): boolean =>
    shardingKey === key || keys.includes(key) || properties.get(JobProperty.DEDUPLICATION_KEY) === key;
  yield* (await indexed(cluster, ranges, wanted))?.filter(where) ?? readInOrder(cluster, ranges, { where });
}

/** Null if an index is incomplete or missing, or has too many. */
async function indexed(
  cluster: Cluster,
  ranges: readonly QueueRange[],
  { key, from, to }: KeyInTime,
): Promise<StoredMessage[] | null> {
  const byQueue = new Map(ranges.map((range) => [queueKey(range.queue), range]));
  const found: { readonly message: StoredMessage; readonly time: number }[] = [];
  let bytes = 0;
  for (const [brokerName, [first]] of Map.groupBy(ranges, ({ queue }) => queue.brokerName)) {
    const query = {
      ...{ key, isInput: false, topic: first?.queue.topic ?? '', withoutEnded: false, waitingOnly: false },
      ...{ begin: from === 'start' ? null : from, end: to === 'end' ? null : to - 1, count: FIND_COUNT_MAX },
    };
    // By log address, because a relocated message is in the index with each of its copies.
    const own = new Map<number, StoredMessage>();
    let before: number | null = null;
    do {
      const header = encodeFindMessagesHeader({ ...query, before });
      const options = { retryMs: ELECTION_MS };
      const answer = await cluster.askBroker(brokerName, RequestCode.LEDGERMQ_FIND_MESSAGES, header, options);
      if (answer.code !== ResponseCode.SUCCESS) return null;
      const { next, gap } = decodeFindProgress(answer.extFields);
      const count = own.size;
      for (const record of readRecords(answer.body)) {
        const range = byQueue.get(queueKey({ topic: record.topic, brokerName, queueId: record.queueId }));
        if (range !== undefined && range.from <= record.queueOffset && record.queueOffset < range.to)
          own.set(record.physicalOffset, storedMessage(record, brokerName));
      }
      if (own.size > count) bytes += answer.body.length + (own.size - count) * MESSAGE_BYTES;
      if (gap !== null || bytes > FOUND_BYTES_MAX) return null;
      before = next;
    } while (before !== null);
    // Within a broker group the log has the order, also if a clock went back.
    let time = 0;
    for (const [, message] of [...own].sort(([a], [b]) => a - b))
      found.push({ message, time: (time = Math.max(time, message.storeTimestamp)) });
  }
  return found.sort((a, b) => a.time - b.time).map(({ message }) => message);
}
