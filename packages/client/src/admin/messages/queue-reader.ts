import {
  decodeOffsetHeader,
  decodePullResponseHeader,
  encodePullHeader,
  encodeSearchOffsetHeader,
  ExpressionType,
  PullSysFlag,
  readRecords,
  RequestCode,
  ResponseCode,
  TOOLS_GROUP,
  type MessageQueue,
  type MessageRecord,
  type TopicQueueStats,
} from '@ledgermq/protocol';
import { throughOutage } from '../../network/retry-policy.ts';
import { ELECTION_MS, type Cluster, type RequestOptions } from '../cluster.ts';
import { refusalBy } from '../errors.ts';
import { storedMessage, type StoredMessage } from './stored-message.ts';

/** Which messages of a topic to read. */
export interface MessageFilter {
  readonly type: 'TAG' | 'SQL92';
  readonly expression: string;
}

const ALL_MESSAGES: MessageFilter = { type: ExpressionType.tag, expression: '*' };

/** The oldest message, the next one, the first one stored at or after a time in ms since 1970, or the one nearest to an offset. */
export type QueuePosition = 'start' | 'end' | number | { readonly offset: number };

/** A part of a queue. */
export interface QueueRange {
  readonly queue: MessageQueue;
  readonly from: number;
  /** The offset after the last one. */
  readonly to: number;
  /** The store time of the last message of the whole queue, if it is known. */
  readonly lastStoredAt?: number;
}

export interface ReadOptions {
  /** Default: all messages. */
  readonly filter?: MessageFilter | undefined;
  /** Selects among the messages that the broker has returned. Default: all. */
  readonly where?: (message: StoredMessage) => boolean;
  /** Memory for the messages of one response; at least one message is returned. */
  readonly bytesMax?: number;
  readonly signal?: AbortSignal;
}

const MESSAGES_PER_PULL = 64;
const BYTES_PER_PULL = 262_144;
const BUSY_MS_MAX = 10_000;
const TIMEOUT_MS = 10_000;
export const QUEUES_AT_ONCE = 32;

export interface PullOptions extends ReadOptions, Pick<RequestOptions, 'retryMs' | 'masterOnly'> {
  readonly countMax?: number;
  /** How long the broker waits for a message, ms. Default 0. */
  readonly holdMs?: number;
}

/** The response to one pull. */
export interface Pulled {
  readonly records: readonly MessageRecord[];
  readonly nextOffset: number;
  /** The queue has no message at the offset yet. */
  readonly atEnd: boolean;
}

const PULL_RESULTS: ReadonlySet<number> = new Set([
  ResponseCode.SUCCESS,
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
  ResponseCode.PULL_OFFSET_MOVED,
]);

/** The offset of the first message that was stored at or after `timestamp`; the next offset if there is none. */
export async function offsetAt(cluster: Cluster, queue: MessageQueue, timestamp: number): Promise<number> {
  const header = encodeSearchOffsetHeader({ ...queue, timestamp, boundaryType: 'LOWER' });
  const { extFields } = await cluster.call(queue.brokerName, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, header);
  return decodeOffsetHeader(extFields).offset;
}

/** The offset of a position, within the given bounds of the queue. */
export async function offsetIn(
  cluster: Cluster,
  stats: TopicQueueStats,
  position: QueuePosition,
): Promise<number> {
  const { queue, minOffset, maxOffset } = stats;
  if (position === 'start') return minOffset;
  if (position === 'end' || minOffset === maxOffset) return maxOffset;
  const offset = typeof position === 'number' ? await offsetAt(cluster, queue, position) : position.offset;
  return Math.min(maxOffset, Math.max(minOffset, offset));
}

/** Sends one pull without a consumer group. Rejects if the broker refuses it or does not respond. */
export async function pull(
  cluster: Cluster,
  { topic, brokerName, queueId }: MessageQueue,
  offset: number,
  options: PullOptions,
): Promise<Pulled> {
  const { filter = ALL_MESSAGES, holdMs = 0, retryMs = 0, masterOnly = false, signal } = options;
  const header = encodePullHeader({
    consumerGroup: TOOLS_GROUP,
    topic,
    queueId,
    queueOffset: offset,
    maxMsgNums: options.countMax ?? MESSAGES_PER_PULL,
    sysFlag: PullSysFlag.subscription | (holdMs > 0 ? PullSysFlag.suspend : 0),
    commitOffset: 0,
    suspendTimeoutMillis: holdMs,
    subscription: filter.expression,
    subVersion: 0,
    expressionType: filter.type,
    maxMsgBytes: options.bytesMax ?? BYTES_PER_PULL,
    brokerName,
  });
  const answer = await cluster.askBroker(brokerName, RequestCode.PULL_MESSAGE, header, {
    timeoutMs: TIMEOUT_MS + holdMs,
    // A broker reads only a few large messages from its disk at once.
    retry: throughOutage(retryMs, Math.min(retryMs, BUSY_MS_MAX)),
    masterOnly,
    signal,
  });
  if (!PULL_RESULTS.has(answer.code)) throw refusalBy(brokerName, answer);
  return {
    records: answer.code === ResponseCode.SUCCESS ? readRecords(answer.body) : [],
    nextOffset: decodePullResponseHeader(answer.extFields).nextBeginOffset,
    atEnd: answer.code === ResponseCode.PULL_NOT_FOUND,
  };
}

/** Reads messages in the order of the queue. Memory is limited to one response. */
export async function* readQueue(
  cluster: Cluster,
  { queue, from, to }: QueueRange,
  options: ReadOptions = {},
): AsyncGenerator<StoredMessage> {
  for (let offset = from; offset < to;) {
    const countMax = Math.min(MESSAGES_PER_PULL, to - offset);
    const pulled = await pull(cluster, queue, offset, { ...options, countMax, retryMs: ELECTION_MS });
    for (const record of pulled.records) {
      if (record.queueOffset >= to) return;
      const message = storedMessage(record, queue.brokerName);
      if (options.where?.(message) ?? true) yield message;
    }
    if (pulled.atEnd) return;
    offset = pulled.nextOffset;
  }
}

/** Memory for the responses of all queues that are read together, and again for messages that exceed the share of their queue. */
const MERGED_BYTES = 4 * 1024 * 1024;
const BYTES_PER_QUEUE_MIN = 4_096;

/** The size of a response while this many queues are read together. */
export function bytesPerQueue(queues: number): number {
  const share = Math.floor(MERGED_BYTES / Math.max(1, queues));
  return Math.max(BYTES_PER_QUEUE_MIN, Math.min(BYTES_PER_PULL, share));
}

/** A broker closes a connection with too many unread bytes, so more queues are asked at once only while their messages are small. */
export function queuesAtOnce(
  before: number,
  largestBytes: number,
  bytesMax: number = BYTES_PER_QUEUE_MIN,
): number {
  return Math.min(4 * before, Math.ceil(MERGED_BYTES / Math.max(bytesMax, largestBytes)));
}

/** The next message of a queue. */
interface Head {
  readonly storeTimestamp: number;
  /** From this message on. */
  readonly rest: QueueRange;
  /** Null if there was no room for it. It is then read again when its turn comes. */
  readonly held: {
    readonly message: StoredMessage;
    readonly reader: AsyncGenerator<StoredMessage>;
    readonly excessBytes: number;
  } | null;
}

/** Reads several queues in the order in which their messages were stored. */
export async function* readInOrder(
  cluster: Cluster,
  ranges: readonly QueueRange[],
  options: ReadOptions = {},
): AsyncGenerator<StoredMessage> {
  const bytesMax = bytesPerQueue(ranges.length);
  let room = MERGED_BYTES;
  let largestBytes = 0;
  const headOf = async (
    range: QueueRange,
    isDue: boolean,
    reader = readQueue(cluster, range, { ...options, bytesMax }),
  ): Promise<Head | null> => {
    const next = await reader.next();
    if (next.done === true) return null;
    const { storeTimestamp, queueOffset, record } = next.value;
    const excessBytes = Math.max(0, record.body.length + record.properties.length - bytesMax);
    largestBytes = Math.max(largestBytes, record.body.length);
    const isHeld = isDue || excessBytes <= room;
    if (isHeld) room -= excessBytes;
    const held = isHeld ? { message: next.value, reader, excessBytes } : null;
    return { storeTimestamp, rest: { ...range, from: queueOffset }, held };
  };
  const heads: (Head | null)[] = [];
  for (let count = 2; heads.length < ranges.length;) {
    const next = ranges.slice(heads.length, heads.length + count);
    largestBytes = 0;
    heads.push(...(await Promise.all(next.map((range) => headOf(range, false)))));
    count = queuesAtOnce(count, largestBytes, bytesMax);
  }
  for (;;) {
    let at = -1;
    heads.forEach((head, i) => {
      if (head !== null && head.storeTimestamp < (heads[at]?.storeTimestamp ?? Infinity)) at = i;
    });
    const first = heads[at];
    if (!first) return;
    if (first.held !== null) {
      yield first.held.message;
      room += first.held.excessBytes;
    }
    heads[at] = await headOf(first.rest, first.held === null, first.held?.reader);
  }
}
