import type { GroupOnBroker, TopicOnBroker } from '@ledgermq/client/internal';
import { allLimitsOf, limitsIn, shareOf, TopicPerm, type DividedLimits } from '@ledgermq/protocol';
import { usablePerm } from './topic-places.ts';

// How the limits of consumer groups are divided among broker groups, without I/O.

/** The limits of one consumer group in one topic. */
export interface LimitedTopic {
  readonly group: string;
  readonly topic: string;
  /** The consumer group on all brokers that have it. */
  readonly places: readonly GroupOnBroker[];
}

export interface LimitPart {
  readonly brokerName: string;
  /** Null if the broker group has no limits. */
  readonly old: DividedLimits | null;
  /** No share of it is above the old or the next one. */
  readonly meanwhile: DividedLimits;
  readonly next: DividedLimits;
}

/** The last of so many parts has no share in a smaller limit. */
const NO_SHARE = { part: 9_999, parts: 9_999 } as const;

export function limitedTopics(groups: ReadonlyMap<string, readonly GroupOnBroker[]>): LimitedTopic[] {
  return [...groups].flatMap(([group, places]) => {
    const topics = new Set(places.flatMap(({ config }) => [...allLimitsOf(config).keys()]));
    return [...topics].map((topic) => ({ group, topic, places }));
  });
}

/** The broker groups that deliver a topic, in the order of `divideLimits`: those that take no sends come first. */
export function holdersOf(places: readonly TopicOnBroker[], retiring: readonly string[]): string[] {
  const readable = places.filter(({ config }) => (usablePerm(config) & TopicPerm.read) !== 0);
  const takesSends = ({ brokerName, config }: TopicOnBroker): boolean =>
    (usablePerm(config) & TopicPerm.write) !== 0 && !retiring.includes(brokerName);
  return [false, true].flatMap((wanted) =>
    readable.flatMap((place) => (takesSends(place) === wanted ? place.brokerName : [])).sort(),
  );
}

/**
 * The part of each holder; none if no holder has limits. If the holders disagree about the limits, the strictest win.
 *
 * @param joining a holder whose own limits may be outdated, because it has not delivered the topic so far
 * @param drained a retiring holder with nothing left for the group, which leaves its share to the others
 */
export function partsOf(
  { topic, places }: LimitedTopic,
  holders: readonly string[],
  joining: string | null = null,
  drained: string | null = null,
): LimitPart[] {
  const on = (name: string): DividedLimits | null =>
    limitsIn(places.find(({ brokerName }) => brokerName === name)?.config, topic);
  const known = holders.flatMap((name) => (name === joining ? [] : (on(name) ?? [])));
  if (known.length === 0) return [];
  const [concurrency] = known.flatMap((one) => one.concurrency ?? []).sort((a, b) => a - b);
  const [rate] = known
    .flatMap((one) => one.rate ?? [])
    .sort((a, b) => a.count / a.period - b.count / b.period);
  const canLeave = holders.length > 1 && Math.max(concurrency ?? 0, rate?.count ?? 0) < NO_SHARE.parts;
  const sharing = holders.filter((name) => !canLeave || name !== drained);
  return holders.map((brokerName) => {
    const next = {
      ...(concurrency !== undefined && { concurrency }),
      ...(rate !== undefined && { rate }),
      ...(sharing.includes(brokerName)
        ? { part: sharing.indexOf(brokerName) + 1, parts: sharing.length }
        : NO_SHARE),
    };
    const old = on(brokerName);
    const { part, parts } = old ?? next;
    // A share shrinks with its position, and with the number of parts.
    const meanwhile = { ...next, part: Math.max(part, next.part), parts: Math.max(parts, next.parts) };
    return { brokerName, old, meanwhile, next };
  });
}

/** The smaller of the concurrency and the count of the rate. */
export function lowestOf({ concurrency, rate }: DividedLimits): number {
  return Math.min(concurrency ?? Infinity, rate?.count ?? Infinity);
}

export function hasLeftShare(limits: DividedLimits | null): boolean {
  return limits?.part === NO_SHARE.part;
}

export function hasShare(limits: DividedLimits): boolean {
  return shareOf(lowestOf(limits), limits) > 0;
}
