import type { MessageQueue } from '@ledgermq/protocol';
import {
  hasPriorities,
  MESSAGE_TYPE,
  PLACEMENT,
  staysInOneBrokerGroup,
  DEDUPLICATION_WINDOW,
  DEDUPLICATION_WINDOW_MS_MAX,
  deduplicationWindowValue,
} from '@ledgermq/protocol/internal';
import { badOptions } from '../../errors.ts';
import { nameOf, type Topic } from '../../message/topic.ts';
import { AccessDeniedException } from '../../network/access-denied.ts';
import type { BrokerRequests } from '../../network/broker-requests.ts';
import type { RouteLookup } from '../../network/route-cache.ts';
import { growTopic, isRetiring } from '../../network/topic-growth.ts';
import type { Logger } from '../../options/config.ts';
import { requireNames, type Names } from '../../options/option-names.ts';
import { brokersOf, type Brokers, type Cluster } from '../cluster.ts';
import { NotFoundError, notPossible, NoResponseError } from '../errors.ts';
import { guardGrowth } from './key-guards.ts';
import { homeOfTopic } from './placement.ts';
import { planQueues } from './queue-plan.ts';
import type { TopicOnBroker, Topics } from './topics.ts';

/** Options of `ensureTopic`. A setting that is not given keeps its value. */
export interface EnsureTopicOptions {
  /**
   * Minimum number of queues in the whole cluster, from 1. The command line and the HTTP API count them per
   * broker group instead. Default 8.
   */
  readonly queues?: number | undefined;
  /**
   * Keeps all queues in one broker group, within which priorities and deduplication are exact. The topic fails over like any other,
   * and has the throughput of that group. False spreads a new topic. Default: true for a new topic with
   * `priorityLevels` or `deduplicationWindow`; otherwise false.
   */
  readonly oneBrokerGroup?: boolean | undefined;
  /** Keeps the topic in the broker group of this one, which must have `oneBrokerGroup` itself. Default: none. */
  readonly colocateWith?: string | Topic<unknown> | undefined;
  /**
   * Lets messages have a `priority` from 0 to this number less one. Each level is a queue, so this replaces `queues`. From 2 to 256.
   * Default: the topic has no priorities.
   */
  readonly priorityLevels?: number | undefined;
  /**
   * For how long the topic remembers the `deduplicationKey` of a message, ms, from a second to 30 days. A change applies to later keys.
   * Null: it takes no keys. Default: null for a new topic.
   */
  readonly deduplicationWindow?: number | null | undefined;
}

const OPTIONS: Names<EnsureTopicOptions> = {
  queues: true,
  oneBrokerGroup: true,
  colocateWith: true,
  priorityLevels: true,
  deduplicationWindow: true,
};
const DEFAULT_QUEUES = 8;
/** RocketMQ's limit for one topic of a broker. */
const QUEUES_MAX = 65_535;
export const PRIORITY_LEVELS_MAX = 256;

export interface TopicGrowthParts {
  readonly cluster: Cluster;
  readonly topics: Topics;
  readonly logger: Logger;
}

/** One call of `ensureTopic`. It only adds queues and sets attributes, so any number of them may run at once. */
export class TopicGrowth {
  readonly #parts: TopicGrowthParts;
  readonly #topic: string;
  readonly #options: EnsureTopicOptions;
  readonly #queues: number;
  /** Those that the options ask for, without the placement. */
  readonly #features: Readonly<Record<string, string>>;
  /** Broker groups that have refused, because they are retiring. */
  readonly #retiring: string[] = [];

  /** @throws MQClientException for invalid options */
  constructor(parts: TopicGrowthParts, topic: string, options: EnsureTopicOptions) {
    requireNames(options, OPTIONS);
    const {
      queues = DEFAULT_QUEUES,
      priorityLevels,
      deduplicationWindow,
      oneBrokerGroup,
      colocateWith,
    } = options;
    requireCount('queues', queues, 1, QUEUES_MAX);
    requireCount('priorityLevels', priorityLevels, 2, PRIORITY_LEVELS_MAX);
    requireCount(
      'deduplicationWindow',
      deduplicationWindow ?? undefined,
      1_000,
      DEDUPLICATION_WINDOW_MS_MAX,
      ' ms',
    );
    if (priorityLevels !== undefined && options.queues !== undefined)
      throw badOptions('priorityLevels replaces queues: each level is a queue');
    if (oneBrokerGroup !== undefined && typeof oneBrokerGroup !== 'boolean')
      throw badOptions(`oneBrokerGroup must be true or false, not ${String(oneBrokerGroup)}`);
    if (colocateWith !== undefined && oneBrokerGroup === false)
      throw badOptions('colocateWith keeps a topic in one broker group, so oneBrokerGroup cannot be false');
    this.#parts = parts;
    this.#topic = topic;
    this.#options = options;
    this.#queues = queues;
    this.#features = {
      ...(priorityLevels !== undefined && { [MESSAGE_TYPE]: 'PRIORITY' }),
      ...(deduplicationWindow !== undefined && {
        [DEDUPLICATION_WINDOW]: deduplicationWindowValue(deduplicationWindow),
      }),
    };
  }

  /** Returns the queues that producers find. The share of a broker that is retiring goes to the others. */
  async run(running: Brokers): Promise<readonly MessageQueue[]> {
    const { cluster } = this.#parts;
    const topic = this.#topic;
    const brokers = running.filter((brokerName) => !this.#retiring.includes(brokerName));
    const found = await cluster.routes.lookUp(topic);
    const before = found.route?.publishQueues ?? [];
    const hasWishes = Object.keys(this.#features).length > 0 || this.#asksForOne;
    if (!hasWishes && before.length >= this.#queues) return before;
    // Keys cannot move in order without these groups. One whose topics are unknown must not prevent new topics.
    const down = [...found.absent].filter(([, count]) => (count === null ? found.route !== null : count > 0));
    if (hasWishes && found.route === null && [...found.absent.values()].includes(null))
      throw mayBeDown(topic, found.absent);
    const places = await this.#placesOf(topic, before);
    const home = down.length > 0 && places.length === 0 ? null : await this.#home(found, places, brokers);
    const attributes = { ...this.#features, ...(home !== null && { [PLACEMENT]: 'single' }) };
    this.#warnOfExisting(places);
    const counts = new Map(places.map(({ brokerName, config }) => [brokerName, config.writeQueueNums]));
    const plan = this.#plan(home === null ? brokers : [home], before, places, counts);
    const outdated = places.filter(({ config }) =>
      Object.entries(attributes).some(([name, value]) => config.attributes[name] !== value),
    );
    if (down.length > 0) {
      const queues = down.reduce((sum, [, count]) => sum + (count ?? 0), before.length);
      const details = { down: down.map(([brokerName]) => brokerName) };
      if (outdated.length > 0 || (hasWishes && places.length === 0))
        this.#warn(details, 'a topic keeps its settings in broker groups that are down');
      else if (plan.size > 0 && queues < this.#queues)
        this.#warn(details, 'a topic gets no more queues while one of its broker groups is down');
      plan.clear();
    }
    if (places.length > 1 && areAllSingle(places)) {
      const details = { brokerNames: [...counts.keys()] };
      this.#warn(
        details,
        'a topic of one broker group is in several, as in a retirement, and gets no more queues',
      );
      plan.clear();
    }
    if (plan.size > 0 && found.route !== null && !(await guardGrowth(cluster, found.route, [...plan.keys()])))
      this.#warn(
        {},
        'a topic gets more queues, and these brokers cannot keep the order of its sharding keys',
      );
    for (const { brokerName } of outdated)
      plan.set(brokerName, plan.get(brokerName) ?? counts.get(brokerName) ?? 1);
    if (plan.size === 0) return before;
    // A further broker group must not ignore the keys that the others recognise.
    const window = places[0]?.config.attributes[DEDUPLICATION_WINDOW];
    const inherited = window === undefined ? {} : { [DEDUPLICATION_WINDOW]: window };
    if (!(await this.#grow(plan, { ...inherited, ...attributes }, brokers))) return this.run(running);
    const after = (await cluster.routes.refresh(topic))?.publishQueues ?? [];
    // A send or another caller may have created the topic elsewhere meanwhile.
    if (this.#asksForOne && before.length === 0 && brokersOf(after).length > 1) return this.run(running);
    return after;
  }

  /** An existing topic keeps its broker groups and its queues, so it may differ from what a new one would be. */
  #warnOfExisting(places: readonly TopicOnBroker[]): void {
    const { priorityLevels, deduplicationWindow, oneBrokerGroup } = this.#options;
    const levels = Math.max(0, ...places.map(({ config }) => config.writeQueueNums));
    if (levels > (priorityLevels ?? Infinity))
      this.#warn(
        { levels, wanted: priorityLevels },
        'a topic has more priority levels than wanted, because each of its queues is one',
      );
    if (
      places.length > 1 &&
      oneBrokerGroup === undefined &&
      typeof (priorityLevels ?? deduplicationWindow) === 'number' &&
      !places.some(({ config }) => staysInOneBrokerGroup(config.attributes))
    )
      this.#warn(
        { brokerNames: brokersOf(places) },
        'a topic is spread, so priorities and keys hold only within each broker group; accept that with oneBrokerGroup: false',
      );
  }

  get #asksForOne(): boolean {
    return this.#options.oneBrokerGroup === true || this.#options.colocateWith !== undefined;
  }

  /** The one broker group of the topic; null if it is spread. */
  async #home(
    { route }: RouteLookup,
    places: readonly TopicOnBroker[],
    brokers: Brokers,
  ): Promise<string | null> {
    const topic = this.#topic;
    const { colocateWith, priorityLevels, deduplicationWindow } = this.#options;
    const { oneBrokerGroup = typeof (priorityLevels ?? deduplicationWindow) === 'number' } = this.#options;
    const other = colocateWith === undefined ? null : await this.#placeOfOther(nameOf(colocateWith));
    const own = brokersOf(route?.publishQueues ?? []);
    const [first] = own;
    if (first === undefined && other !== null)
      return other.writable.find((one) => !this.#retiring.includes(one)) ?? other.home;
    if (first === undefined)
      return oneBrokerGroup ? homeOfTopic(this.#parts.cluster, topic, brokers, this.#retiring) : null;
    const isSingle = areAllSingle(places);
    const isNear = other === null || own.some((one) => other.all.includes(one));
    if (this.#asksForOne && !(isNear && (isSingle || own.length === 1)))
      throw notPossible(
        `${topic} has queues in ${own.join(', ')}, and cannot move to ${other?.home ?? 'one broker group'}: use a new topic`,
      );
    return this.#asksForOne || isSingle ? first : null;
  }

  /** During a retirement, a topic of one broker group is writable in two, and then readable in two. */
  async #placeOfOther(other: string): Promise<{ home: string; writable: Brokers; all: Brokers }> {
    const { route, absent } = await this.#parts.cluster.routes.lookUp(other);
    if (route === null && absent.size > 0) throw mayBeDown(other, absent);
    if (route === null) throw new NotFoundError('topic', other);
    const writable = brokersOf(route.publishQueues);
    const [home] = writable;
    if (home !== undefined && areAllSingle(await this.#parts.topics.find(other, writable)))
      return { home, writable, all: [...writable, ...brokersOf(route.subscribeQueues)] };
    throw notPossible(`colocateWith needs a topic with oneBrokerGroup, and ${other} is none`);
  }

  /** The new number of queues of each broker group that needs more. */
  #plan(
    brokers: Brokers,
    before: readonly MessageQueue[],
    places: readonly TopicOnBroker[],
    counts: ReadonlyMap<string, number>,
  ): Map<string, number> {
    const { priorityLevels, queues = 0 } = this.#options;
    if (priorityLevels === undefined) {
      if (!places.some(({ config }) => hasPriorities(config.attributes)))
        return planQueues(brokers, before, this.#queues);
      if (queues > before.length)
        this.#warn({}, 'a topic with priorities gets more queues only by priorityLevels');
      return new Map();
    }
    const holders = before.length > 0 ? brokersOf(before) : brokers;
    const short = holders.filter((brokerName) => (counts.get(brokerName) ?? 0) < priorityLevels);
    return new Map(short.map((brokerName) => [brokerName, priorityLevels]));
  }

  /** Returns false if a broker group is retiring, and another can take its place. */
  async #grow(
    plan: ReadonlyMap<string, number>,
    attributes: Readonly<Record<string, string>>,
    brokers: Brokers,
  ): Promise<boolean> {
    const requests: Pick<BrokerRequests, 'request'> = {
      request: (brokerName, { code, extFields }, limits) =>
        this.#parts.cluster.askBroker(brokerName, code, extFields, limits),
    };
    if (Object.keys(attributes).length > 0)
      for (const brokerName of plan.keys())
        await this.#parts.cluster.requireNewer(brokerName, 'attributes of topics');
    const usable = new Set(brokers);
    const growing = [...plan].map(([brokerName, count]) =>
      growTopic(requests, brokerName, this.#topic, count, { attributes }).catch((error: unknown) => {
        if (!isRetiring(error) || usable.size === 1 || !usable.delete(brokerName)) throw error;
        this.#retiring.push(brokerName);
      }),
    );
    await Promise.all(growing);
    return usable.size === brokers.length;
  }

  /** Brokers of earlier releases, whose topics have none of the features, show a topic only to a user with `Get`. */
  async #placesOf(topic: string, queues: readonly MessageQueue[]): Promise<TopicOnBroker[]> {
    try {
      return await this.#parts.topics.find(topic, brokersOf(queues));
    } catch (error) {
      if (
        error instanceof AccessDeniedException &&
        Object.keys(this.#features).length === 0 &&
        !this.#asksForOne
      )
        return [];
      throw error;
    }
  }

  #warn(details: object, text: string): void {
    this.#parts.logger.warn({ topic: this.#topic, ...details }, text);
  }
}

function areAllSingle(places: readonly TopicOnBroker[]): boolean {
  return places.length > 0 && places.every(({ config }) => staysInOneBrokerGroup(config.attributes));
}

function mayBeDown(topic: string, absent: RouteLookup['absent']): NoResponseError {
  const text = `${topic} may be in a broker group that is down: ${[...absent.keys()].join(', ')}`;
  return new NoResponseError(text, { outcome: 'unavailable' });
}

function requireCount(
  name: string,
  value: number | undefined,
  min: number,
  max: number,
  unit: string = '',
): void {
  if (value !== undefined && !(Number.isInteger(value) && value >= min && value <= max))
    throw badOptions(`${name} must be a whole number from ${min} to ${max}${unit}, not ${value}`);
}
