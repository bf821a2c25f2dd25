import {
  DeadLetterResend,
  DLQ_TOPIC_PREFIX,
  ExpressionType,
  isRetryTopic,
  sqlSubscription,
  SUBSCRIBE_ALL,
  tagSubscription,
  validateTopic,
  type SubscriptionData,
} from '@ledgermq/protocol';
import type { ConsumeOrder } from './consume-work.ts';
import type { MessageListener } from './message-listener.ts';
import { MessageSelector } from './message-selector.ts';
import { checkReplacement } from './replaced-subscription.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { nameOf, type Codec, type Topic } from '../message/topic.ts';
import { selectedTagFault } from '../message/tag.ts';
import { asError, badOptions } from '../errors.ts';

/** The subscription to one topic, and its listener. */
export interface Subscription {
  readonly topic: string;
  /** The form sent to the brokers, which compare only the hashes of tags. */
  readonly data: SubscriptionData;
  /** The exact tags; null = all messages. */
  readonly tags: ReadonlySet<string> | null;
  /** The topic's own listener; null = the consumer's. */
  readonly listener: MessageListener | null;
  /** Null for plain bodies. */
  readonly codec: Codec<unknown> | null;
  readonly order: ConsumeOrder;
}

/** A subscription as the application describes it. */
export interface SubscriptionInit {
  readonly topic: string | Topic<unknown>;
  readonly selector?: string | MessageSelector | undefined;
  readonly listener?: MessageListener | null;
  readonly order?: ConsumeOrder;
}

/** A pull cannot leave a message to another member. A failure keeps it: it is retried, and at last is a dead letter again. */
const NOT_SUBSCRIBED: MessageListener = {
  type: 'one',
  handle({ topic, tags }) {
    throw new Error(
      `this consumer does not subscribe to ${tags === undefined ? 'messages without a tag' : `the tag ${tags}`} in ${topic}`,
    );
  },
};

/** The subscriptions of one consumer, by topic. */
export class Subscriptions {
  readonly #byTopic: Map<string, Subscription> = new Map();
  #version = 0;

  /**
   * Sets or replaces the subscription to a topic.
   *
   * @throws MQClientException ERR_MQ_BAD_OPTIONS for an invalid topic name or tag expression.
   */
  set(init: SubscriptionInit, now: number): void {
    const subscription = this.#create(init, now);
    this.#byTopic.set(subscription.topic, subscription);
  }

  #create(
    { selector, listener = null, order = 'none', ...init }: SubscriptionInit,
    now: number,
  ): Subscription {
    // Brokers keep the highest version, so two subscriptions within one millisecond need different ones.
    this.#version = Math.max(this.#version + 1, now);
    const topic = nameOf(init.topic);
    const codec = typeof init.topic === 'string' ? null : init.topic.codec;
    const { type, expression, isExact } =
      selector instanceof MessageSelector ? selector : MessageSelector.byTag(selector ?? SUBSCRIBE_ALL);
    let data: SubscriptionData;
    try {
      if (!isRetryTopic(topic)) validateTopic(topic);
      const subscription = type === ExpressionType.sql92 ? sqlSubscription : tagSubscription;
      data = subscription(topic, expression, this.#version);
    } catch (cause) {
      throw badOptions(asError(cause).message, cause);
    }
    for (const tag of isExact ? [] : data.tagsSet) {
      const fault = selectedTagFault(tag);
      if (fault !== null) throw badOptions(fault);
    }
    const tags = data.tagsSet.length === 0 ? null : new Set(data.tagsSet);
    return { topic, data, tags, listener, codec, order };
  }

  /**
   * Sets a subscription for a call of `subscribe`.
   *
   * @throws MQClientException ERR_MQ_BAD_OPTIONS if it is invalid, or would silently replace an earlier one, which then stays.
   */
  subscribe(init: SubscriptionInit, now: number, wasStarted: boolean): void {
    const subscription = this.#create(init, now);
    const before = this.get(subscription.topic);
    if (before !== undefined) checkReplacement(before, subscription, wasStarted);
    this.#byTopic.set(subscription.topic, subscription);
  }

  topics(): string[] {
    return [...this.#byTopic.keys()];
  }

  get(topic: string): Subscription | undefined {
    return this.#byTopic.get(topic);
  }

  /**
   * The subscription through which a message arrived. A retry queue contains messages of all topics, and those of dead-letter
   * topics with their original topics.
   */
  of(queueTopic: string, message: Pick<MessageExt<unknown>, 'topic'>): Subscription | undefined {
    if (!isRetryTopic(queueTopic)) return this.get(queueTopic);
    return this.get(message.topic) ?? this.all().find(({ topic }) => topic.startsWith(DLQ_TOPIC_PREFIX));
  }

  /** The listener for a pulled message; null for that of the consumer. A resent dead letter fails unless its tag is subscribed to. */
  listenerOf(queueTopic: string, message: MessageExt): MessageListener | null {
    const { tags = null, listener = null } = this.of(queueTopic, message) ?? {};
    const isRejected = tags !== null && isRetryTopic(queueTopic) && !tags.has(message.tags ?? '');
    return isRejected && message.properties.has(DeadLetterResend.LETTER_ID) ? NOT_SUBSCRIBED : listener;
  }

  all(): Subscription[] {
    return [...this.#byTopic.values()];
  }
}
