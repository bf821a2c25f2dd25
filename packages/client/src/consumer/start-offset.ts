import {
  createRequest,
  decodeOffsetHeader,
  encodeMaxOffsetHeader,
  encodeQueryConsumerOffsetHeader,
  encodeQueueHeader,
  encodeSearchOffsetHeader,
  GROUP_STARTED_AT,
  isRetryTopic,
  RequestCode,
  SEARCH_AGO_MS,
  type MessageQueue,
} from '@ledgermq/protocol';
import { requireSuccess, type BrokerRequests } from '../network/broker-requests.ts';
import type { ConsumerConfig } from './consumer-options.ts';
import { OFFSET_LIMITS } from './offset-store.ts';

/** A time in ms since 1970, or a time before now, from which a consumer must get all messages of a queue. Null for none. */
export type StartTime = number | { readonly agoMs: number } | null;

/**
 * The start offset of a group in a queue without a committed offset, by RocketMQ's rules. Retry queues always start at
 * their beginning, because another member may already have sent a message back. 0 may be below the first available offset; the broker corrects this with the
 * first pull.
 *
 * `since` is the time at which this consumer first tried to consume the queue, if that failed; later messages are not
 * skipped. Neither are those after `groupStart`, so a queue that was added to the topic starts at its beginning.
 */
export async function findStartOffset(
  requests: BrokerRequests,
  queue: MessageQueue,
  { consumeFromWhere, consumeTimestamp }: ConsumerConfig,
  since: StartTime,
  groupStart: () => Promise<number>,
): Promise<number> {
  if (consumeFromWhere === 'CONSUME_FROM_FIRST_OFFSET' || isRetryTopic(queue.topic)) return 0;
  const fromLast = consumeFromWhere === 'CONSUME_FROM_LAST_OFFSET';
  if (since !== null && typeof since === 'object') {
    const recent = await findOffsetAgo(requests, queue, since.agoMs);
    return fromLast ? recent : Math.min(recent, await findOffsetAt(requests, queue, consumeTimestamp));
  }
  const from = Math.min(fromLast ? (since ?? Infinity) : consumeTimestamp, await groupStart());
  return from === Infinity ? findMaxOffset(requests, queue) : findOffsetAt(requests, queue, from);
}

/**
 * The time at which a group began to consume a topic on any broker group, in ms since 1970; `Infinity` if it has not. RocketMQ's
 * brokers do not report it. Rejects if a broker group does not respond.
 *
 * @param queues all queues of the topic
 */
export async function findGroupStart(
  requests: BrokerRequests,
  consumerGroup: string,
  queues: readonly MessageQueue[],
): Promise<number> {
  const oneEach = new Map(queues.map((queue) => [queue.brokerName, queue]));
  const times = [...oneEach.values()].map(async (queue) => {
    const header = encodeQueryConsumerOffsetHeader({ ...queue, consumerGroup, setZeroIfNotFound: false });
    const command = createRequest(RequestCode.QUERY_CONSUMER_OFFSET, header);
    const response = await requests.request(queue.brokerName, command, OFFSET_LIMITS);
    const time = Number(response.extFields[GROUP_STARTED_AT]);
    return time >= 0 ? time : Infinity;
  });
  return Math.min(...(await Promise.all(times)));
}

/** For a group that starts as a new one, although the `silent` broker groups may know that it has consumed the topic before. */
export function warnOfUnknownStart(
  { logger, consumerGroup }: Pick<ConsumerConfig, 'logger' | 'consumerGroup'>,
  topic: string,
  silent: readonly string[],
): void {
  const reason = `no response from ${silent.join(', ')}; if the group has consumed the topic only there, it skips the stored messages of the other broker groups, and \`ledgermq groups reset\` gives them to it`;
  logger.warn({ consumerGroup, topic, reason }, 'cannot tell whether the consumer group is new');
}

/** The first offset that the queue still has. */
export function findMinOffset(requests: BrokerRequests, queue: MessageQueue): Promise<number> {
  return askOffset(requests, queue, RequestCode.GET_MIN_OFFSET, encodeQueueHeader(queue));
}

/** The offset of the next message. */
export function findMaxOffset(requests: BrokerRequests, queue: MessageQueue): Promise<number> {
  const header = encodeMaxOffsetHeader({ ...queue, committed: null });
  return askOffset(requests, queue, RequestCode.GET_MAX_OFFSET, header);
}

/** The offset of the first message that was stored at or after this time, in ms since 1970. */
export function findOffsetAt(
  requests: BrokerRequests,
  queue: MessageQueue,
  timestamp: number,
): Promise<number> {
  const header = encodeSearchOffsetHeader({ ...queue, timestamp, boundaryType: 'LOWER' });
  return askOffset(requests, queue, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, header);
}

/**
 * The offset of the first message that was stored within this time, by the broker's own clock. Brokers of RocketMQ
 * return the first offset of the queue.
 */
export function findOffsetAgo(requests: BrokerRequests, queue: MessageQueue, ms: number): Promise<number> {
  const header = encodeSearchOffsetHeader({ ...queue, timestamp: 0, boundaryType: 'LOWER' });
  const fields = { ...header, [SEARCH_AGO_MS]: String(Math.ceil(ms)) };
  return askOffset(requests, queue, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, fields);
}

async function askOffset(
  requests: BrokerRequests,
  { brokerName }: MessageQueue,
  code: number,
  header: Record<string, string>,
): Promise<number> {
  const response = await requests.request(brokerName, createRequest(code, header), OFFSET_LIMITS);
  return decodeOffsetHeader(requireSuccess(response).extFields).offset;
}
