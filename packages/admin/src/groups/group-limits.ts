import {
  divideLimits,
  type Cluster,
  type GroupOnBroker,
  type LimitsDivision,
} from '@ledgermq/client/internal';
import { durationArgument, listed } from '@ledgermq/platform';
import {
  allLimitsOf,
  GROUP_OPTIONS,
  limitsIn,
  readOptions,
  toFields,
  type GroupLimits,
  type OptionFields,
} from '@ledgermq/protocol';

/** At most `count` deliveries in any period. */
export interface Rate {
  readonly count: number;
  readonly periodMs: number;
}

/** The limits of a consumer group in one topic, over all broker groups. Null is no limit. */
export interface TopicLimits {
  readonly topic: string;
  readonly concurrency: number | null;
  readonly rate: Rate | null;
}

/** A limit that is not given keeps its value, and null removes it. */
export interface LimitChange {
  readonly topic: string;
  readonly concurrency?: number | null | undefined;
  readonly rate?: Rate | null | undefined;
}

/** What decides how many messages a consumer group gets, and which first. */
export interface DeliverySettings extends OptionFields<typeof GROUP_OPTIONS> {
  /** Sorted by topic. */
  readonly limits: readonly TopicLimits[];
  /** One sentence for each setting on which the broker groups disagree. */
  readonly differences: readonly string[];
}

/** Each setting as the first broker group that has it. */
export function deliverySettingsOf(places: readonly GroupOnBroker[]): DeliverySettings {
  const topics = [...new Set(places.flatMap(({ config }) => [...allLimitsOf(config).keys()]))].sort();
  const difference = (name: string, textOf: (place: GroupOnBroker) => string): string[] => {
    const values = Array.from(
      Map.groupBy(places, textOf),
      ([text, own]) => `${text} on ${listed(own.map(({ brokerName }) => brokerName))}`,
    );
    return values.length > 1 ? [`${name} is ${values.join(', and ')}`] : [];
  };
  return {
    limits: topics.map((topic) => limitsOf(places, topic)),
    ...toFields(GROUP_OPTIONS, readOptions(GROUP_OPTIONS, places[0]?.config.attributes ?? {})),
    differences: [
      ...Object.values(GROUP_OPTIONS)
        .flatMap(({ field, read }) => difference(field, ({ config }) => String(read(config.attributes))))
        .sort(),
      ...topics.flatMap((topic) =>
        difference(`the limit in ${topic}`, (place) => limitsText(limitsOf([place], topic))),
      ),
    ],
  };
}

/** Such as `100/s` or `5/10m`, as the command line takes it. */
export function rateText({ count, periodMs }: Rate): string {
  return `${count}/${durationArgument(periodMs).replace(/^1(?=\D)/, '')}`;
}

export function limitsText({ concurrency, rate }: TopicLimits): string {
  const parts = [
    concurrency !== null && `concurrency ${concurrency}`,
    rate !== null && `rate ${rateText(rate)}`,
  ];
  return parts.filter((part) => part !== false).join(', ') || 'none';
}

/** The limits of a topic after a change. */
export function changedLimits(places: readonly GroupOnBroker[], change: LimitChange): TopicLimits {
  const old = limitsOf(places, change.topic);
  const { topic, concurrency = old.concurrency, rate = old.rate } = change;
  return { topic, concurrency, rate };
}

/** Null if no limit is left, which is possible for a deleted topic too. */
export async function divisionOf(
  cluster: Cluster,
  { topic, concurrency, rate }: TopicLimits,
): Promise<LimitsDivision | null> {
  if (concurrency === null && rate === null) return null;
  return divideLimits(cluster, topic, {
    ...(concurrency !== null && { concurrency }),
    ...(rate !== null && { rate: { count: rate.count, period: rate.periodMs } }),
  });
}

/** Whether a broker group has these limits, and its own part of them. */
export function hasDivision(place: GroupOnBroker, topic: string, division: LimitsDivision | null): boolean {
  const found = limitsIn(place.config, topic);
  if (found === null || division === null) return found === division;
  const { limits, holders } = division;
  return (
    limitsText(topicLimits(topic, found)) === limitsText(topicLimits(topic, limits)) &&
    found.parts === holders.length &&
    found.part === Math.max(0, holders.indexOf(place.brokerName)) + 1
  );
}

function limitsOf(places: readonly GroupOnBroker[], topic: string): TopicLimits {
  return topicLimits(topic, places.map(({ config }) => limitsIn(config, topic)).find(Boolean) ?? {});
}

function topicLimits(topic: string, { concurrency, rate }: GroupLimits): TopicLimits {
  return {
    topic,
    concurrency: concurrency ?? null,
    rate: rate === undefined ? null : { count: rate.count, periodMs: rate.period },
  };
}
