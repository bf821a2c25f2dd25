import {
  ExpressionType,
  FILTER_DIFFERENCES,
  isRetryTopic,
  retryTopicOf,
  SUBSCRIBE_ALL,
  TAG_EXPRESSION_LENGTH_MAX,
  type SubscriptionData,
  type TagExpression,
} from '@ledgermq/protocol';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { SubscriptionVariant } from '../clients/member-subscriptions.ts';
import { refused, type Refusal } from '../common/refusal.ts';
import type { GroupPort, MessageFilter, SubscriptionGroupView } from '../../replica/group-port.ts';
import { withoutConsumedLetters } from './consumed-letters.ts';
import { contestedFilter } from './contested-messages.ts';
import { freshCopies, withoutReplays } from './copy-filters.ts';
import { FilterCache } from './filter-cache.ts';
import type { MissingMembers } from './missing-members.ts';
import { SqlExpressionError } from './sql/sql-expression.ts';
import { SqlFilter } from './sql/sql-filter.ts';
import { TagFilter, tagsOfSubscription, tagsOfText } from './tag-filter.ts';
import type { UsedFilters } from './used-filters.ts';

/** The messages that a consumer requests. */
export interface WantedMessages {
  readonly group: string;
  readonly topic: string;
  /** Null for the subscription of its group. */
  readonly expression: FilterExpression | null;
  /** Version of the subscription that the consumer has now. */
  readonly subVersion: number;
  /** Type of that subscription, if the consumer states it. */
  readonly expressionType?: string | null;
}

export interface FilterExpression {
  /** TAG or SQL92, as in RocketMQ. */
  readonly type: string;
  readonly text: string;
}

/** A null `filter` accepts all messages. */
export type FilterFound = { readonly type: 'filter'; readonly filter: MessageFilter | null } | Refusal;

/** The version of no member's subscription. */
const NO_VERSION = -1;
const EVERY_MESSAGE: FilterFound = Object.freeze({ type: 'filter', filter: null });

/** Creates the filters for the messages that consumers request. */
export class MessageFilters {
  readonly used: UsedFilters;
  readonly #replica: GroupPort;
  readonly #clients: ClientRegistry;
  readonly #missing: MissingMembers;
  readonly #sql: FilterCache<FilterFound> = new FilterCache(sqlFilter);
  readonly #tags: FilterCache<FilterFound> = new FilterCache((text) =>
    tagFilter(text.length, () => tagsOfText(text)),
  );
  /** Tag filters by subscription, because a subscription applies to many pulls. */
  readonly #byTags = new WeakMap<SubscriptionData, FilterFound>();

  constructor(replica: GroupPort, clients: ClientRegistry, used: UsedFilters, missing: MissingMembers) {
    this.#missing = missing;
    this.used = used;
    this.#replica = replica;
    this.#clients = clients;
  }

  find(wanted: WantedMessages, config: Pick<SubscriptionGroupView, 'consumeBroadcastEnable'>): FilterFound {
    const found = this.forGroup(wanted.group, wanted.topic, this.#subscribed(wanted, config));
    const isForAllCopies = found.type === 'filter' && found.filter === null && isOwnRetryTopic(wanted);
    return isForAllCopies
      ? { type: 'filter', filter: withoutReplays((topic) => this.#filtersIn(wanted.group, topic)) }
      : found;
  }

  /** The filters that the members of a group have in a topic, including members that are missing. Null if none is known. */
  #filtersIn(groupName: string, topic: string): (MessageFilter | null)[] | null {
    const group = this.#clients.consumerGroup(groupName);
    const latest = group?.subscriptions.get(topic);
    if (group === undefined || latest === undefined) return null;
    const variants = group.pulled.variantsIn(topic).map(({ subscription }) => subscription);
    const filters = this.#filtersOf([latest, ...variants, ...this.#missing.lostFilters(groupName, topic)]);
    return filters.length > 0 ? filters : null;
  }

  /**
   * The messages that a pull must not pass, because another member may want them; null while the members agree.
   *
   * @param filter the one that `find` has returned
   */
  contested(wanted: WantedMessages, filter: MessageFilter | null): MessageFilter | null {
    if (isOwnRetryTopic(wanted)) return this.#contestedCopies(wanted);
    const group = this.#clients.consumerGroup(wanted.group);
    const variants = group?.pulled.variantsIn(wanted.topic) ?? [];
    if (group === undefined || variants.length === 0 || (variants.length === 1 && filter === null))
      return null;
    const lost = this.#missing.lostFilters(wanted.group, wanted.topic);
    const isArriving =
      this.#missing.isArriving(group) ||
      (this.#missing.isReturning(group) &&
        group.pulled.mostDifferences < this.#notedDifferences(wanted.group));
    if (variants.length === 1 && lost.length === 0 && !isArriving) return null;
    const present = this.#filtersOf(variants.map(({ subscription }) => subscription));
    const isKnown = wanted.expression !== null || subscriptionOfMember(variants, wanted.subVersion) !== null;
    return contestedFilter(
      isArriving ? [null] : [...present, ...this.#filtersOf(lost)],
      isKnown ? [filter] : [filter, ...present],
    );
  }

  /** A pull of the retry topic does not tell what its member wants of other topics, so it passes only the copies on which all agree. */
  #contestedCopies(wanted: WantedMessages): MessageFilter | null {
    const byTopic = new Map<string, MessageFilter>();
    for (const [topic, latest] of this.#clients.consumerGroup(wanted.group)?.subscriptions ?? []) {
      if (isRetryTopic(topic)) continue;
      const [own = null] = this.#filtersOf([latest]);
      const filter = this.contested({ ...wanted, topic, expression: null, subVersion: NO_VERSION }, own);
      if (filter !== null) byTopic.set(topic, filter);
    }
    return byTopic.size === 0 ? null : freshCopies(byTopic);
  }

  #notedDifferences(group: string): number {
    return Number(this.#replica.groups.get(group)?.attributes[FILTER_DIFFERENCES] ?? 0);
  }

  #filtersOf(subscriptions: readonly SubscriptionData[]): (MessageFilter | null)[] {
    return subscriptions
      .map((one) => this.of(one))
      .flatMap((found) => (found.type === 'filter' ? [found.filter] : []));
  }

  /** Also leaves out what the group has consumed in another broker group. */
  forGroup(group: string, topic: string, found: FilterFound): FilterFound {
    if (found.type === 'refused') return found;
    const filter = withoutConsumedLetters(this.#replica, group, topic, found.filter);
    return filter === found.filter ? found : { type: 'filter', filter };
  }

  #subscribed(
    wanted: WantedMessages,
    { consumeBroadcastEnable }: Pick<SubscriptionGroupView, 'consumeBroadcastEnable'>,
  ): FilterFound {
    const { group: groupName, topic, expression, subVersion, expressionType } = wanted;
    if (expression !== null) {
      const found = this.ofExpression(expression);
      if (found.type === 'filter') this.used.note(groupName, topic, expression.type, expression.text);
      return found;
    }
    const group = this.#clients.consumerGroup(groupName);
    if (group === undefined) return refused('subscription-missing', 'the consumer group info not exist');
    if (!consumeBroadcastEnable && group.messageModel === 'BROADCASTING') {
      return refused('forbidden', `the consumer group[${groupName}] can not consume by broadcast way`);
    }
    const own = subscriptionOfMember(group.pulled.variantsIn(topic), subVersion);
    const subscription = own ?? group.subscriptions.get(topic);
    if (subscription === undefined) {
      return refused('subscription-missing', 'the consumer group subscription of this topic not exist');
    }
    if (own !== null || subscription.subVersion >= subVersion) {
      this.used.note(groupName, topic, subscription.expressionType, subscription.subString);
      return this.of(subscription);
    }
    // The expression may have changed, and what the old one rejects would be skipped for good. Clients compare tags again, so
    // they can be given every message until their next heartbeat. They do not evaluate SQL92.
    return isByTags(subscription.expressionType) && isByTags(expressionType ?? '')
      ? EVERY_MESSAGE
      : refused('subscription-outdated', "the consumer's subscription not latest");
  }

  /** The filter of an expression in a request, or a refusal if it is invalid. */
  ofExpression(expression: FilterExpression): FilterFound {
    const { text } = expression;
    return this.#filterOf(expression, () => (text === SUBSCRIBE_ALL ? EVERY_MESSAGE : this.#tags.find(text)));
  }

  /** The filter of one subscription, or a refusal if its expression is invalid. */
  of(subscription: SubscriptionData): FilterFound {
    const { expressionType: type, subString: text } = subscription;
    return this.#filterOf({ type, text }, () => {
      let found = this.#byTags.get(subscription);
      if (found === undefined) {
        found = tagFilter(lengthOf(subscription), () => tagsOfSubscription(subscription));
        this.#byTags.set(subscription, found);
      }
      return found;
    });
  }

  /** Each type of expression has its own filter class. */
  #filterOf({ type, text }: FilterExpression, byItsTags: () => FilterFound): FilterFound {
    if (isByTags(type)) return byItsTags();
    if (type === ExpressionType.sql92) return this.#sql.find(text);
    return refused('filter-unsupported', `The broker does not support consumer to filter message by ${type}`);
  }
}

/** The subscription of the member that pulls, if the version in its pull tells. The Go client states 0 in all pulls by tags. */
function subscriptionOfMember(
  variants: readonly SubscriptionVariant[],
  subVersion: number,
): SubscriptionData | null {
  const possible = subVersion === 0 ? variants : variants.filter(({ versions }) => versions.has(subVersion));
  return possible.length === 1 ? (possible[0] as SubscriptionVariant).subscription : null;
}

function isOwnRetryTopic({ group, topic }: WantedMessages): boolean {
  return isRetryTopic(topic) && topic === retryTopicOf(group);
}

function isByTags(type: string): boolean {
  return type === ExpressionType.tag || type === '';
}

/** Clients send the tags and their hash codes in addition to the text. */
function lengthOf({ subString, tagsSet, codeSet }: SubscriptionData): number {
  return Math.max(subString.length, tagsSet.join('||').length, codeSet.length);
}

function tagFilter(length: number, tags: () => TagExpression): FilterFound {
  if (length > TAG_EXPRESSION_LENGTH_MAX) {
    return refused(
      'subscription-illegal',
      `the tag expression has ${length} characters; ${TAG_EXPRESSION_LENGTH_MAX} are allowed`,
    );
  }
  try {
    return { type: 'filter', filter: TagFilter.of(tags()) };
  } catch {
    return refused('subscription-illegal', "parse the consumer's subscription failed");
  }
}

function sqlFilter(text: string): FilterFound {
  try {
    return { type: 'filter', filter: new SqlFilter(text) };
  } catch (error) {
    if (!(error instanceof SqlExpressionError)) throw error;
    return refused('subscription-illegal', `Invalid SQL92 expression: ${error.message}`);
  }
}
