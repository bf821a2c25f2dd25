import { declareHeader, TEXT } from '../../value/declared-header.ts';
import { newExtFields, putOptional, readOptionalText, readText, type ExtFields } from '../../value/field.ts';
import { parseFastjson } from '../../json/java-json.ts';
import type { JsonValue } from '../../json/java-json.ts';
import { joinJsonParts, writeJavaJson } from '../../json/java-json-writer.ts';
import { asJsonObject, jsonInteger, jsonObjectEntries } from '../../json/json-field.ts';
import { messageQueueFromJson, messageQueueToJson } from '../../message/message-queue.ts';
import type { MessageQueue } from '../../message/message-queue.ts';

/** GET_TOPIC_STATS_INFO (202): first and next offsets of the queues of a topic. */
export interface TopicStatsHeader {
  readonly topic: string;
}

const TOPIC_STATS_HEADER = declareHeader<TopicStatsHeader>({ topic: TEXT });
export const decodeTopicStatsHeader: (ext: ExtFields) => TopicStatsHeader = TOPIC_STATS_HEADER.decode;
export const encodeTopicStatsHeader: (header: TopicStatsHeader) => Record<string, string> =
  TOPIC_STATS_HEADER.encode;

export interface TopicQueueStats {
  readonly queue: MessageQueue;
  readonly minOffset: number;
  readonly maxOffset: number;
  /** Store time of the last message in ms; 0 if there is none. */
  readonly lastUpdateTimestamp: number;
}

/** The response body of 202. */
export interface TopicStats {
  readonly topicPutTps: number;
  readonly queues: readonly TopicQueueStats[];
}

export function encodeTopicStats({ queues, topicPutTps }: TopicStats): Buffer {
  return joinTopicStats(partsOf(queues.map(topicQueueStatsText)), topicPutTps);
}

/** One queue as text, so that a long body can be created in several steps. */
export function topicQueueStatsText({
  queue,
  lastUpdateTimestamp,
  maxOffset,
  minOffset,
}: TopicQueueStats): string {
  return `${writeJavaJson(messageQueueToJson(queue))}:${JSON.stringify({ lastUpdateTimestamp, maxOffset, minOffset })}`;
}

/** @param parts comma-separated queues. */
export function joinTopicStats(parts: readonly Buffer[], topicPutTps: number): Buffer {
  return joinJsonParts('{"offsetTable":{', parts, `},"topicPutTps":${topicPutTps}}`);
}

function partsOf(queues: readonly string[]): Buffer[] {
  return queues.length === 0 ? [] : [Buffer.from(queues.join(','))];
}

export function decodeTopicStats(body: Buffer): TopicStats {
  const object = asJsonObject(parseFastjson(body), 'TopicStatsTable');
  const queues = jsonObjectEntries(object, 'offsetTable').map(([key, value]) => {
    const stats = asJsonObject(value, 'TopicOffset');
    return {
      queue: messageQueueFromJson(key),
      minOffset: jsonInteger(stats, 'minOffset', 0),
      maxOffset: jsonInteger(stats, 'maxOffset', 0),
      lastUpdateTimestamp: jsonInteger(stats, 'lastUpdateTimestamp', 0),
    };
  });
  return { queues, topicPutTps: rate(object['topicPutTps']) };
}

/** GET_CONSUME_STATS (208): how far a group has consumed its topics. */
export interface ConsumeStatsHeader {
  readonly consumerGroup: string;
  /** Restricts the result to these topics; empty for all topics of the group. */
  readonly topics: readonly string[];
}

const TOPIC_SEPARATOR = ';';

/** `topic` selects a single topic; `topicList`, since 5.3, selects several and has priority. */
export function decodeConsumeStatsHeader(ext: ExtFields): ConsumeStatsHeader {
  const listed = (readOptionalText(ext, 'topicList') ?? '').split(TOPIC_SEPARATOR);
  const topics = [...new Set(listed.map((topic) => topic.trim()).filter((topic) => topic !== ''))];
  const single = (readOptionalText(ext, 'topic') ?? '').trim();
  if (topics.length === 0 && single !== '') topics.push(single);
  return { consumerGroup: readText(ext, 'consumerGroup'), topics };
}

export function encodeConsumeStatsHeader({
  consumerGroup,
  topics,
}: ConsumeStatsHeader): Record<string, string> {
  const ext = newExtFields();
  ext['consumerGroup'] = consumerGroup;
  const [first] = topics;
  if (topics.length === 1) putOptional(ext, 'topic', first ?? null);
  else if (topics.length > 1) ext['topicList'] = topics.join(TOPIC_SEPARATOR);
  return ext;
}

export interface ConsumedQueueStats {
  readonly queue: MessageQueue;
  /** Next offset of the queue. */
  readonly brokerOffset: number;
  /** Next offset to consume; 0 if the group never committed one. */
  readonly consumerOffset: number;
  /** Next offset to pull. With leases, `consumerOffset` plus the number of messages that were handed out and not acknowledged. */
  readonly pullOffset: number;
  /** LedgerMQ only: messages after `consumerOffset` that are done, because leases end in any order. Absent without leases. */
  readonly acknowledgedAhead?: number | undefined;
  /** LedgerMQ only: messages after `consumerOffset` that are kept for a filter without members. Absent if there are none. */
  readonly setAside?: number | undefined;
  /** Store time of the message before `consumerOffset` in ms; 0 if there is none. */
  readonly lastTimestamp: number;
}

/** The response body of 208. */
export interface ConsumeStats {
  readonly consumeTps: number;
  readonly queues: readonly ConsumedQueueStats[];
}

export function encodeConsumeStats({ queues, consumeTps }: ConsumeStats): Buffer {
  return joinConsumeStats(partsOf(queues.map(consumedQueueStatsText)), consumeTps);
}

/** As `topicQueueStatsText`. */
export function consumedQueueStatsText(stats: ConsumedQueueStats): string {
  const { queue, brokerOffset, consumerOffset, lastTimestamp, pullOffset, acknowledgedAhead } = stats;
  const figures = JSON.stringify({
    brokerOffset,
    consumerOffset,
    lastTimestamp,
    pullOffset,
    acknowledgedAhead,
    setAside: stats.setAside,
  });
  return `${writeJavaJson(messageQueueToJson(queue))}:${figures}`;
}

/** As `joinTopicStats`. */
export function joinConsumeStats(parts: readonly Buffer[], consumeTps: number): Buffer {
  return joinJsonParts(`{"consumeTps":${consumeTps},"offsetTable":{`, parts, '}}');
}

export function decodeConsumeStats(body: Buffer): ConsumeStats {
  const object = asJsonObject(parseFastjson(body), 'ConsumeStats');
  const queues = jsonObjectEntries(object, 'offsetTable').map(([key, value]) => {
    const stats = asJsonObject(value, 'OffsetWrapper');
    return {
      queue: messageQueueFromJson(key),
      ...('acknowledgedAhead' in stats && { acknowledgedAhead: jsonInteger(stats, 'acknowledgedAhead', 0) }),
      ...('setAside' in stats && { setAside: jsonInteger(stats, 'setAside', 0) }),
      brokerOffset: jsonInteger(stats, 'brokerOffset', 0),
      consumerOffset: jsonInteger(stats, 'consumerOffset', 0),
      pullOffset: jsonInteger(stats, 'pullOffset', 0),
      lastTimestamp: jsonInteger(stats, 'lastTimestamp', 0),
    };
  });
  return { queues, consumeTps: rate(object['consumeTps']) };
}

function rate(value: JsonValue | undefined): number {
  return typeof value === 'number' ? value : 0;
}
