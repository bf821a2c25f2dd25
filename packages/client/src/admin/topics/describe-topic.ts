import { within } from '@ledgermq/platform';
import { isSystemTopic, reserveTimeMs, type MessageQueue, type TOPIC_OPTIONS } from '@ledgermq/protocol';
import { brokersOf, type Cluster } from '../cluster.ts';
import { optionsOf } from './topic-settings.ts';
import type { Topics } from './topics.ts';

/**
 * A topic and its queues. The optional fields come only from `describeTopic`, and only if a broker group
 * reports them within two seconds. That needs the permission `Get` or `Create` on the topic.
 */
export interface TopicDescription {
  /** The name of the topic. */
  readonly topic: string;
  /** Queues that producers can use. */
  readonly queues: readonly MessageQueue[];
  /** Whether the topic keeps all its queues in one broker group. */
  readonly oneBrokerGroup?: boolean;
  /** The number of priority levels; null if the topic has no priorities. */
  readonly priorityLevels?: number | null;
  /** The age at which messages expire, ms. Absent if the retention of the broker group applies. */
  readonly retention?: number;
  /** For how long the topic is set to remember a deduplication key, ms; null if it accepts no such keys. */
  readonly deduplicationWindow?: number | null;
  /**
   * For how long the topic can remember a deduplication key at the present rate of keys, ms. It is less than
   * `deduplicationWindow` if a broker group lacks room for the keys. Absent without a window, or without the
   * permission `Get`.
   */
  readonly deduplicationWindowKept?: number;
}

/** The queues come from a name server, so a broker group that is down must not hold them up for long. */
const FEATURES_MS = 2_000;

/** Null if the topic does not exist. */
export async function describeTopic(
  cluster: Cluster,
  topics: Topics,
  topic: string,
): Promise<TopicDescription | null> {
  const route = await cluster.routes.refresh(topic);
  if (route === null) return null;
  const { publishQueues: queues, subscribeQueues } = route;
  if (isSystemTopic(topic)) return { topic, queues };
  const { clock } = cluster.ports;
  const deadline = clock.monotonic() + FEATURES_MS;
  const ifTold = <T>(answer: Promise<T>): Promise<T | undefined> =>
    within(
      clock,
      deadline - clock.monotonic(),
      answer.catch(() => undefined),
    );
  const brokers = brokersOf(queues.length > 0 ? queues : subscribeQueues);
  const [place] = (await ifTold(Promise.any(brokers.map((name) => topics.require(topic, [name]))))) ?? [];
  if (place === undefined) return { topic, queues };
  const options: Pick<TopicDescription, keyof typeof TOPIC_OPTIONS> = optionsOf(place.config);
  const retention = reserveTimeMs(place.config.attributes);
  const description = { topic, queues, ...options, ...(retention !== null && { retention }) };
  if (options.deduplicationWindow === null) return description;
  const stats = await Promise.all(brokers.map((name) => ifTold(topics.detailedStats(topic, [name]))));
  const kept = stats.flatMap((one) => [...(one?.keptWindows.values() ?? [])]);
  return kept.length === 0 ? description : { ...description, deduplicationWindowKept: Math.min(...kept) };
}
