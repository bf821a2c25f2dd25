import { EventEmitter } from 'node:events';
import type { TimerHandle } from '@ledgermq/platform';
import { emitSafely, reportDeadLetter } from '../consumer/consumer-events.ts';
import { type Failure, failureOfError } from '../consumer/failure.ts';
import { Lifecycle } from '../consumer/lifecycle.ts';
import { ListenerCalls, messageDetails } from '../consumer/listener-calls.ts';
import type { MessageHandler } from '../consumer/message-listener.ts';
import type { MessageSelector } from '../consumer/message-selector.ts';
import { requireSameOrder, subscriptionOf, type SubscribeOptions } from '../consumer/subscribe-arguments.ts';
import type { ConsumerHealth } from '../health/consumer-health.ts';
import { MessageExt } from '../message/message-ext.ts';
import { nameOf, type Topic } from '../message/topic.ts';
import type { ShutdownOptions, StartOptions } from '../options/config.ts';
import { badOptions, shutDownError, asError } from '../errors.ts';
import { portsOf } from '../options/ports-option.ts';
import { atMost } from '../network/silence.ts';
import type { OutgoingMessage } from '../producer/outgoing-message.ts';
import type { MessageTrace } from '../trace/message-trace.ts';
import { Backlog } from './backlog.ts';
import { CallForecast } from './call-forecast.ts';
import { Isolation } from './isolation.ts';
import { LeaseMember, type LeaseRole } from './lease-member.ts';
import {
  parseWorkerOptions,
  type LeaseEvents,
  type WorkerConfig,
  type WorkerOptions,
} from './lease-options.ts';
import { LeaseRenewal } from './lease-renewal.ts';
import { type Lease, leaseLost } from './lease.ts';
import { clientFaultIn, type FailureCause, isInterruption, OutageCheck } from './outside-causes.ts';
import { Overruns } from './overruns.ts';
import { ReadAhead } from './read-ahead.ts';
import type { Settled } from './settler.ts';
import { causeOfStep } from './step-sender.ts';
import { StepContext, type WorkerHandler } from './worker-context.ts';

/** Time for which a shutdown waits until the last records of the message trace are stored. */
const TRACE_GRACE_MS = 1000;
/** The time after which a message is delivered again if its failure has a `FailureCause`, and so does not count. */
const UNCOUNTED_PAUSE_MS = 5_000;
/** The same for a failure that lasts until an operator acts. Each delivery repeats the side effects of the handler. */
const MISPLACED_PAUSE_MS = 60_000;
/** The duration from which a call may have blocked the event loop, as the next one may too. */
const LONG_CALL_MS = 50;

/**
 * A consumer that calls a handler for each message. Use it for work that must get done even if a process
 * crashes, and that you want to spread over several processes. It is the consumer to begin with.
 *
 * Workers with the same consumer group share the messages. The broker leases each message to one worker that
 * has room, which hides it from the others. So a group can have more workers than queues, and a slow handler
 * delays no other message, unless the subscription has an `order`.
 *
 * When the handler resolves, the worker acknowledges the message. When it throws, the message is retried, and
 * becomes a dead letter after its last retry. Messages are delivered at least once, so a handler must be
 * idempotent. A handler that a service tells to slow down returns `{ throttleFor }`, which pauses the group
 * and costs no retry. By default, a new group starts with the oldest stored message.
 *
 * @example
 * ```ts
 * import { Worker } from '@ledgermq/client';
 *
 * const worker = new Worker('packers', { concurrency: 50 });
 * worker.subscribe('orders', async (message) => {
 *   console.log('packing', message.body.toString());
 * });
 * await worker.start();
 * process.once('SIGTERM', () => void worker.shutdown());
 * ```
 */
export class Worker extends EventEmitter<LeaseEvents> implements AsyncDisposable {
  readonly #config: WorkerConfig;
  readonly #member: LeaseMember;
  readonly #calls: ListenerCalls;
  readonly #backlog: Backlog;
  readonly #isolation: Isolation;
  readonly #renewal: LeaseRenewal;
  readonly #overruns: Overruns;
  readonly #outages: OutageCheck;
  readonly #readAhead: ReadAhead = new ReadAhead();
  readonly #forecast: CallForecast = new CallForecast();
  readonly #life: Lifecycle;
  /** The message trace. Null unless it is enabled and the worker was started. */
  #trace: MessageTrace | null = null;
  #running = 0;
  /** Messages that wait for a running one of their key. */
  #following = 0;
  #surplusTimer: TimerHandle | null = null;
  /** Calls of `#pump` that are scheduled. */
  #laterPumps = 0;
  #hurriedAt = -Infinity;
  #hasLeft = false;
  #pumping = false;
  #suspended = false;
  #stopping = false;

  /**
   * @param consumerGroup a name that all members of the group share.
   * @throws MQClientException with all errors in the options.
   */
  constructor(consumerGroup: string, options: WorkerOptions = {}) {
    super();
    const ports = portsOf(options);
    const { clock } = ports;
    const config = parseWorkerOptions(consumerGroup, options, ports);
    this.#config = config;
    this.#overruns = new Overruns(config);
    const role: LeaseRole = {
      room: () => this.#room(),
      batchMin: () => Math.min(this.#backlog.size, Math.floor(this.#readAhead.recent(clock.monotonic()) / 2)),
      isRoomGrowing: () => this.#forecast.isActive(clock.monotonic(), this.#member.intake.roundTripMs),
      usesStandby: true,
      deliver: (leases) => this.#deliver(leases),
      onHealth: (health) => emitSafely(this, config, 'health', health),
      runMax: () => this.#readAhead.runMax,
      repeatLeaseTime: () => this.#overruns.leaseTime,
      isBusy: () => this.#running > 0,
      createMessage: (body, at, brokerName, topic, codecOf) =>
        new MessageExt(body, at, brokerName, topic, codecOf),
    };
    this.#member = new LeaseMember(config, role, ports);
    const { nameServers, connections } = this.#member.membership.core;
    this.#outages = new OutageCheck(nameServers, connections);
    this.#calls = new ListenerCalls(
      {
        ...config,
        clock,
        trace: () => this.#trace,
        listenerFor: ({ queue }) => this.#member.subscriptions.get(queue.topic)?.listener ?? null,
      },
      () => this.#pump(),
    );
    this.#backlog = new Backlog(clock, () => this.#member.intake.refill());
    this.#isolation = new Isolation({
      clock,
      leaseTime: config.leaseTime,
      extendsLeases: true,
      isBusy: role.isBusy,
      hasRoom: () => this.#calls.hasRoom && !this.#suspended && !this.#stopping,
      run: (lease) => this.#run(lease, clock.monotonic()),
      changed: () => {
        this.#pump();
        this.#member.intake.refill();
      },
    });
    this.#renewal = new LeaseRenewal(config, clock, this.#overruns);
    this.#life = new Lifecycle({
      callbacks: config.callbacks,
      member: this.#member,
      signal: config.signal,
      prepare: () => {
        if (config.enableMsgTrace) this.#trace ??= this.#member.membership.createTrace(ports);
      },
      stop: (graceMs) => this.#stop(graceMs),
    });
  }

  /**
   * Subscribes to all messages of a topic. A topic has one handler. The handler gets one message per
   * call; up to `concurrency` calls run at the same time.
   *
   * @throws MQClientException for an invalid topic.
   */
  subscribe<T = Buffer>(topic: string | Topic<T, unknown>, handler: WorkerHandler<T>): this;
  /**
   * Subscribes to a topic with a filter or an order. After `start`, a call with the same
   * handler changes the filter. The handler gets one
   * message per call; up to `concurrency` calls run at the same time. If the members of a group have
   * different selectors, each gets only what its own accepts.
   *
   * @param selector tags separated by `||`, `MessageSelector.bySql`, or options such as `{ order: 'key' }`.
   * @throws MQClientException for an invalid topic or selector.
   */
  subscribe<T = Buffer>(
    topic: string | Topic<T, unknown>,
    selector: string | MessageSelector | SubscribeOptions,
    handler: WorkerHandler<T>,
  ): this;
  subscribe<T>(
    topic: string | Topic<T, unknown>,
    second: string | MessageSelector | SubscribeOptions | WorkerHandler<T>,
    third?: WorkerHandler<T>,
  ): this {
    const { subscriptions, clock } = this.#member;
    // `#run` gives each call a `WorkerContext`.
    const asked = subscriptionOf(
      topic,
      second as string | MessageHandler<T>,
      third as MessageHandler<T>,
      'none',
    );
    if (typeof asked.listener?.handle !== 'function')
      throw badOptions(`no handler for the topic ${nameOf(topic)}`);
    if (this.#life.started) requireSameOrder(subscriptions, asked);
    subscriptions.subscribe(asked, clock.now(), this.#life.wasStarted);
    void this.#life.whenRunning(() => this.#member.changed());
    return this;
  }

  /**
   * Looks for the cluster until the timeout, and resolves when the brokers have accepted the subscriptions. Topics that do not exist
   * yet are consumed as soon as they do, and a paused group when it is resumed. Can be called again after an error.
   *
   * @throws MQClientException without a subscription, or ERR_MQ_NOT_SUPPORTED if the brokers have no leases; RemotingConnectException if
   *   no name server responds; AccessDeniedException; MQBrokerException if a broker rejects an SQL92 expression.
   */
  async start(options: StartOptions = {}): Promise<this> {
    await this.#life.start(options);
    return this;
  }

  /** Whether this consumer works, and why not. Sends no request. The event `health` reports changes. */
  health(): ConsumerHealth {
    return this.#member.membership.health.current;
  }

  /** Takes no further messages until `resume`; other members get them. Running handlers continue. */
  suspend(): void {
    this.#suspended = true;
    this.#giveBackAll();
    this.#member.intake.cancelAll();
    this.#member.membership.health.setSuspended(true);
  }

  /** Takes messages again after `suspend`. */
  resume(): void {
    this.#suspended = false;
    this.#member.intake.refill();
    this.#member.membership.health.setSuspended(false);
  }

  /**
   * Gives back the messages that no handler has started, aborts the `stopping` signal of running handlers, waits for them, and closes
   * all connections. Rejects only for invalid options, after the shutdown.
   */
  shutdown(options: ShutdownOptions = {}): Promise<void> {
    return this.#life.shutdown(options);
  }

  /** Calls `shutdown` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  /** The number of further messages that this worker could use now: its free slots, plus what it leases ahead. */
  #room(): number {
    if (this.#suspended || this.#isolation.holdsBack || !this.#calls.hasMemory) return 0;
    const { size, messages } = this.#backlog;
    const free = this.#config.concurrency - this.#running;
    const { clock, intake } = this.#member;
    const now = clock.monotonic();
    const ahead = Math.max(
      this.#readAhead.count(now, size === 0, intake.roundTripMs),
      this.#forecast.count(now, intake.roundTripMs),
    );
    // A long run takes one slot, and must not keep other keys from the rest.
    return Math.max(free - size, free + ahead - messages - this.#following);
  }

  #deliver(received: readonly Lease[]): void {
    const leases = this.#overruns.withoutRepeats(received, this.#member.clock.monotonic());
    if (leases[0]?.isSuspect === true) this.#isolation.add(leases[0]);
    else this.#backlog.add(leases);
    if (this.#suspended || this.#stopping) this.#giveBackAll();
    else this.#pump();
    if (this.#backlog.size > 0 && this.#laterPumps === 0) this.#watchSurplus();
  }

  #watchSurplus(ms: number = this.#readAhead.patienceMs): void {
    this.#surplusTimer ??= this.#member.clock.setTimer(ms, this.#shedSurplus);
  }

  /**
   * Gives prefetched messages back, unless handlers are ending quickly or are about to end. An idle member
   * can start them sooner.
   */
  readonly #shedSurplus = (): void => {
    const { clock, intake } = this.#member;
    this.#surplusTimer = null;
    const now = clock.monotonic();
    if (this.#backlog.size === 0 || this.#laterPumps > 0 || this.#readAhead.recent(now) > 0) return;
    const patienceMs = this.#forecast.patienceMs(now);
    if (patienceMs === 0) intake.refuseMore();
    const leftMs = this.#backlog.giveBackAfter(patienceMs, now);
    if (leftMs !== null) this.#watchSurplus(leftMs);
  };

  #giveBackAll(): void {
    if (this.#surplusTimer !== null) this.#member.clock.clearTimer(this.#surplusTimer);
    this.#surplusTimer = null;
    this.#backlog.giveBackAll();
    this.#isolation.giveBackAll();
  }

  /** Starts handlers for prefetched messages while slots are free. */
  #pump(): void {
    if (this.#pumping || this.#stopping) return;
    this.#pumping = true;
    this.#isolation.advance();
    while (this.#calls.hasRoom && this.#backlog.size > 0 && !this.#isolation.holdsBack) {
      const now = this.#member.clock.monotonic();
      const lease = this.#backlog.take(now);
      if (lease === null || !this.#isolation.admits(lease, now)) continue;
      // Slow calls begin in callbacks of their own. Otherwise all could pass an `await` and compute before the first has ended.
      const due = this.#readAhead.isQuick
        ? 0
        : Math.min(this.#backlog.size, this.#config.concurrency - this.#running - 1);
      for (; this.#laterPumps < due; this.#laterPumps += 1) this.#member.clock.immediate(this.#pumpLater);
      this.#run(lease, now);
      if (due > 0) break;
    }
    this.#pumping = false;
  }

  readonly #pumpLater = (): void => {
    this.#laterPumps -= 1;
    this.#pump();
    if (this.#backlog.size > 0 && this.#laterPumps === 0) this.#watchSurplus();
  };

  /**
   * Renews leases and sends settlements at once after a long call. Handlers that compute one after the other
   * would keep timers and sockets waiting for their total time.
   */
  #hurry(startedAt: number, now: number): void {
    if (now - Math.max(startedAt, this.#hurriedAt) < LONG_CALL_MS) return;
    this.#hurriedAt = now;
    this.#renewal.renew(now);
    this.#member.hurry();
  }

  /** Calls the handler for one message, and settles its lease when the call has ended. */
  #run(lease: Lease, startedAt: number): void {
    const { clock } = this.#member;
    let hasEnded = false;
    this.#renewal.start(startedAt);
    this.#running += 1;
    const isFollowed = this.#forecast.begun(startedAt);
    this.#following += lease.runLength - 1;
    if (!lease.isSuspect) this.#isolation.begun(startedAt);
    const finish = (failure: Failure | null, isSettled: boolean, cause: FailureCause | null = null): void => {
      const now = clock.monotonic();
      const hasSucceeded = failure === null && this.#countsSuccess(lease);
      hasEnded = true;
      this.#running -= 1;
      this.#following -= lease.runLength - 1;
      this.#isolation.ended(lease);
      this.#renewal.delete(lease, now);
      if (lease.hasOverrun) this.#overruns.ended(lease, hasSucceeded, now);
      this.#readAhead.finished(startedAt, now, failure === null);
      this.#forecast.ended(startedAt, now, isFollowed);
      this.#member.intake.refill();
      const { follower } = lease;
      lease.follower = null;
      if (failure !== null || lease.isLost || this.#suspended || this.#stopping) follower?.giveBack();
      else if (follower !== null) this.#backlog.continueRun(follower);
      if (hasSucceeded && !isSettled) lease.settle('acknowledge', this.#acknowledged);
      else if (failure?.throttles === true) lease.throttle(failure.retryAfterMs ?? 0, null);
      else if (failure !== null && !lease.isLost) this.#failed(lease, failure, cause);
      this.#hurry(startedAt, now);
    };
    const ended = (failure: Failure | null): void => {
      const fault = failure === null || failure.final ? undefined : clientFaultIn(failure.error);
      let ending: Promise<void>;
      if (fault !== undefined && !this.#stopping) {
        ending = this.#outages
          .causeOf(fault, lease.message.topic)
          .then((cause) => finish(failure, false, cause));
      } else if (failure !== null || lease.outputs === null || !this.#countsSuccess(lease)) {
        finish(failure, false, fault === undefined ? null : 'transient');
        return;
      } else ending = this.#step(lease, lease.outputs, finish);
      this.#renewal.add(lease);
      this.#calls.occupy(ending);
      this.#hurry(startedAt, clock.monotonic());
    };
    const createContext = (stopping: AbortSignal): StepContext =>
      new StepContext(lease, stopping, this.#member.steps.encode);
    this.#calls.run({
      source: lease,
      messages: [lease.message],
      ordered: false,
      mayThrottle: true,
      createContext,
      ended,
    });
    if (!hasEnded) this.#renewal.add(lease);
  }

  /**
   * Whether a handler that has returned is acknowledged. That is also so after the end of its lease, unless
   * its signal was aborted or the worker has left.
   */
  #countsSuccess(lease: Lease): boolean {
    return !lease.isAborted && !this.#hasLeft;
  }

  /**
   * Stores the outputs of a handler with its acknowledgement. The message keeps its slot and its lease until
   * then. The next message of its run must wait too, because its acknowledgement would also acknowledge this
   * one. Never rejects.
   */
  async #step(
    lease: Lease,
    outputs: readonly OutgoingMessage[],
    finish: (failure: Failure | null, isSettled: boolean, cause?: FailureCause | null) => void,
  ): Promise<void> {
    const { logger } = this.#config;
    const result = await this.#member.steps.complete(lease, outputs).catch(asError);
    if (result instanceof Error) {
      logger.warn(
        { ...messageDetails(lease.message), error: String(result) },
        'the outputs of a handler were not stored',
      );
      finish(failureOfError(result), false, causeOfStep(result));
      return;
    }
    if (result === 'stale') {
      logger.warn(
        messageDetails(lease.message),
        'a handler ended after its lease, so its outputs were dropped',
      );
      lease.lose(leaseLost(lease));
    }
    finish(null, result !== 'unacknowledged');
  }

  readonly #acknowledged: Settled = (result, message) => {
    if (result !== 'stale') return;
    const text = 'a message was processed after its lease had ended, so it is processed twice';
    this.#config.logger.warn(messageDetails(message), text);
  };

  #failed(lease: Lease, failure: Failure, cause: FailureCause | null): void {
    const { error, timedOut = false } = failure;
    const isUndecided = !failure.final && failure.retryAfterMs === null;
    const retryAfterMs = (timedOut ? this.#timeToEnd(lease) : null) ?? failure.retryAfterMs;
    const settled: Settled = (result) => {
      if (result === 'dead-letter') reportDeadLetter(this, this.#config, lease.message, failure);
    };
    if (this.#stopping && (cause !== null || (isUndecided && isInterruption(error)))) lease.giveBack();
    else if (cause === 'outage') lease.giveBack(UNCOUNTED_PAUSE_MS);
    else if (cause === 'misplaced') lease.giveBack(MISPLACED_PAUSE_MS);
    else if (cause === 'transient') lease.failWithGrace(failure, UNCOUNTED_PAUSE_MS, settled);
    else lease.fail({ ...failure, retryAfterMs }, settled);
  }

  /**
   * The time that an aborted handler has to end before its message goes to another handler. Null unless
   * running both could break an order.
   */
  #timeToEnd(lease: Lease): number | null {
    return lease.isOrdered ? this.#config.leaseTime : null;
  }

  async #stop(graceMs: number): Promise<void> {
    const { clock } = this.#member;
    this.#stopping = true;
    this.#member.stopReceiving();
    this.#giveBackAll();
    // A handler that has called `shutdown` itself counts as running only when it has returned its promise.
    await Promise.resolve();
    this.#calls.stop();
    if (!(await this.#calls.idle(graceMs)))
      this.#config.logger.warn({ ms: graceMs }, 'message handlers are still running at shutdown');
    this.#calls.abandon();
    this.#hasLeft = true;
    for (const lease of this.#renewal.stop()) {
      lease.lose(shutDownError());
      lease.giveBack(this.#timeToEnd(lease) ?? 0);
    }
    if (this.#trace !== null) await atMost(clock, TRACE_GRACE_MS, this.#trace.stop());
    await this.#member.leave();
  }
}
