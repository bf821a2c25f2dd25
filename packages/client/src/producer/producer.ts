import type { MessageQueue } from '@ledgermq/protocol';
import type { MessageExt } from '../message/message-ext.ts';
import type { Topic } from '../message/topic.ts';
import type { ShutdownOptions, StartOptions } from '../options/config.ts';
import { snapshotOf } from './message-input.ts';
import type { MessageInit, ValueInit } from './outgoing-message.ts';
import type { ProducerOptions, SendOptions } from './producer-options.ts';
import type { RecallKey, RecallOutcome } from './recall-by-key.ts';
import { recallMessage, recallNamed } from './recall.ts';
import { RequestReply, type ReplyInit } from './request-reply.ts';
import type { SendResult } from './pending-send.ts';
import { listResults } from './list-results.ts';
import { shutDownWith } from '../options/shutdown-options.ts';
import { Sender } from './sender.ts';
import { argumentFault, encodeValue, messageOf } from './typed-message.ts';

/** For the kinds of producers in this folder. */
export let senderOf: (producer: DefaultMQProducer) => Sender;

/**
 * A client that stores messages in topics, also exported as `Producer`. Use it to hand work to another
 * service, or to announce an event, without waiting for whoever reads it.
 *
 * With the default settings of the nodes, a send resolves when a majority of the broker group has the message
 * on disk. If a master fails, the producer retries until `retryDeadline`, and the message is stored once. A
 * send that fails rejects with an `MQError`, whose `outcome` says whether the message may have been stored.
 *
 * @example
 * ```ts
 * import { Producer } from '@ledgermq/client';
 *
 * const producer = new Producer('shop', { namesrvAddr: '127.0.0.1:9876' });
 * const { msgId } = await producer.send({ topic: 'orders', body: 'order 7' });
 * console.log('stored', msgId);
 * await producer.shutdown();
 * ```
 */
export class DefaultMQProducer implements AsyncDisposable {
  static {
    senderOf = (producer) => producer.#sender;
  }

  readonly #sender: Sender;
  readonly #requestReply: RequestReply;

  /**
   * @param producerGroup a name that all producers of one application share.
   * @throws MQClientException with all errors in the options.
   */
  constructor(producerGroup: string, options: ProducerOptions = {}) {
    this.#sender = new Sender(producerGroup, options);
    this.#requestReply = new RequestReply(this.#sender);
  }

  /**
   * Resolves when the cluster is ready: a name server responds and knows a broker. Optional, because sends look for the
   * cluster as well, until their own deadlines. Can be called again after an error.
   */
  async start(options: StartOptions = {}): Promise<this> {
    await this.#sender.start(options);
    return this;
  }

  // The last overload for an argument is the one whose error TypeScript shows.

  /**
   * Sends several messages, and resolves with one result for each. Messages to the same queue keep their
   * order. The list is not atomic: if a message fails, the call rejects with a `SendListError` when all have
   * ended.
   */
  send(messages: readonly MessageInit[], options?: SendOptions): Promise<SendResult[]>;
  /**
   * Sends several values to a typed topic, and resolves with one result for each. The list is not atomic: if
   * a value fails, the call rejects with a `SendListError` when all have ended.
   */
  send<T>(
    topic: Topic<unknown, T>,
    messages: readonly ValueInit<T>[],
    options?: SendOptions,
  ): Promise<SendResult[]>;
  /** Sends a message. Resolves when a majority of the broker group has it on disk. */
  send(message: MessageInit, options?: SendOptions): Promise<SendResult>;
  /** Sends a value to a typed topic: `producer.send(orders, { value })`. */
  send<T>(topic: Topic<unknown, T>, message: ValueInit<T>, options?: SendOptions): Promise<SendResult>;
  send<T>(
    first: MessageInit | readonly MessageInit[] | Topic<unknown, T>,
    second?: SendOptions | ValueInit<T> | readonly ValueInit<T>[],
    third?: SendOptions,
  ): Promise<SendResult | SendResult[]> {
    const fault = argumentFault(first);
    if (fault !== null) return Promise.reject(fault);
    if ('codec' in first) {
      const messages = second as ValueInit<T> | readonly ValueInit<T>[];
      if (!isList(messages)) return this.#sendValue(first, messages, third);
      return listResults(messages.map((one) => this.#sendValue(first, one, third)));
    }
    const options = (second ?? {}) as SendOptions;
    if (!isList(first)) return this.#sender.send(first, options);
    return listResults(first.map((one) => this.#sender.send(one, options)));
  }

  /**
   * Sends a message without waiting for a response. Resolves when the message was passed to the connection,
   * so the caller does not learn whether it was stored.
   */
  sendOneway(message: MessageInit): Promise<void>;
  /**
   * Sends a value to a typed topic without waiting for a response, so the caller does not learn whether it
   * was stored.
   */
  sendOneway<T>(topic: Topic<unknown, T>, message: ValueInit<T>): Promise<void>;
  async sendOneway<T>(
    first: MessageInit | Topic<unknown, T>,
    second?: ValueInit<T>,
    third?: object,
  ): Promise<void> {
    const { message, options } = messageOf(first, second, third);
    await this.#sender.sendOneway(message, options);
  }

  /**
   * Sends a message and resolves with its reply, which a consumer sends with `reply`. `timeout` includes the reply.
   *
   * @throws RemotingTimeoutException if no reply arrives in time.
   * @throws DeadLetterException if the message becomes a dead letter.
   * @throws MQClientException ERR_MQ_DUPLICATE if the topic has had its `deduplicationKey`.
   */
  request(message: MessageInit, options?: SendOptions): Promise<MessageExt>;
  /**
   * Sends a value to a typed topic and resolves with its reply, which a consumer sends with `reply`.
   * `timeout` includes the reply.
   *
   * @throws RemotingTimeoutException if no reply arrives in time.
   * @throws DeadLetterException if the message becomes a dead letter.
   * @throws MQClientException ERR_MQ_DUPLICATE if the topic has had its `deduplicationKey`.
   */
  request<T>(topic: Topic<unknown, T>, message: ValueInit<T>, options?: SendOptions): Promise<MessageExt>;
  async request<T>(
    first: MessageInit | Topic<unknown, T>,
    second?: SendOptions | ValueInit<T>,
    third?: SendOptions,
  ): Promise<MessageExt> {
    const { message, options } = messageOf(first, second, third);
    return this.#requestReply.request(snapshotOf(message), options);
  }

  /**
   * Answers a message that a client in any language has sent with `request`. Brokers do not store replies, so
   * the requester must be connected.
   *
   * If the requester is not connected, what becomes of the request depends on the handler. If the handler has
   * returned the promise of `reply` itself, the request is acknowledged. If the error ends the handler in
   * another way, as in an `async` function, the request is retried. The handler is then called again only if
   * the requester is back.
   *
   * @throws MQBrokerException if the requester is not connected.
   */
  reply(request: MessageExt<unknown>, reply: ReplyInit): Promise<void> {
    return this.#requestReply.reply(request, reply);
  }

  /**
   * Cancels a delayed message before it is delivered, using the `recallHandle` of its send result.
   *
   * @throws MQBrokerException if it is too late.
   */
  recall(recallHandle: string): Promise<void>;
  /**
   * Cancels the delayed messages that were sent or emitted to a topic with a deduplication key, also after the
   * topic's deduplication window. Resolves with what became of the latest one, and does not reject if it is too
   * late. It is safe to repeat. The key stays taken until its window ends.
   */
  recall(key: RecallKey): Promise<RecallOutcome>;
  async recall(which: string | RecallKey): Promise<RecallOutcome | void> {
    if (typeof which === 'object' && which !== null) return recallNamed(this.#sender, which);
    await recallMessage(this.#sender, which);
  }

  /**
   * Returns the queues of a topic that a send can use now. The queues of a stopped broker group are missing,
   * so do not hash keys over this list: give the message a `shardingKey` instead.
   */
  async fetchPublishMessageQueues(topic: string): Promise<MessageQueue[]> {
    return [...(await this.#sender.routeOf(topic)).publishQueues];
  }

  /**
   * Waits for pending sends, unregisters and closes all connections. If no broker can be reached, pending sends fail after a
   * second instead of `grace`. Rejects only for invalid options, after the shutdown.
   */
  shutdown(options: ShutdownOptions = {}): Promise<void> {
    return shutDownWith(options, (grace) => this.#sender.shutdown({ grace }));
  }

  /** Calls `shutdown` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  async #sendValue<T>(
    topic: Topic<unknown, T>,
    message: ValueInit<T>,
    options: SendOptions = {},
  ): Promise<SendResult> {
    return this.#sender.send(encodeValue(topic, message), options);
  }
}

function isList<T>(value: T | readonly T[]): value is readonly T[] {
  return Array.isArray(value);
}
