import { retryTopicOf } from '@ledgermq/protocol';
import { Since } from '../../../machine/cluster-version.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { CopyFilter, withoutReplays } from '../../filter/copy-filters.ts';
import type { FilterExpression, FilterFound, MessageFilters } from '../../filter/message-filters.ts';
import { copyKeyOf } from '../../keys/copy-keys.ts';
import { hasMembers, type GroupFilter } from './group-filter.ts';
import { GroupSubscription, newSetAsideState } from './group-subscription.ts';
import { nameOf, Selections } from './selections.ts';
import type { Subscriptions } from './subscriptions.ts';

/**
 * The types of expression under which backlogs store the filters of a retry topic. `COPIES` is followed by a topic, a colon and the
 * name of one of its filters. `OWED` is followed by the topics whose replayed messages it rejects, with commas between them.
 */
const COPIES = 'COPIES';
const OWED = 'OWED_COPIES';

type Parser = Pick<MessageFilters, 'ofExpression'>;

/** A filter of one of the group's topics. */
interface Source {
  readonly topic: string;
  readonly one: GroupFilter;
  readonly isSetAside: boolean;
}

/**
 * The subscription of a group in its retry topic: the filters of all its topics, each narrowed to the copies from its topic.
 *
 * For a receive, a copy from another topic is then a message for another member, and waits as such a message does: in a row, at
 * a cursor or in a backlog. One more filter has no members and is always set aside. It accepts what must not be skipped although no
 * filter wants it now: retries, resent dead letters, and copies from topics without a subscription.
 */
export class CopySubscription {
  readonly subscription: GroupSubscription;
  readonly sources: readonly Source[];
  readonly term: number;
  /** Whether the cluster version lets the retry topic have sharding keys, cursors and backlogs. */
  readonly hasKeys: boolean;
  readonly #retryTopic: string;
  readonly #narrowed = new Map<string, Map<MessageFilter | null, CopyFilter>>();

  constructor(
    { replica, leadership }: ServiceContext,
    parser: Parser,
    retryTopic: string,
    sources: readonly Source[],
  ) {
    this.sources = sources;
    this.term = leadership.current().term;
    this.hasKeys = replica.clusterVersion >= Since.ORDERED_COPIES;
    this.#retryTopic = retryTopic;
    const filters = sources.map(({ topic, one, isSetAside }): GroupFilter => ({
      ...one,
      ...(topic !== retryTopic && { expressionType: COPIES, expression: `${topic}:${nameOf(one)}` }),
      filter: this.filterFor(topic, one.filter),
      awaitedIn: new Set(),
      isSetAside: isSetAside && this.hasKeys,
    }));
    filters.push(owedFilter([...new Set(sources.map(({ topic }) => topic))], this.hasKeys));
    const ofCopies = { ofExpression: (expression: FilterExpression) => parse(parser, expression) };
    const selections = this.hasKeys ? new Selections(filters, ofCopies, replica, null, copyKeyOf) : null;
    this.subscription = new GroupSubscription(filters, newSetAsideState(selections));
  }

  /** What a receive with this filter accepts in the retry topic. One that names the retry topic itself gets copies from any topic. */
  filterFor(topic: string, filter: MessageFilter | null): MessageFilter | null {
    if (topic === this.#retryTopic) return filter;
    return this.#narrowed
      .getOrInsertComputed(topic, () => new Map())
      .getOrInsertComputed(filter, () => new CopyFilter(topic, filter));
  }
}

/** Derives the `CopySubscription` of each group from its subscriptions, and keeps it while those stay the same. */
export class CopySubscriptions {
  readonly #context: ServiceContext;
  readonly #parser: Parser;
  readonly #subscriptions: Pick<Subscriptions, 'subscriptionOf'>;
  /** By the queues of the retry topic, so that an entry ends with that topic. */
  readonly #known = new WeakMap<object, CopySubscription>();

  constructor(context: ServiceContext, parser: Parser, subscriptions: Pick<Subscriptions, 'subscriptionOf'>) {
    this.#context = context;
    this.#parser = parser;
    this.#subscriptions = subscriptions;
  }

  /** @param asked a topic that counts even if the group has no offsets in it */
  of(group: string, asked: string): CopySubscription {
    const { replica, leadership } = this.#context;
    const retryTopic = retryTopicOf(group);
    const queues = replica.topics.topic(retryTopic)?.queues;
    const known = queues && this.#known.get(queues);
    const earlier = known?.sources.map(({ topic }) => topic) ?? [];
    const topics = [...new Set([asked, ...earlier, ...replica.offsets.topicsOf(group)])].sort();
    const sources = topics.flatMap((topic) => this.#sourcesIn(group, topic));
    if (
      known?.term === leadership.current().term &&
      known.hasKeys === replica.clusterVersion >= Since.ORDERED_COPIES &&
      isSame(known.sources, sources)
    )
      return known;
    const derived = new CopySubscription(this.#context, this.#parser, retryTopic, sources);
    if (queues !== undefined) this.#known.set(queues, derived);
    return derived;
  }

  /** The subscription that applies to the queues of any topic. */
  ofQueuesIn(group: string, topic: string): GroupSubscription {
    return topic === retryTopicOf(group)
      ? this.of(group, topic).subscription
      : this.#subscriptions.subscriptionOf(group, topic);
  }

  #sourcesIn(group: string, topic: string): Source[] {
    const { filters } = this.#subscriptions.subscriptionOf(group, topic);
    // A look into the retry topic must not make every later copy wanted.
    const counted = topic === retryTopicOf(group) ? filters.filter(hasMembers) : filters;
    // In a topic without any member no filter is set aside, since none holds up another. Here they would hold up other topics.
    const isStopped = !filters.some(hasMembers);
    return counted.map((one) => ({
      topic,
      one,
      isSetAside: one.isSetAside || (isStopped && one.absentSince === 0),
    }));
  }
}

function isSame(a: readonly Source[], b: readonly Source[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ one, isSetAside }, at) => one === b[at]?.one && isSetAside === b[at].isSetAside)
  );
}

function owedFilter(topics: readonly string[], isSetAside: boolean): GroupFilter {
  return {
    ...{ expressionType: OWED, expression: topics.join(), order: Order.NONE, filter: owedBeside(topics) },
    ...{ members: new Map(), anonymousMs: 0, awaitedIn: new Set(), beganAt: new Map() },
    ...{ absentSince: 0, isMissed: true, waitsAgain: false, isSetAside, isWithdrawn: false },
  };
}

function owedBeside(topics: readonly string[]): MessageFilter {
  const subscribed = new Set(topics);
  return withoutReplays((topic) => (subscribed.has(topic) ? [] : null));
}

function parse(parser: Parser, { type, text }: FilterExpression): FilterFound {
  if (type === OWED) return { type: 'filter', filter: owedBeside(text.split(',')) };
  if (type !== COPIES) return parser.ofExpression({ type, text });
  const [topic = '', innerType = '', ...rest] = text.split(':');
  const found = parser.ofExpression({ type: innerType, text: rest.join(':') });
  return found.type === 'filter' ? { type: 'filter', filter: new CopyFilter(topic, found.filter) } : found;
}
