import type { Random, Clock } from '@ledgermq/platform';
import {
  createRequest,
  decodePullResponseHeader,
  decodeRanges,
  DLQ_TOPIC_PREFIX,
  encodePullHeader,
  encodeRanges,
  isRetryTopic,
  offsetsIn,
  PULL_BY_KEY,
  PullSysFlag,
  rangesOf,
  RequestCode,
  ResponseCode,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { CommitDetails } from './offset-store.ts';
import type { BrokerConnections } from '../network/broker-connections.ts';
import { unexpectedAnswer } from '../network/broker-requests.ts';
import { asError } from '../errors.ts';
import type { Fault } from '../health/fault.ts';
import { RequestWatch } from '../health/request-watch.ts';
import type { Delivery, MessageSource } from './delivery.ts';
import type { ConsumerConfig } from './consumer-options.ts';
import { MessageExt, type CodecFinder } from '../message/message-ext.ts';
import { ProcessQueue } from './process-queue.ts';
import { PAUSE_MS_MIN, spreadPauseMs } from '../network/retry-policy.ts';
import { ServingReplicas } from './serving-replicas.ts';
import type { RouteCache } from '../network/route-cache.ts';
import { PullSize } from './pull-size.ts';
import { SuggestedSlave } from './suggested-slave.ts';
import type { Subscriptions } from './subscriptions.ts';

export interface PullPorts {
  readonly config: ConsumerConfig;
  readonly connections: BrokerConnections;
  readonly routes: RouteCache;
  readonly clock: Clock;
  readonly random: Random;
  readonly subscriptions: Pick<Subscriptions, 'get' | 'of'>;
  /** Whether each pull contains its subscription. Otherwise the broker uses that of the last heartbeat. */
  readonly sendsSubscription: boolean;
  readonly deliver: (delivery: Delivery) => void;
  /** Sends the subscriptions to the brokers again. Never rejects. */
  readonly resubscribe: () => Promise<void>;
  /** The broker has sent the consumer to another offset. */
  readonly offsetMoved: (queue: MessageQueue) => void;
}

/** Time for which a broker may hold a pull without messages, and the request timeout. */
const SUSPEND_MS = 15_000;
const PULL_TIMEOUT_MS = 30_000;

/**
 * Pulls from one assigned queue, one request at a time, and passes the messages to the listeners. It continues to pull
 * while listeners are working, within the limits for unfinished messages.
 */
export class PullLoop implements MessageSource {
  readonly queue: MessageQueue;
  /** Follows the periodic commits of the queue's offset. */
  readonly commits: RequestWatch;
  readonly #pulls: RequestWatch;
  readonly #ports: PullPorts;
  readonly #replicas: ServingReplicas;
  readonly #slave: SuggestedSlave;
  readonly #size: PullSize;
  readonly #revoked: AbortController = new AbortController();
  #processQueue: ProcessQueue;
  #pulling = true;
  #suspended: boolean;
  /** The pending request. */
  #request: {
    readonly address: string;
    readonly abort: AbortController;
    readonly mayBeHeld: boolean;
  } | null = null;
  #wake: (() => void) | null = null;
  #waitsForRoom = false;
  #pauses = 0;

  constructor(ports: PullPorts, queue: MessageQueue, startOffset: number, suspended: boolean) {
    this.#ports = ports;
    this.queue = queue;
    this.commits = new RequestWatch(ports.clock);
    this.#pulls = new RequestWatch(ports.clock);
    this.#replicas = new ServingReplicas(ports.routes, ports.connections, queue.brokerName);
    this.#slave = new SuggestedSlave(ports, queue.brokerName);
    this.#processQueue = new ProcessQueue(startOffset);
    this.#suspended = suspended;
    this.#size = new PullSize(ports.config);
  }

  start(): void {
    void this.#run();
  }

  /** Must be called every second. */
  tick(): void {
    this.#pulls.tick();
  }

  faults(): Fault[] {
    if (!this.#pulls.isFailing && !this.commits.isFailing) return [];
    const { topic, brokerName } = this.queue;
    return [
      ...this.#pulls.faults({ topic, brokerName, action: `pull ${topic}` }),
      ...this.commits.faults({ topic, brokerName, action: `commit offsets of ${topic}`, isHarmless: true }),
    ];
  }

  /** All messages before this offset are consumed. */
  get committedOffset(): number {
    return this.#processQueue.committedOffset;
  }

  /** Whether messages wait until the response to a commit frees them. */
  get hasHeld(): boolean {
    return this.#processQueue.held.size > 0;
  }

  /** With order by key: what the broker must know so that only the keys of unfinished messages wait when keys move. */
  commitDetails(): CommitDetails | null {
    const processQueue = this.#processQueue;
    const finished = this.#isByKey ? processQueue.finishedRanges() : [];
    if (finished.length === 0 && !this.hasHeld) return null;
    return {
      fields: {
        ...encodeRanges('finishedOffsets', finished),
        ...encodeRanges('heldOffsets', rangesOf(processQueue.held.keys())),
      },
      answered(fields) {
        for (const offset of offsetsIn(decodeRanges('freeOffsets', fields))) processQueue.release(offset);
      },
    };
  }

  get #isByKey(): boolean {
    const { config, subscriptions } = this.#ports;
    return config.messageModel === 'CLUSTERING' && subscriptions.get(this.queue.topic)?.order === 'key';
  }

  /** Stops pulling; messages in progress can still be completed. */
  stopPulling(): void {
    this.#pulling = false;
    this.#request?.abort.abort();
    this.#wake?.();
  }

  /** The queue was revoked: all further results are ignored. */
  revoke(): void {
    this.stopPulling();
    this.#revoked.abort();
  }

  get signal(): AbortSignal {
    return this.#revoked.signal;
  }

  suspend(): void {
    this.#suspended = true;
  }

  resume(): void {
    this.#suspended = false;
    this.#wake?.();
  }

  /** Continues at another offset. Messages in progress are ignored. */
  moveTo(offset: number): void {
    const details = { messageQueue: this.queue, from: this.#processQueue.nextOffset, to: offset };
    this.#ports.config.logger.info(details, 'continuing at another offset');
    this.#processQueue = new ProcessQueue(offset);
    this.#request?.abort.abort();
    this.#wake?.();
  }

  /** Address of the replica that holds the current pull. */
  get waitsAt(): string | null {
    return this.#request?.address ?? null;
  }

  /** A pull held by a replica that is no longer master would never receive messages, so it is aborted. */
  routesChanged(): void {
    if (this.#request?.mayBeHeld === true && this.#replicas.shouldLeave(this.#request.address))
      this.#request.abort.abort();
  }

  /** The next pull goes to another replica, which forwards it to the master as soon as there is one. */
  brokerSilent(address: string): void {
    if (this.#request?.address !== address) return;
    this.#request.abort.abort();
    void this.#refreshRoute();
  }

  holds(processQueue: ProcessQueue): boolean {
    return processQueue === this.#processQueue && !this.#revoked.signal.aborted;
  }

  finish(processQueue: ProcessQueue, slot: number): void {
    if (!this.holds(processQueue)) return;
    processQueue.finish(slot);
    if (processQueue.count === 0) this.#size.finished(this.#ports.clock.monotonic());
    if (this.#waitsForRoom && !this.#suspended && this.#hasRoom()) this.#wake?.();
  }

  async #run(): Promise<void> {
    while (this.#pulling) {
      try {
        if (this.#suspended || !this.#hasRoom()) await this.#waitForRoom();
        else await this.#pullOnce();
      } catch (error) {
        this.#ports.config.logger.debug({ messageQueue: this.queue, error: String(error) }, 'pull failed');
        this.#pulls.failed(error);
        await this.#backOff();
      }
    }
  }

  #hasRoom(): boolean {
    const { count, bytes, span } = this.#processQueue;
    const { config } = this.#ports;
    return (
      count <= config.pullThresholdForQueue &&
      bytes <= config.pullThresholdBytesForQueue &&
      span <= config.consumeConcurrentlyMaxSpan
    );
  }

  async #pullOnce(): Promise<void> {
    // A slave may not have applied the lock yet from which it would learn to hold back keys that have moved.
    const isOrdered = (this.#ports.subscriptions.get(this.queue.topic)?.order ?? 'none') !== 'none';
    const slave = isOrdered ? null : this.#slave.address();
    if (slave !== null) return this.#pullFromSlave(slave);
    const address = this.#replicas.next();
    if (address === null) {
      this.#replicas.forgive();
      await this.#refreshRoute();
      await this.#backOff();
      return;
    }
    const { clock } = this.#ports;
    const startedAt = clock.monotonic();
    const askedFor = this.#processQueue;
    const response = await this.#ask(address);
    if (response === null || !this.#pulling) return;
    this.#replicas.answered(address, response);
    const tookMs = clock.monotonic() - startedAt;
    this.#slave.masterAnswered(response, tookMs);
    if (response.code === ResponseCode.PULL_NOT_FOUND && tookMs < PAUSE_MS_MIN) {
      // Normally the broker holds such a pull. If it does not, this avoids a busy loop.
      await this.#sleep(PAUSE_MS_MIN);
    }
    // Ignores the response to a pull from before the queue was reset.
    if (askedFor === this.#processQueue) await this.#take(response);
  }

  /** Whatever goes wrong here is no fault of the consumer, because the master has the same messages. */
  async #pullFromSlave(address: string): Promise<void> {
    const { clock, connections } = this.#ports;
    const startedAt = clock.monotonic();
    const askedFor = this.#processQueue;
    const abort = new AbortController();
    this.#request = { address, abort, mayBeHeld: false };
    const response = await connections
      .peek(address)
      ?.request(this.#pullCommand(0), this.#slave.timeoutMs, abort.signal)
      .catch(() => null);
    this.#request = null;
    if (!response || !this.#slave.answered(response, clock.monotonic() - startedAt)) {
      if (!abort.signal.aborted) this.#slave.failed();
    } else if (this.#pulling && askedFor === this.#processQueue) {
      await this.#take(response);
    }
  }

  /** Null if there was no response; another replica is then tried immediately. */
  async #ask(address: string): Promise<RemotingCommand | null> {
    const { connections, config } = this.#ports;
    const abort = new AbortController();
    this.#request = { address, abort, mayBeHeld: true };
    try {
      const connection = connections.peek(address) ?? (await connections.get(address));
      this.#pulls.polled();
      const command = this.#pullCommand(PullSysFlag.suspend);
      const response = await connection.request(command, PULL_TIMEOUT_MS, abort.signal);
      connections.notePoll(connection, response);
      return response;
    } catch (error) {
      if (abort.signal.aborted) return null;
      const details = { messageQueue: this.queue, address, error: String(error) };
      config.logger.debug(details, 'replica does not respond to pulls');
      this.#pulls.failed(error);
      this.#replicas.failed(address);
      // The route is refreshed in the background, while the next replica forwards the pull to the master.
      if (this.#replicas.next() !== null) void this.#refreshRoute();
      return null;
    } finally {
      this.#request = null;
    }
  }

  #pullCommand(suspendFlag: number): RemotingCommand {
    const { config, subscriptions, sendsSubscription } = this.#ports;
    const { topic, queueId, brokerName } = this.queue;
    const data = subscriptions.get(topic)?.data;
    const sent = sendsSubscription ? data : undefined;
    const header = encodePullHeader({
      consumerGroup: config.consumerGroup,
      topic,
      queueId,
      queueOffset: this.#processQueue.nextOffset,
      maxMsgNums: this.#size.next(this.#processQueue.count),
      sysFlag:
        suspendFlag | (sent === undefined ? 0 : PullSysFlag.subscription) | (this.#isByKey ? PULL_BY_KEY : 0),
      commitOffset: 0,
      suspendTimeoutMillis: SUSPEND_MS,
      subscription: sent?.subString ?? null,
      subVersion: data?.subVersion ?? 0,
      expressionType: data?.expressionType ?? null,
      maxMsgBytes: null,
      brokerName,
    });
    return createRequest(RequestCode.PULL_MESSAGE, header);
  }

  async #take(response: RemotingCommand): Promise<void> {
    switch (response.code) {
      case ResponseCode.SUCCESS:
        this.#pauses = 0;
        this.#takeMessages(response);
        break;
      case ResponseCode.PULL_NOT_FOUND:
      case ResponseCode.PULL_RETRY_IMMEDIATELY:
        this.#pauses = 0;
        this.#processQueue.advanceTo(decodePullResponseHeader(response.extFields).nextBeginOffset);
        break;
      case ResponseCode.PULL_OFFSET_MOVED:
        this.#takeOffset(decodePullResponseHeader(response.extFields).nextBeginOffset);
        break;
      case ResponseCode.SUBSCRIPTION_NOT_EXIST:
      case ResponseCode.SUBSCRIPTION_NOT_LATEST:
      case ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST:
        // After a failover or restart, the master may not know this consumer's subscription, or the consumer a new route.
        this.#pulls.failed(unexpectedAnswer(response));
        await this.#refreshRoute();
        await this.#ports.resubscribe();
        await this.#backOff();
        return;
      case ResponseCode.SERVICE_NOT_AVAILABLE:
        this.#pulls.failed(unexpectedAnswer(response));
        await this.#refreshRoute();
        await this.#backOff();
        return;
      default:
        throw unexpectedAnswer(response);
    }
    this.#pulls.succeeded();
  }

  #takeMessages(response: RemotingCommand): void {
    const processQueue = this.#processQueue;
    const { nextBeginOffset } = decodePullResponseHeader(response.extFields);
    const unfinished = processQueue.count;
    const held = decodeRanges('heldOffsets', response.extFields);
    const { messages, firstSlot, fault } = this.#decode(response.body, processQueue);
    if (held.length > 0) {
      const offsets = new Set(offsetsIn(held));
      for (const { queueOffset } of messages)
        if (offsets.has(queueOffset)) processQueue.held.set(queueOffset, null);
    }
    if (fault === null) processQueue.advanceTo(nextBeginOffset);
    if (messages.length > 0) {
      this.#size.received(messages.length, unfinished, this.#ports.clock.monotonic());
      this.#ports.deliver({ source: this, processQueue, messages, firstSlot });
    } else if (fault !== null) {
      throw fault;
    }
  }

  /** Decodes up to the first invalid record, which the next pull returns first. */
  #decode(
    body: Buffer,
    processQueue: ProcessQueue,
  ): { messages: MessageExt[]; firstSlot: number; fault: Error | null } {
    const { brokerName, topic } = this.queue;
    const { subscriptions } = this.#ports;
    const tags = subscriptions.get(topic)?.tags ?? null;
    const ownTopic = isRetryTopic(topic) || topic.startsWith(DLQ_TOPIC_PREFIX) ? null : topic;
    const codecOf: CodecFinder = (message) => subscriptions.of(topic, message)?.codec ?? null;
    const messages: MessageExt[] = [];
    let firstSlot = -1;
    let fault: Error | null = null;
    try {
      for (let at = 0; at < body.length;) {
        const message = new MessageExt(body, at, brokerName, ownTopic, codecOf);
        const bytes = message.storeSize;
        at += bytes;
        if (message.queueOffset < processQueue.nextOffset) continue;
        if (tags !== null && !tags.has(message.tags ?? '')) {
          processQueue.advanceTo(message.queueOffset + 1);
          continue;
        }
        const slot = processQueue.add(message.queueOffset, bytes);
        if (firstSlot < 0) firstSlot = slot;
        messages.push(message);
      }
    } catch (error) {
      fault = asError(error);
    }
    return { messages, firstSlot, fault };
  }

  /** The requested offset does not exist, or an administrator has reset the group. */
  #takeOffset(offset: number): void {
    const details = { messageQueue: this.queue, from: this.#processQueue.nextOffset, to: offset };
    this.#ports.config.logger.warn(details, 'resuming from the offset given by the broker');
    this.#processQueue = new ProcessQueue(offset);
    this.#ports.offsetMoved(this.queue);
  }

  /** Never rejects: the cached route may still work. */
  async #refreshRoute(): Promise<void> {
    try {
      await this.#ports.routes.refresh(this.queue.topic);
    } catch (error) {
      const details = { topic: this.queue.topic, error: String(error) };
      this.#ports.config.logger.debug(details, 'route refresh failed');
    }
  }

  async #waitForRoom(): Promise<void> {
    // No pull will show when an earlier failure has ended.
    this.#pulls.succeeded();
    this.#waitsForRoom = true;
    await this.#sleep(null);
    this.#waitsForRoom = false;
  }

  #backOff(): Promise<void> {
    return this.#sleep(spreadPauseMs(this.#pauses++, this.#ports.random));
  }

  /** Ends early when the loop has work to do; null = no time limit. */
  #sleep(ms: number | null): Promise<void> {
    if (!this.#pulling) return Promise.resolve();
    return new Promise((resolve) => {
      const { clock } = this.#ports;
      const wake = (): void => {
        if (timer !== null) clock.clearTimer(timer);
        this.#wake = null;
        resolve();
      };
      const timer = ms === null ? null : clock.setTimer(ms, wake);
      this.#wake = wake;
    });
  }
}
