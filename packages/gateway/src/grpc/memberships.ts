import { GROUP_LENGTH_MAX, type HeartbeatData, type SubscriptionData } from '@ledgermq/protocol';

/** An SDK's client has one group, but several clients may have one id. Above this the oldest group is forgotten. */
const GROUPS_MAX = 8;
/** Topics that are reported to the brokers, which allow 1,000 groups in a heartbeat and as many topics in a group. */
const TOPICS_MAX = 999;
/** Estimates of memory: each topic, and each character of a filter, which may be split into tags. */
const TOPIC_BYTES = 512;
const FILTER_BYTES_PER_CHAR = 16;

/** The producer group of all gRPC clients of a topic, so that any of them can be asked about a transaction. */
export function producerGroupOf(topic: string): string {
  return topic.slice(0, GROUP_LENGTH_MAX);
}

/**
 * What the heartbeats of a client say. It is learnt from its settings, and from its calls: the settings may have gone to another
 * gateway, and several SDKs do not send them again after they have reconnected. Methods that add something return whether it is new.
 */
export class Memberships {
  readonly producerGroups: Set<string> = new Set();
  /** The subscriptions by group and topic. */
  readonly consumerGroups: Map<string, Map<string, SubscriptionData>> = new Map();
  #hasChecker = false;

  /** No SDK begins a transaction without a checker, and nothing else shows that it has one. */
  get hasChecker(): boolean {
    return this.#hasChecker;
  }

  get isEmpty(): boolean {
    return this.producerGroups.size + this.consumerGroups.size === 0;
  }

  get bytes(): number {
    let bytes = this.producerGroups.size * TOPIC_BYTES;
    for (const subscriptions of this.consumerGroups.values())
      for (const { subString } of subscriptions.values())
        bytes += TOPIC_BYTES + subString.length * FILTER_BYTES_PER_CHAR;
    return bytes;
  }

  publishes(topic: string, inTransaction = false): boolean {
    const known = this.producerGroups.size;
    const showsChecker = inTransaction && !this.#hasChecker;
    if (showsChecker) this.#hasChecker = true;
    if (known < TOPICS_MAX) this.producerGroups.add(producerGroupOf(topic));
    return showsChecker || this.producerGroups.size > known;
  }

  joins(group: string): boolean {
    if (this.consumerGroups.has(group)) return false;
    const [oldest = ''] = this.consumerGroups.keys();
    if (this.consumerGroups.size >= GROUPS_MAX) this.consumerGroups.delete(oldest);
    this.consumerGroups.set(group, new Map());
    return true;
  }

  /** No effect unless the client is in the group. */
  subscribes(group: string, subscription: SubscriptionData): boolean {
    const subscriptions = this.consumerGroups.get(group);
    const known = subscriptions?.get(subscription.topic);
    if (subscriptions === undefined || (known === undefined && subscriptions.size >= TOPICS_MAX))
      return false;
    if (known?.subString === subscription.subString && known.expressionType === subscription.expressionType)
      return false;
    subscriptions.set(subscription.topic, subscription);
    return true;
  }

  /** Joins the group, and forgets its subscriptions of all other topics. */
  subscribesOnly(group: string, all: readonly SubscriptionData[]): void {
    this.joins(group);
    const topics = new Set(all.map(({ topic }) => topic));
    const subscriptions = this.consumerGroups.get(group);
    for (const topic of subscriptions?.keys() ?? []) if (!topics.has(topic)) subscriptions?.delete(topic);
    for (const one of all) this.subscribes(group, one);
  }

  /** @param canBeAsked whether checks of transactions reach the client */
  heartbeat(clientID: string, canBeAsked: boolean): HeartbeatData {
    const consumerDataSet = Array.from(
      this.consumerGroups,
      ([groupName, subscriptions]) =>
        ({
          groupName,
          consumeType: 'CONSUME_POP',
          messageModel: 'CLUSTERING',
          consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
          subscriptionDataSet: [...subscriptions.values()],
          unitMode: false,
        }) as const,
    );
    return {
      clientID,
      producerDataSet: canBeAsked ? Array.from(this.producerGroups, (groupName) => ({ groupName })) : [],
      consumerDataSet,
      heartbeatFingerprint: 0,
      // A gateway that knows no subscription must not erase those that another one has reported.
      withoutSub:
        consumerDataSet.length > 0 && consumerDataSet.every((one) => one.subscriptionDataSet.length === 0),
    };
  }
}
