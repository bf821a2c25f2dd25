import { RepeatingTimer } from '@ledgermq/protocol/net';
import { createRequest, isRetryTopic, RequestCode, retryTopicOf } from '@ledgermq/protocol';
import { EventEmitter } from 'node:events';
import type { ConsumerHealth } from '../health/consumer-health.ts';
import type { MessageExt } from '../message/message-ext.ts';
import type { Topic } from '../message/topic.ts';
import { requireSuccess } from '../network/broker-requests.ts';
import type { ShutdownOptions, StartOptions } from '../options/config.ts';
import { badOptions } from '../errors.ts';
import { portsOf } from '../options/ports-option.ts';
import { atMost } from '../network/silence.ts';
import type { MessageTrace } from '../trace/message-trace.ts';
import { ConsumeService } from './consume-service.ts';
import { emitSafely, reportDeadLetter, type ConsumerEvents } from './consumer-events.ts';
import {
  parseConsumerOptions,
  type PushConsumerConfig,
  type PushConsumerOptions,
} from './consumer-options.ts';
import type { Failure } from './failure.ts';
import { GroupMember } from './group-member.ts';
import { Lifecycle } from './lifecycle.ts';
import { TICK_MS } from './membership.ts';
import type { MessageHandler, MessageListener, MessageListenerConcurrently } from './message-listener.ts';
import type { MessageSelector } from './message-selector.ts';
import type { PullLoop } from './pull-loop.ts';
import { QueueLocks } from './queue-locks.ts';
import type { QueueOwnership } from './rebalance.ts';
import { encodeSendBackHeader } from './send-back-header.ts';
import { requireSameOrder, subscriptionOf, type SubscribeOptions } from './subscribe-arguments.ts';

const SEND_BACK_TIMEOUT_MS = 5000;
const REDELIVERY_MS = 5000;
/** Time for which a shutdown waits until the last records of the message trace are stored. */
const TRACE_GRACE_MS = 1000;
/** Time for which a shutdown waits for the handlers of ordered messages after it has aborted their `signal`. */
const ABORT_GRACE_MS = 1000;

/**
 * A consumer that reads whole queues and calls a handler for their messages, also exported as `Consumer`. Use
 * it instead of a `Worker` for the highest rate, for state per queue, for broadcasting, or with RocketMQ's
 * brokers.
 *
 * The members of a consumer group divide the queues among themselves, so at most one member per queue has
 * work. They must all have the same subscriptions. Messages are delivered at least once: a member regularly
 * commits the offset of the first unfinished message of each queue, and after a crash the messages from there
 * on come again. Failed messages are retried, except with broadcasting.
 *
 * A new group starts with the oldest stored message, unless you set `consumeFromWhere`.
 *
 * @example
 * ```ts
 * import { Consumer } from '@ledgermq/client';
 *
 * const consumer = new Consumer('analytics');
 * consumer.subscribe('orders', ({ body }) => console.log('counted', body.toString()));
 * await consumer.start();
 * process.once('SIGTERM', () => void consumer.shutdown());
 * ```
 */
export class DefaultMQPushConsumer extends EventEmitter<ConsumerEvents> implements AsyncDisposable {
  readonly #config: PushConsumerConfig;
  readonly #member: GroupMember;
  readonly #consume: ConsumeService;
  readonly #locks: QueueLocks;
  readonly #life: Lifecycle;
  #listener: MessageListener | null = null;
  /** Null unless it is enabled and the consumer was started. */
  #trace: MessageTrace | null = null;
  #suspended = false;

  /**
   * @param consumerGroup a name that all members of the group share.
   * @throws MQClientException with all errors in the options.
   */
  constructor(consumerGroup: string, options: PushConsumerOptions = {}) {
    super();
    const ports = portsOf(options);
    const { clock } = ports;
    const config = parseConsumerOptions(consumerGroup, options, ports);
    const { signal } = config;
    this.#config = config;
    const isShared = config.messageModel === 'CLUSTERING';
    const isLocked = (topic: string): boolean =>
      isShared && (this.#member.subscriptions.get(topic)?.order ?? 'none') !== 'none';
    this.#consume = new ConsumeService({
      ...config,
      clock,
      redeliveryMs: REDELIVERY_MS,
      trace: () => this.#trace,
      listenerFor: (source, message) =>
        this.#member.subscriptions.listenerOf(source.queue.topic, message) ?? this.#listener,
      orderOf: (source, message) =>
        this.#member.subscriptions.of(source.queue.topic, message)?.order ?? 'none',
      mayConsume: (queue) => !isShared || isRetryTopic(queue.topic) || this.#locks.holds(queue),
      sendBack: isShared ? (message, failure) => this.#sendBack(message, failure) : null,
    });
    const drain = (loop: PullLoop): Promise<void> => this.#consume.close(loop, config.handoverTimeout);
    const ownership: QueueOwnership = {
      lock: (queue) => this.#locks.lock(queue),
      close: drain,
      unlock: (queues) => this.#locks.unlock(queues),
    };
    this.#member = new GroupMember(
      config,
      {
        polls: false,
        assignedQueues: () => null,
        deliver: (delivery) => this.#consume.deliver(delivery),
        isPaused: () => this.#suspended,
        offsetToCommit: (loop) => loop.committedOffset,
        ownershipOf: (topic) => (isLocked(topic) ? ownership : null),
        drain,
        onChange: (change, queues) => emitSafely(this, config, change, queues),
        onHealth: (health) => emitSafely(this, config, 'health', health),
        onTick: () => this.#locks.check(),
      },
      ports,
    );
    const { requests, rebalance } = this.#member;
    this.#locks = new QueueLocks({
      config,
      requests,
      clock,
      isRunning: () => !this.#life.stopped,
      onLost: (queue) => void rebalance.lost(queue),
    });
    this.#life = new Lifecycle({
      callbacks: config.callbacks,
      member: this.#member,
      signal,
      prepare: () => {
        this.#prepare();
        if (config.enableMsgTrace) this.#trace ??= this.#member.membership.createTrace(ports);
      },
      stop: (graceMs) =>
        this.#member.shutdown({
          finish: () => this.#finish(graceMs),
          release: (ended) => this.#release(ended),
        }),
    });
  }

  /**
   * Subscribes to a topic. After `start`, a further call changes the selector.
   * The messages go to the listener of `registerMessageListener`. All members of a group must have the same subscriptions.
   *
   * @param selector `*` (default), tags separated by `||`, `MessageSelector.bySql`, or options such as
   *   `{ order: 'key' }`.
   * @throws MQClientException for an invalid topic or selector.
   */
  subscribe(topic: string, selector?: string | MessageSelector | SubscribeOptions): this;
  /**
   * Subscribes to all messages of a topic. A topic has one handler. The handler gets one message per call; up to `concurrency`
   * calls run at the same time. All members of a group must have the same subscriptions.
   *
   * @throws MQClientException for an invalid topic.
   */
  subscribe<T = Buffer>(topic: string | Topic<T, unknown>, handler: MessageHandler<T>): this;
  /**
   * Subscribes to a topic with a filter or an order. After `start`, a call with the same
   * handler changes the filter. The handler gets one
   * message per call; up to `concurrency` calls run at the same time. All members of a group must have the
   * same subscriptions.
   *
   * @param selector tags separated by `||`, `MessageSelector.bySql`, or options such as `{ order: 'key' }`.
   * @throws MQClientException for an invalid topic or selector.
   */
  subscribe<T = Buffer>(
    topic: string | Topic<T, unknown>,
    selector: string | MessageSelector | SubscribeOptions,
    handler: MessageHandler<T>,
  ): this;
  subscribe<T>(
    topic: string | Topic<T, unknown>,
    second?: string | MessageSelector | SubscribeOptions | MessageHandler<T>,
    third?: MessageHandler<T>,
  ): this {
    const { subscriptions, clock } = this.#member;
    const asked = subscriptionOf(topic, second, third, this.#config.orderly ? 'queue' : 'none');
    if (this.#life.started) requireSameOrder(subscriptions, asked);
    subscriptions.subscribe(asked, clock.now(), this.#life.wasStarted);
    void this.#life.whenRunning(() => this.#member.changed());
    return this;
  }

  /**
   * Sets the listener for all topics that were subscribed to without a handler. It gets up to
   * `consumeMessageBatchMaxSize` messages per call.
   */
  registerMessageListener(listener: MessageListenerConcurrently): this {
    this.#listener = { type: 'batch', handle: listener };
    return this;
  }

  /**
   * Looks for the cluster until the timeout, and resolves when this member has its first queues and has started pulling. Topics
   * that do not exist yet are consumed as soon as they do. Can be called again after an error.
   *
   * @throws MQClientException without a subscription or listener, RemotingConnectException if no name server responds,
   *   MQBrokerException if a broker rejects an SQL92 expression.
   */
  async start(options: StartOptions = {}): Promise<this> {
    await this.#life.start(options);
    return this;
  }

  /** Whether this consumer works, and why not. Sends no request. The event `health` reports changes. */
  health(): ConsumerHealth {
    return this.#member.membership.health.current;
  }

  /** Pauses pulling and handler calls until `resume`. Running handlers continue. */
  suspend(): void {
    this.#suspended = true;
    this.#consume.suspend();
    for (const loop of this.#member.rebalance.loops()) loop.suspend();
    this.#member.membership.health.setSuspended(true);
  }

  /** Continues pulling and calling handlers after `suspend`. */
  resume(): void {
    this.#suspended = false;
    this.#consume.resume();
    for (const loop of this.#member.rebalance.loops()) loop.resume();
    this.#member.membership.health.setSuspended(false);
  }

  /**
   * Stops pulling, aborts the `stopping` signal of running handlers, waits for them, commits offsets, leaves the group and closes all
   * connections. Other members receive the remaining messages. Rejects only for invalid options, after the shutdown.
   */
  shutdown(options: ShutdownOptions = {}): Promise<void> {
    return this.#life.shutdown(options);
  }

  /** Calls `shutdown` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  #prepare(): void {
    const { subscriptions, clock } = this.#member;
    const { consumerGroup, messageModel } = this.#config;
    const retryTopic = retryTopicOf(consumerGroup);
    const asked = subscriptions.all().filter(({ topic }) => topic !== retryTopic);
    const mute = asked.find(({ listener }) => listener === null && this.#listener === null);
    if (asked.length === 0 || mute !== undefined) {
      const why = mute === undefined ? 'no subscription' : `no message listener for the topic ${mute.topic}`;
      throw badOptions(why);
    }
    if (messageModel === 'CLUSTERING') subscriptions.set({ topic: retryTopic }, clock.now());
  }

  async #finish(graceMs: number): Promise<boolean> {
    const { rebalance, clock } = this.#member;
    const endsAt = clock.monotonic() + graceMs;
    const catchUpMs = Math.min(graceMs, this.#config.handoverTimeout);
    // The timers of the member have stopped, but running handlers still rely on their locks.
    const renewal = new RepeatingTimer(clock, TICK_MS, () => this.#locks.check());
    const closed = rebalance.ownedLoops().map((loop) => this.#consume.close(loop, catchUpMs));
    this.#consume.announceStop();
    await atMost(clock, catchUpMs, Promise.all(closed));
    this.#consume.stop();
    const ended = await this.#consume.idle(Math.max(0, endsAt - clock.monotonic()));
    renewal.stop();
    if (!ended) {
      this.#config.logger.warn({ ms: graceMs }, 'message handlers are still running at shutdown');
    }
    if (this.#trace !== null) await atMost(clock, TRACE_GRACE_MS, this.#trace.stop());
    return ended;
  }

  /** A queue whose handler is still running stays locked until the lock expires at the broker. */
  async #release(ended: boolean): Promise<void> {
    const { rebalance, clock } = this.#member;
    if (!ended) rebalance.revokeClosing();
    const closed = Promise.all([
      rebalance.closed(),
      ...rebalance
        .loops()
        .filter(({ queue }) => this.#consume.isBusy(queue))
        .map((loop) => this.#consume.close(loop)),
    ]);
    await (ended ? closed : atMost(clock, ABORT_GRACE_MS, closed));
    const locked = this.#locks.queues();
    const busy = locked.filter((queue) => this.#consume.isBusy(queue));
    if (busy.length > 0) {
      this.#config.logger.warn(
        { messageQueues: busy },
        'queues stay locked because their handlers are still running',
      );
    }
    await this.#locks.unlock(locked.filter((queue) => !busy.includes(queue)));
  }

  async #sendBack(message: MessageExt, failure: Failure): Promise<void> {
    const { consumerGroup, maxReconsumeTimes } = this.#config;
    const header = encodeSendBackHeader(consumerGroup, message, maxReconsumeTimes, failure);
    const command = createRequest(RequestCode.CONSUMER_SEND_MSG_BACK, header);
    const limits = { timeoutMs: SEND_BACK_TIMEOUT_MS };
    const response = requireSuccess(await this.#member.requests.request(message.brokerName, command, limits));
    const isExhausted = maxReconsumeTimes >= 0 && message.reconsumeTimes >= maxReconsumeTimes;
    // RocketMQ brokers do not report that their own limit was reached.
    if (failure.final || isExhausted || response.extFields['deadLetter'] === 'true') {
      reportDeadLetter(this, this.#config, message, failure);
    } else {
      this.#member.rebalance.expectQueueOf(retryTopicOf(consumerGroup), message.brokerName);
    }
  }
}
