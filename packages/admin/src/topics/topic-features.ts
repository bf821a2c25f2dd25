import {
  badOptions,
  brokersOf,
  PRIORITY_LEVELS_MAX,
  type Administration,
  type TopicOnBroker,
} from '@ledgermq/client/internal';
import { countOf, durationArgument, groupBy, listed } from '@ledgermq/platform/internal';
import type { TopicConfig } from '@ledgermq/protocol';
import {
  DEDUPLICATION_WINDOW_MS_MAX,
  deduplicationWindowMs,
  hasPriorities,
  staysInOneBrokerGroup,
} from '@ledgermq/protocol/internal';
import { CommandError } from '../errors.ts';

/** A setting that is not given keeps its value. Names and defaults are those of `ensureTopic`. */
export interface FeatureSettings {
  readonly oneBrokerGroup?: boolean | undefined;
  /** A topic that stays in one broker group. */
  readonly colocateWith?: string | undefined;
  readonly priorityLevels?: number | undefined;
  /** In ms; null turns it off. */
  readonly deduplicationWindow?: number | null | undefined;
}

export interface TopicFeatures {
  readonly oneBrokerGroup: boolean;
  readonly priorityLevels: number | null;
  readonly deduplicationWindowMs: number | null;
}

export function featuresOf({ attributes, writeQueueNums }: TopicConfig): TopicFeatures {
  return {
    oneBrokerGroup: staysInOneBrokerGroup(attributes),
    priorityLevels: hasPriorities(attributes) ? writeQueueNums : null,
    deduplicationWindowMs: deduplicationWindowMs(attributes),
  };
}

/** One phrase for each feature that is on. */
export function featureWords(features: TopicFeatures): string[] {
  const { oneBrokerGroup, priorityLevels: levels, deduplicationWindowMs: windowMs } = features;
  return [
    ...(levels === null ? [] : [countOf(levels, 'priority level')]),
    ...(windowMs === null ? [] : [`deduplication window ${durationArgument(windowMs)}`]),
    ...(oneBrokerGroup ? ['one broker group'] : []),
  ];
}

/** Whether the topic has features that are exact only within one broker group. */
export function gainsFromOneGroup(config: TopicConfig): boolean {
  const { priorityLevels, deduplicationWindowMs: windowMs } = featuresOf(config);
  return (priorityLevels ?? windowMs) !== null;
}

/** @throws MQClientException for values that are out of range, or that contradict each other. */
export function requireValidFeatures(settings: FeatureSettings): void {
  const { oneBrokerGroup, colocateWith, priorityLevels: levels, deduplicationWindow: windowMs } = settings;
  if (colocateWith !== undefined && oneBrokerGroup === false)
    throw badOptions('a topic that is colocated with another stays in one broker group');
  if (levels !== undefined && (levels < 2 || levels > PRIORITY_LEVELS_MAX))
    throw badOptions(`a topic has from 2 to ${PRIORITY_LEVELS_MAX} priority levels, not ${levels}`);
  if (typeof windowMs === 'number' && (windowMs < 1_000 || windowMs > DEDUPLICATION_WINDOW_MS_MAX))
    throw badOptions('a deduplication window is from a second to 30 days');
}

/** The broker group of a topic that stays in one. While that group retires, it is the one that has taken over. */
export async function homeOf({ cluster, topics }: Administration, topic: string): Promise<string> {
  const places = await topics.require(topic);
  const writable = brokersOf((await cluster.routes.refresh(topic))?.publishQueues ?? []);
  const [home, ...others] = places.filter(({ brokerName }) => writable.includes(brokerName));
  if (home !== undefined && others.length === 0 && staysInOneBrokerGroup(home.config.attributes))
    return home.brokerName;
  throw new CommandError(
    `"${topic}" is not a writable topic that stays in one broker group, so no topic can be colocated with it`,
  );
}

/**
 * Where a message is stored must not decide what its priority or its key means.
 *
 * @param places the topic after a change, in all broker groups that have responded
 * @throws CommandError if their features differ, or if another group has the topic too
 */
export async function requireSameFeatures(
  admin: Administration,
  topic: string,
  places: readonly TopicOnBroker[],
): Promise<void> {
  await requireAllKnown(admin, topic, places, true);
  const kinds = groupBy(places, ({ config }) => featureWords(featuresOf(config)).join(', '));
  if (kinds.size <= 1) return;
  const texts = Array.from(kinds, ([words, own]) => `(${words || 'none'}) on ${listed(brokersOf(own))}`);
  throw new CommandError(
    `the broker groups of "${topic}" must agree on priority levels, deduplication and placement, and would have ${texts.join(' and ')}`,
  );
}

/**
 * @param inDoubt also counts a group that is down, and whose topics the name server does not know
 * @throws CommandError if a broker group besides these has queues of the topic, and is down or silent
 */
export async function requireAllKnown(
  { cluster }: Administration,
  topic: string,
  places: readonly TopicOnBroker[],
  inDoubt: boolean = false,
): Promise<void> {
  const { route, absent } = await cluster.routes.lookUp(topic);
  const down = [...absent].flatMap(([name, queues]) =>
    (queues === null ? inDoubt : queues > 0) ? name : [],
  );
  const known = brokersOf(places);
  const unknown = [...brokersOf(route?.publishQueues ?? []), ...down].filter((name) => !known.includes(name));
  if (unknown.length > 0)
    throw new CommandError(
      `${listed(unknown)} may have queues of "${topic}", and does not respond; start it first`,
    );
}

/** What stops working for the applications of a topic. */
export function featureRisks(topic: string, before: TopicConfig, after: TopicConfig): string[] {
  const [old, now] = [featuresOf(before), featuresOf(after)];
  const refused = (what: string): string => `"${topic}" will refuse or ignore the ${what} of messages`;
  return [
    old.priorityLevels === null &&
      now.priorityLevels !== null &&
      `"${topic}" will refuse messages with a sharding key, and stored messages get the priority of their queue`,
    old.priorityLevels !== null && now.priorityLevels === null && refused('priorities'),
    old.deduplicationWindowMs !== null && now.deduplicationWindowMs === null && refused('deduplication keys'),
    old.oneBrokerGroup &&
      !now.oneBrokerGroup &&
      `"${topic}" may get queues in other broker groups, away from the topics that are colocated with it`,
  ].filter((risk) => risk !== false);
}

export function spreadWarnings(places: readonly TopicOnBroker[]): string[] {
  const isInexact = places.some(
    ({ config }) => gainsFromOneGroup(config) && !staysInOneBrokerGroup(config.attributes),
  );
  return isInexact && places.length > 1
    ? [`priorities and deduplication are exact only within each of its ${places.length} broker groups`]
    : [];
}
