import { sleep, type Clock } from '@ledgermq/platform';
import {
  decodeCommand,
  SysFlag,
  UniqKeyGenerator,
  type Frame,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import { abortedBeforeSend, onAbort } from '../network/abort-signal.ts';
import { tagFault } from '../message/tag.ts';
import type { BrokerRequests } from '../network/broker-requests.ts';
import { isRocketMQ4, notInRocketMQ4 } from '../network/broker-version.ts';
import { ClientCore, type CoreEvents } from '../network/client-core.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import { SHUTDOWN_GRACE_MS, START_OPTIONS, START_TIMEOUT_MS } from '../options/config.ts';
import type { ShutdownOptions, StartOptions } from '../options/config.ts';
import { asError, RemotingTooMuchRequestException, shutDownError } from '../errors.ts';
import { OpenAttempts } from '../network/open-attempts.ts';
import { HedgePolicy } from '../network/hedge-policy.ts';
import { requireNames } from '../options/option-names.ts';
import { portsOf } from '../options/ports-option.ts';
import { replicasInOrder } from '../network/replica-choice.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import { requireTimeout } from '../network/deadline.ts';
import { atMost } from '../network/silence.ts';
import { isObserved, observe } from '../options/telemetry.ts';
import { MessageTrace } from '../trace/message-trace.ts';
import { orAborted } from './abortable.ts';
import { SEND_OPTION_HINTS } from './foreign-fields.ts';
import { FlightLimit } from './flight-limit.ts';
import { KeyOrder, type OpenFrame, type KeyPosition } from './key-order.ts';
import { LoopStalls } from '../network/loop-stalls.ts';
import { fieldsOf, readMessage, shownAs, snapshotOf } from './message-input.ts';
import { argumentFault } from './typed-message.ts';
import { newerFeatureOf } from './newer-feature.ts';
import { OpenSend } from './open-send.ts';
import {
  badMessage,
  encodeMessage,
  type MessageInit,
  type OutgoingMessage,
  type ProtocolMarks,
} from './outgoing-message.ts';
import {
  parseProducerOptions,
  SEND_OPTIONS,
  type ProducerConfig,
  type ProducerOptions,
  type SendOptions,
} from './producer-options.ts';
import { isKeyed, isQueueFixed, noRoute, QueueSelector, selectionOf } from './queue-selector.ts';
import { groupsDown, RouteFinder } from './route-finder.ts';
import { encodeSingle, SendSigner } from './send-frame.ts';
import { Deadline, type TimeLimit } from './send-deadline.ts';
import type { PendingSend, SendResult } from './pending-send.ts';
import { SendOperation, type SendOperationPorts } from './send-operation.ts';
import { SendWindows } from './send-window.ts';
import { needsOwnFrame, TurnBatcher } from './turn-batcher.ts';

/** Interval for checking whether a shutdown still has to wait. */
const SHUTDOWN_LOOK_MS = 100;
/** Time without contact to any broker after which a shutdown gives up pending sends. */
const NO_CONTACT_MS = 1000;
/** Interval at which a one-way send checks whether its connection has room. */
const CONGESTED_LOOK_MS = 5;

/** Answers a request of a broker. */
export type RequestHandler = (request: RemotingCommand, connection: Connection) => void;

/** Sends messages and, for some kinds of producers, answers requests of brokers. */
export class Sender {
  readonly config: ProducerConfig;
  readonly core: ClientCore;
  readonly requests: BrokerRequests;
  readonly clock: Clock;
  readonly #clientPorts: ClientPorts;
  readonly #keys: UniqKeyGenerator;
  readonly #batcher: TurnBatcher | null;
  readonly #ports: SendOperationPorts;
  readonly #queues: QueueSelector;
  readonly #routes: RouteFinder;
  readonly #flight: FlightLimit;
  readonly #keyOrder: KeyOrder;
  readonly #stalls: LoopStalls;
  readonly #windows: SendWindows;
  /** Of the sends without a `timeout`. */
  readonly #timeLimit: TimeLimit;
  readonly #openAttempts: OpenAttempts;
  readonly #handlers: Map<number, RequestHandler> = new Map();
  /** Addresses that one-way sends were written to. */
  readonly #onewayTo: Set<string> = new Set();
  /** Null unless it is enabled and the producer was started. */
  #trace: MessageTrace | null = null;
  #started = false;
  #warnedOfTag = false;
  #warnedOfDeduplicationKey = false;
  #stopping: Promise<void> | null = null;
  #stopListening: () => void = noop;

  constructor(producerGroup: string, options: ProducerOptions) {
    const ports = portsOf(options);
    const { clock, random } = ports;
    this.clock = clock;
    this.#clientPorts = ports;
    this.config = parseProducerOptions(producerGroup, options, ports);
    this.#queues = new QueueSelector(this.config.batch?.maxMessages ?? 1, { clock, random });
    this.#flight = new FlightLimit(
      this.config.maxInFlight,
      clock,
      this.config.maxInFlightBytes,
      () => this.#windows.storedAt,
      () => this.#windows.failure,
    );
    this.#stalls = new LoopStalls(clock, () => this.#flight.size > 0 && !this.core.stopped.aborted);
    const source = options.retryDeadline === undefined ? 'default' : 'retryDeadline';
    this.#timeLimit = { source, ms: this.config.retryDeadline, stalls: this.#stalls };
    this.#keys = new UniqKeyGenerator({
      fillRandom: (target) => ports.process.fillUnique(target),
      now: () => clock.now(),
    });
    const events: CoreEvents = {
      onServerRequest: (frame, connection) => this.#onServerRequest(frame, connection),
    };
    const groups = { producerDataSet: [{ groupName: producerGroup }], consumerDataSet: [] };
    this.core = new ClientCore(this.config, () => groups, events, ports);
    const { connections, routes, stopped } = this.core;
    this.requests = this.core.requests;
    this.#routes = new RouteFinder({ core: this.core, requests: this.requests, clock });
    const { sendMsgTimeout } = this.config;
    const hedging = new HedgePolicy();
    this.#openAttempts = new OpenAttempts({
      connections,
      routes,
      hedging,
      clock,
      timeoutMs: sendMsgTimeout,
    });
    const otherQueue = (topic: string, ...failed: string[]): MessageQueue | null =>
      this.#queues.onOtherBroker(routes.peek(topic), ...failed);
    this.#windows = new SendWindows({
      clock,
      stalls: this.#stalls,
      batch: this.config.batch,
      hasBacklog: () => this.#flight.hasWaiters,
      responseMs: () => Math.min(2 * hedging.usualMs, sendMsgTimeout),
      // A frame would come back from a group that is down, and pass the window.
      otherQueue: (topic, brokerName) => {
        const other = otherQueue(topic, brokerName);
        const master = other === null ? null : routes.masterOf(other.brokerName);
        return master === null || connections.isSilent(master) ? null : other;
      },
      start: (queue, sends, share) =>
        new SendOperation(this.#ports, queue, sends, share).start(share.startedAt),
    });
    this.#ports = {
      producerGroup,
      signer: this.config.credentials === null ? null : new SendSigner(this.config.credentials),
      sendMsgTimeout,
      connections,
      routes,
      openAttempts: this.#openAttempts,
      hedging,
      clock,
      random,
      stalls: this.#stalls,
      windows: this.#windows,
      otherQueue,
      isStopped: () => stopped.aborted,
      nameServers: this.core.nameServers,
      keyIgnored: (brokerName) => {
        const text = 'a broker ignores deduplication keys: it is RocketMQ';
        if (!this.#warnedOfDeduplicationKey) this.config.logger.warn({ brokerName }, text);
        this.#warnedOfDeduplicationKey = true;
      },
    };
    const ship = (queue: MessageQueue, sends: readonly PendingSend[]): void =>
      this.#windows.submit(queue, sends, clock.monotonic());
    this.#batcher = this.config.batch === null ? null : new TurnBatcher(this.config.batch, clock, ship);
    this.#keyOrder = new KeyOrder({
      clock,
      ship: (queue, send) => this.#ship(queue, send, clock.monotonic()),
      fits: (frame, queue, send) => this.#batcher?.fits(frame, queue, send) === true,
      failureAt: (queue) => this.#windows.of(queue).failure,
    });
  }

  async start(options: StartOptions): Promise<void> {
    requireNames(options, START_OPTIONS);
    const { timeout = START_TIMEOUT_MS } = options;
    requireTimeout(timeout);
    this.config.callbacks.start();
    this.#ensureStarted();
    await this.core.search(() => this.core.requireBrokers()).find(this.clock.monotonic() + timeout);
    void this.core.introduce();
  }

  /** An id that no other client uses. */
  newId(): string {
    return this.#keys.next();
  }

  /** Brokers send requests with this code to members of the producer group: those of its topics, or all of the cluster. */
  serve(code: number, handler: RequestHandler, of: 'topics' | 'cluster' = 'topics'): void {
    this.#handlers.set(code, handler);
    this.core.expectRequests(of);
  }

  /** Never throws. */
  send(given: MessageInit, asked: SendOptions, marks: ProtocolMarks | null = null): Promise<SendResult> {
    const { messageQueueSelector: select } = asked;
    if (select === undefined || argumentFault(given) !== null) return this.#readAndSend(given, asked, marks);
    // A selector gets the application's own object during this call. If it is asked later, that object may have changed.
    let snapshot: MessageInit;
    try {
      snapshot = snapshotOf(given);
    } catch (error) {
      return Promise.reject(asError(error));
    }
    let shown = given;
    const options: SendOptions = { ...asked, messageQueueSelector: (queues) => select(queues, shown) };
    const sending = this.#readAndSend(snapshot, options, marks);
    shown = shownAs(given, snapshot);
    return sending;
  }

  #readAndSend(given: MessageInit, options: SendOptions, marks: ProtocolMarks | null): Promise<SendResult> {
    const { openTelemetry, producerGroup, enableMsgTrace } = this.config;
    let message: MessageInit;
    try {
      message = readMessage(given, openTelemetry);
    } catch (error) {
      return Promise.reject(asError(error));
    }
    if (!enableMsgTrace && !isObserved('send')) return this.#send(message, options, marks);
    const send = (): Promise<SendResult> => this.#send(message, options, marks);
    const startedAt = enableMsgTrace ? this.clock.monotonic() : 0;
    const sending = isObserved('send') ? observe('send', { message, producerGroup }, send) : send();
    if (this.#trace !== null) {
      const fields = fieldsOf(message);
      void sending.then((result) => this.#record(fields, marks, result, startedAt), noop);
    }
    return sending;
  }

  #record(
    { topic, tags = '', keys = '', body, ...message }: MessageInit,
    marks: ProtocolMarks | null,
    { msgId, offsetMsgId, messageQueue }: SendResult,
    startedAt: number,
  ): void {
    const isHalf = marks !== null && (marks.sysFlag & SysFlag.TRANSACTION_PREPARED) !== 0;
    const isDelayed = (message.delayTimeLevel ?? message.delayTimeMs ?? message.deliverTimeMs) !== undefined;
    this.#trace?.published({
      topic,
      msgId,
      tags,
      keys: typeof keys === 'string' ? keys : keys.join(' '),
      brokerName: messageQueue.brokerName,
      bodyBytes: Buffer.byteLength(body),
      ms: this.clock.monotonic() - startedAt,
      kind: isHalf
        ? 'half'
        : isDelayed
          ? 'delayed'
          : message.shardingKey === undefined
            ? 'normal'
            : 'ordered',
      offsetMsgId,
    });
  }

  /** Sends synchronously if there is no need to wait, which is the usual case. */
  #send(message: MessageInit, options: SendOptions, marks: ProtocolMarks | null): Promise<SendResult> {
    const { signal } = options;
    try {
      this.#ensureStarted();
      if (signal?.aborted === true) throw abortedBeforeSend(signal);
      requireNames(options, SEND_OPTIONS, SEND_OPTION_HINTS);
      if (options.timeout !== undefined) requireTimeout(options.timeout);
      const encoded = this.#encode(message, marks, options.messageQueueSelector !== undefined);
      const now = this.clock.monotonic();
      const deadline = this.#newDeadline(options.timeout, now);
      const route = this.#routes.known(message.topic, isKeyed(message, options.messageQueueSelector));
      if (signal !== undefined || route === null || !this.#flight.tryEnter(encoded.body.length)) {
        return this.#sendWaiting(encoded, fieldsOf(message), { ...options }, deadline);
      }
      return this.#sendAtOnce(encoded, route, message, options, deadline, now);
    } catch (error) {
      return Promise.reject(asError(error));
    }
  }

  /** Not recorded in the message trace, because it is unknown whether the message was stored. */
  async sendOneway(given: MessageInit, options: object): Promise<void> {
    requireNames(options, {}, SEND_OPTION_HINTS);
    const { openTelemetry, producerGroup } = this.config;
    const message = readMessage(given, openTelemetry);
    const send = (): Promise<void> => this.#sendOneway(fieldsOf(message));
    return isObserved('send') ? observe('send', { message, producerGroup }, send) : send();
  }

  async #sendOneway(message: MessageInit): Promise<void> {
    this.#ensureStarted();
    const encoded = this.#encode(message, null, false);
    const deadline = this.#newDeadline(undefined, this.clock.monotonic());
    const bytes = encoded.body.length;
    if (!this.#flight.tryEnter(bytes))
      await this.#flight.enter(deadline, undefined, bytes, this.#keyOrder.movedAt);
    try {
      const route = await this.#routes.find(
        message.topic,
        () => deadline.at(this.clock.monotonic()),
        null,
        isKeyed(message),
        mayCreateTopic(encoded),
      );
      const queue = isQueueFixed(message, undefined)
        ? this.#queues.select(route, message, undefined)
        : this.#queues.next(route);
      const { connections, routes } = this.core;
      // Any replica forwards to the master.
      const [address] = replicasInOrder(routes, connections, queue.brokerName);
      if (address === undefined) throw noRoute(message.topic);
      const connection = await connections.get(address);
      const feature = newerFeatureOf(encoded);
      if (feature !== null && (await isRocketMQ4(connection)))
        throw badMessage(notInRocketMQ4(queue.brokerName, feature));
      if (connection.congested) await this.#roomOn(connection, deadline);
      const { producerGroup, signer } = this.#ports;
      connection.write(
        encodeSingle({ producerGroup, signer, queueId: queue.queueId, opaque: 0, oneway: true }, encoded),
      );
      this.#onewayTo.add(address);
    } finally {
      this.#flight.exit(bytes);
    }
  }

  /** No response slows one-way sends down, so they wait until earlier ones have left this process. */
  async #roomOn(connection: Connection, { earliest }: Deadline): Promise<void> {
    while (connection.congested && !connection.closed && this.clock.monotonic() < earliest)
      await sleep(this.clock, CONGESTED_LOOK_MS);
    if (!connection.congested && !connection.closed) return;
    const text = `${connection.remoteAddress} has not read the earlier messages`;
    throw new RemotingTooMuchRequestException(text, { outcome: 'unavailable' });
  }

  async routeOf(topic: string, { timeout, signal }: SendOptions = {}): Promise<TopicRoute> {
    if (timeout !== undefined) requireTimeout(timeout);
    this.#ensureStarted();
    const deadline = this.clock.monotonic() + (timeout ?? this.config.retryDeadline);
    return this.#routes.find(topic, deadline, signal ?? null);
  }

  shutdown({ grace = SHUTDOWN_GRACE_MS }: ShutdownOptions): Promise<void> {
    this.#stopping ??= this.#shutdown(grace);
    return this.#stopping;
  }

  async #shutdown(graceMs: number): Promise<void> {
    this.#stopListening();
    this.#batcher?.flush();
    const deadline = this.clock.monotonic() + graceMs;
    await this.#finishSends(graceMs);
    this.#openAttempts.stop();
    this.#stalls.stop();
    await this.#finishOneway(deadline);
    if (this.#trace !== null) await atMost(this.clock, NO_CONTACT_MS, this.#trace.stop());
    await this.core.stop({ producerGroup: this.config.producerGroup, consumerGroup: null });
  }

  /** Resolves when no send is pending, when the time is over, or when no broker can be reached. */
  async #finishSends(graceMs: number): Promise<void> {
    const finished = this.#flight.empty().then(() => true);
    const startedAt = this.clock.monotonic();
    let contactAt = startedAt;
    for (;;) {
      const now = this.clock.monotonic();
      if (this.core.hasContact) contactAt = now;
      const leftMs = Math.min(startedAt + graceMs, contactAt + NO_CONTACT_MS) - now;
      if (await atMost(this.clock, Math.min(SHUTDOWN_LOOK_MS, Math.max(0, leftMs)), finished)) return;
      if (leftMs > 0) continue;
      this.config.logger.warn({ sends: this.#flight.size }, 'sends were still pending at shutdown');
      return;
    }
  }

  /**
   * A node drops requests that it has not started when their connection breaks. It starts those of a connection in their order, so
   * its response to a later one shows that it has started all one-way sends.
   */
  async #finishOneway(deadline: number): Promise<void> {
    const leftMs = deadline - this.clock.monotonic();
    if (leftMs > 0)
      await Promise.all([...this.#onewayTo].map((address) => this.core.isAlive(address, leftMs)));
  }

  /** The caller must hold a slot, which the send releases. */
  #sendAtOnce(
    encoded: OutgoingMessage,
    route: TopicRoute,
    message: MessageInit,
    options: SendOptions,
    deadline: Deadline,
    now: number,
  ): Promise<SendResult> {
    let queue: MessageQueue;
    try {
      queue = this.#select(route, message, options);
    } catch (error) {
      this.#flight.exit(encoded.body.length);
      throw error;
    }
    return new Promise((resolve, reject) => {
      const queueFixed = isQueueFixed(message, options.messageQueueSelector);
      const position = this.#positionOf(message);
      const send = new OpenSend(encoded, queueFixed, deadline, this.#flight, position, resolve, reject);
      send.select = selectionOf(message, options.messageQueueSelector);
      if (position === null) this.#ship(queue, send, now);
      else position.ready(queue, send);
    });
  }

  /** For a send that needs to wait for a slot or a route, or that can be aborted. */
  async #sendWaiting(
    encoded: OutgoingMessage,
    message: MessageInit,
    options: SendOptions,
    deadline: Deadline,
  ): Promise<SendResult> {
    const { signal } = options;
    const bytes = encoded.body.length;
    const waits = !this.#flight.tryEnter(bytes);
    const position = this.#positionOf(message);
    let entered = !waits;
    try {
      if (waits) await this.#flight.enter(deadline, signal, bytes, this.#keyOrder.movedAt);
      entered = true;
      const known = this.#routes.known(message.topic, isKeyed(message, options.messageQueueSelector));
      const route =
        known ??
        (await this.#routes.find(
          message.topic,
          () => deadline.at(this.clock.monotonic()),
          signal ?? null,
          isKeyed(message, options.messageQueueSelector),
          mayCreateTopic(encoded),
        ));
      const queue = this.#select(route, message, options);
      const queueFixed = isQueueFixed(message, options.messageQueueSelector);
      const abortable = signal && { signal, wasWritten: false, leaveQueue: null };
      const settled = new Promise<SendResult>((resolve, reject) => {
        const send = new OpenSend(encoded, queueFixed, deadline, null, position, resolve, reject);
        send.abortable = abortable;
        send.select = selectionOf(message, options.messageQueueSelector);
        if (position === null) this.#ship(queue, send, this.clock.monotonic());
        else position.ready(queue, send);
      });
      return await (abortable === undefined ? settled : orAborted(settled, abortable));
    } finally {
      position?.withdraw();
      if (entered) this.#flight.exit(bytes);
    }
  }

  /** Sends that wait for a stopped broker group must leave slots for all others. */
  #select(route: TopicRoute, message: MessageInit, { messageQueueSelector }: SendOptions): MessageQueue {
    const queue = this.#queues.select(route, message, messageQueueSelector);
    const { keyQueues, publishQueues } = route;
    if (keyQueues !== publishQueues && this.#flight.isCrowded && !publishQueues.includes(queue))
      throw groupsDown(route.topic, [queue.brokerName]);
    return queue;
  }

  #newDeadline(timeout: number | undefined, now: number): Deadline {
    const stalls = this.#stalls;
    stalls.watch(now);
    return new Deadline(
      timeout === undefined ? this.#timeLimit : { source: 'timeout', ms: timeout, stalls },
      now,
    );
  }

  #positionOf({ topic, shardingKey }: MessageInit): KeyPosition | null {
    return shardingKey === undefined ? null : this.#keyOrder.join(topic, shardingKey);
  }

  #ship(queue: MessageQueue, send: PendingSend, now: number): OpenFrame | null {
    if (this.#batcher !== null && !needsOwnFrame(send)) return this.#batcher.add(queue, send);
    this.#windows.submit(queue, [send], now);
    return null;
  }

  #encode(message: MessageInit, marks: ProtocolMarks | null, hasSelector: boolean): OutgoingMessage {
    const reason = typeof message.tags === 'string' && !this.#warnedOfTag ? tagFault(message.tags) : null;
    if (reason !== null) {
      this.#warnedOfTag = true;
      this.config.logger.warn({ topic: message.topic, reason }, 'consumers may not be able to select a tag');
    }
    if (marks?.msgId !== undefined)
      return encodeMessage(message, marks.msgId, this.clock.now(), this.config, marks);
    return encodeMessage(message, this.#keys.next(), this.clock.now(), this.config, marks, hasSelector);
  }

  #ensureStarted(): void {
    const { signal } = this.config;
    if (this.#stopping !== null || signal?.aborted === true) throw shutDownError();
    if (this.#started) return;
    this.#started = true;
    this.core.start();
    if (this.config.enableMsgTrace) {
      this.#trace = new MessageTrace(this.core, this.#clientPorts, this.config.producerGroup);
    }
    if (signal !== null) this.#stopListening = onAbort(signal, () => void this.shutdown({}));
  }

  #onServerRequest(frame: Frame, connection: Connection): void {
    const request = decodeCommand(frame);
    this.#handlers.get(request.code)?.(request, connection);
  }
}

function mayCreateTopic({ sysFlag }: OutgoingMessage): boolean {
  return (sysFlag & SysFlag.NEEDS_FEATURES) === 0;
}

function noop(): void {
  // Nothing to do.
}
