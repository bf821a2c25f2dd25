import { badOptions, brokersOf, type Administration, type TopicOnBroker } from '@ledgermq/client/internal';
import { countOf, durationArgument } from '@ledgermq/platform/internal';
import { TopicPerm, type TopicConfig } from '@ledgermq/protocol';
import {
  DEDUPLICATION_WINDOW,
  deduplicationWindowValue,
  MESSAGE_TYPE,
  PLACEMENT,
  RESERVE_TIME,
  reserveTimeMs,
} from '@ledgermq/protocol/internal';
import { featuresOf, featureWords, requireValidFeatures, type FeatureSettings } from './topic-features.ts';

/** A setting that is not given keeps its value. The numbers of queues are per broker group. */
export interface TopicSettings extends FeatureSettings {
  readonly queues?: number | undefined;
  readonly readQueues?: number;
  readonly writeQueues?: number;
  readonly perm?: number;
  readonly order?: boolean;
  /** A value of `reserve.time`. */
  readonly retention?: string;
  /** A value of `message.type`. */
  readonly type?: string;
}

export const QUEUES_PER_BROKER = 8;

/** @throws MQClientException for values that are out of range, or that contradict each other. */
export function requireValidSettings(settings: TopicSettings): void {
  requireValidFeatures(settings);
  const { priorityLevels, queues, readQueues, writeQueues, type = 'PRIORITY' } = settings;
  if (priorityLevels === undefined) return;
  if ((queues ?? readQueues ?? writeQueues) !== undefined)
    throw badOptions('give priority levels or queues, not both: each level is a queue');
  if (type !== 'PRIORITY') throw badOptions('a topic with priority levels has the type priority');
}

export function withSettings(config: TopicConfig, settings: TopicSettings): TopicConfig {
  const { priorityLevels, queues = priorityLevels, readQueues, writeQueues, perm, order } = settings;
  return {
    ...config,
    readQueueNums: readQueues ?? queues ?? config.readQueueNums,
    writeQueueNums: writeQueues ?? queues ?? config.writeQueueNums,
    perm: perm ?? config.perm,
    order: order ?? config.order,
    attributes: { ...config.attributes, ...givenAttributes(settings) },
  };
}

function givenAttributes(settings: TopicSettings): Record<string, string> {
  const { retention, priorityLevels, deduplicationWindow: windowMs, colocateWith } = settings;
  const type = priorityLevels === undefined ? settings.type : 'PRIORITY';
  const single = colocateWith === undefined ? settings.oneBrokerGroup : true;
  return {
    ...(retention === undefined ? {} : { [RESERVE_TIME]: retention }),
    ...(type === undefined ? {} : { [MESSAGE_TYPE]: type }),
    ...(windowMs === undefined ? {} : { [DEDUPLICATION_WINDOW]: deduplicationWindowValue(windowMs) }),
    ...(single === undefined ? {} : { [PLACEMENT]: single ? 'single' : 'spread' }),
  };
}

export function changedAttributes(settings: TopicSettings): string[] {
  return Object.keys(givenAttributes(settings));
}

export function placeJson({ brokerName, config }: TopicOnBroker): object {
  const { readQueueNums, writeQueueNums, perm, order, attributes } = config;
  return {
    brokerName,
    readQueueNums,
    writeQueueNums,
    perm: permText(perm),
    order,
    attributes,
    ...featuresOf(config),
  };
}

export function shapeOf(config: TopicConfig): string {
  const { readQueueNums: read, writeQueueNums: write, perm, order, attributes } = config;
  const queues =
    read === write ? countOf(read, 'queue') : `${countOf(read, 'queue')} to read, ${write} to write`;
  const keptMs = reserveTimeMs(attributes);
  const retention = keptMs === null ? '' : `, retention ${durationArgument(keptMs)}`;
  const type = attributes[MESSAGE_TYPE] ?? 'UNSPECIFIED';
  const typed = type === 'UNSPECIFIED' || type === 'PRIORITY' ? '' : `, type ${type.toLowerCase()}`;
  const features = featureWords(featuresOf(config)).map((words) => `, ${words}`);
  return `${queues}, ${permText(perm)}${order ? ', ordered' : ''}${retention}${typed}${features.join('')}`;
}

export function permText(perm: number): string {
  return `${(perm & TopicPerm.read) === 0 ? '-' : 'r'}${(perm & TopicPerm.write) === 0 ? '-' : 'w'}`;
}

/** Reads the topic anew, and lists the broker groups in which it is not as wanted. */
export async function unmetSettings(
  { topics }: Administration,
  topic: string,
  wanted: readonly TopicOnBroker[],
): Promise<string[]> {
  const places = await topics.find(topic, brokersOf(wanted));
  return wanted.flatMap(({ brokerName, config }) => {
    const found = places.find((place) => place.brokerName === brokerName)?.config;
    if (found === undefined) return `${brokerName} lacks ${topic}`;
    return shapeOf(found) === shapeOf(config) ? [] : `${brokerName} has (${shapeOf(found)})`;
  });
}
