import { atDeadline, type Random } from '@ledgermq/platform';
import {
  createRequest,
  decodeReceiveResult,
  DLQ_TOPIC_PREFIX,
  encodeReceiveHeader,
  RECEIVED_AT_ONCE_MAX,
  RECEIVED_LEASE_BYTES,
  receivedAttemptAt,
  receivedLeaseAt,
  RequestCode,
  ResponseCode,
  STANDBY_NOTED,
  type ReceiveHeader,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Subscription, Subscriptions } from '../consumer/subscriptions.ts';
import { countRetry, type CodecFinder, type MessageExt } from '../message/message-ext.ts';
import { onAbort } from '../network/abort-signal.ts';
import { RemotingConnectException } from '../errors.ts';
import { causeOf, isLimit, type Fault } from '../health/fault.ts';
import { RequestWatch } from '../health/request-watch.ts';
import { ServingReplicas } from '../consumer/serving-replicas.ts';
import { isTransient, mustRepeat, PAUSE_MS_MAX, spreadPauseMs } from '../network/retry-policy.ts';
import { refusalOf } from './lease-answers.ts';
import { Lease } from './lease.ts';
import { Settler, type SettlerPorts } from './settler.ts';

export type Start = ReceiveHeader['start'];

export interface SourcePorts extends SettlerPorts {
  readonly random: Random;
  readonly subscriptions: Subscriptions;
  readonly createMessage: (...args: ConstructorParameters<typeof MessageExt>) => MessageExt;
  /** The number of messages with one sharding key that a receive may lease together. */
  readonly runMax: () => number;
  /** The lease time for a message that was delivered before. */
  readonly repeatLeaseTime: () => number;
  /** Returns an attempt id that differs from all others of the group. */
  readonly newAttemptId: () => string;
  /** Where the group starts in a topic if it has no offsets; null while no broker group can tell. Never rejects. */
  readonly startOf: (topic: string) => Promise<Start | null>;
}

/** Says whether the waiting requests of a source are on standby now. */
export interface StandbyState {
  covers(source: LeaseSource): boolean;
}

/** A call of `LeaseSource.receive`. */
interface PendingReceive {
  readonly standby: StandbyState;
  /** The controller that ends the pending request, or the pause before the next one. */
  step: AbortController | null;
  /** The address of the replica that has the pending request. */
  address: string | null;
  cancelled: boolean;
  /** Whether the broker has reported a message instead of leasing it, because the request was on standby. */
  available: boolean;
}

export interface Received {
  /** The first lease of each run. */
  readonly leases: Lease[];
  /**
   * Whether the request was cancelled or on standby. It may then have left messages behind, although it had room for them.
   */
  readonly wasCutShort: boolean;
}

/** The requests that share an attempt id. */
interface Attempt {
  readonly attemptId: string;
  /** The repetition number of the next request. */
  repetition: number;
}

/**
 * The age from which a lease is extended before its message is used. A broker may have taken this client for
 * gone meanwhile.
 */
const FRESH_MS = 500;
/** Time for which a broker may hold a request without messages, and the request timeout. */
const WAIT_MS = 15_000;
const TIMEOUT_MS = 30_000;
const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;
const CHECK_LIMITS = { timeoutMs: 3_000 };
const STANDBY_LIMITS = { timeoutMs: 1_000 };
/** Pause after a refusal that an operator has to resolve. */
const REFUSED_PAUSE_MS = 2_000;
/**
 * The time without receives after which a check may end a fault that a limit on leases has caused. A check
 * leases no message, so it passes even at such a limit.
 */
const LIMIT_CHECK_MS = 60_000;

/**
 * Receives the messages of one topic from one broker group, out of any of its queues. The broker adds the
 * topic's messages that wait in the group's retry topic.
 *
 * A response can be lost after the broker has leased its messages, which would then stay hidden for a lease
 * time. So a receive keeps its attempt id until it has a successful response, also at another replica and
 * after it is cancelled. The broker answers a repetition with the same messages.
 *
 * The end of a lease is computed from the time at which its request was sent. So it is never later than the
 * broker's, and no clocks are compared.
 */
export class LeaseSource {
  readonly topic: string;
  readonly brokerName: string;
  readonly settler: Settler;
  /**
   * The time for which the group's rate allows no message, according to the last response; see `ReceiveResult.rateWaitMs`.
   */
  rateWaitMs: number | undefined = undefined;
  readonly #ports: SourcePorts;
  readonly #replicas: ServingReplicas;
  readonly #codecOf: CodecFinder;
  readonly #pending: Set<PendingReceive> = new Set();
  /**
   * The attempts that ended without a successful response. An earlier request of each may have leased
   * messages, so the next receives continue them.
   */
  readonly #unresolved: Attempt[] = [];
  readonly #watch: RequestWatch;
  /** The monotonic time before which no check is sent; `Infinity` while one is pending. */
  #checkAt = 0;

  constructor(ports: SourcePorts, topic: string, brokerName: string) {
    this.#ports = ports;
    this.topic = topic;
    this.brokerName = brokerName;
    this.settler = new Settler(ports, topic, brokerName);
    this.#replicas = new ServingReplicas(ports.core.routes, ports.core.connections, brokerName);
    this.#watch = new RequestWatch(ports.clock);
    this.#codecOf = () => this.#subscription.codec;
  }

  /**
   * The most messages for one request. In order by queue it is 1, because the messages of a queue must not be
   * processed together.
   */
  get countMax(): number {
    return this.#subscription.order === 'queue' ? 1 : RECEIVED_AT_ONCE_MAX;
  }

  /** Addresses of the replicas that have pending requests. */
  get waitsAt(): string[] {
    return [...this.#pending].flatMap(({ address }) => address ?? []);
  }

  /**
   * Sends a receive for no messages, which stores where a new group starts. The check also passes if the
   * broker group is unavailable or lacks the topic, or if the consumer group is paused.
   *
   * @throws MQError if the broker would refuse every request.
   */
  async check(start: Start): Promise<void> {
    const command = this.#command({ count: 0, waitMs: 0, attemptId: this.#ports.newAttemptId(), start });
    let isPassing = false;
    try {
      const response = await this.#ports.core.requests.request(this.brokerName, command, CHECK_LIMITS);
      isPassing = response.code === ResponseCode.TOPIC_NOT_EXIST || isTransient(response);
      if (response.code !== ResponseCode.SUCCESS) throw refusalOf(this.brokerName, response);
      this.#watch.succeeded();
      this.settler.pause.heard(response.extFields);
    } catch (error) {
      this.#watch.failed(error);
      if (!isPassing && !(error instanceof RemotingConnectException) && causeOf(error) !== 'paused')
        throw error;
    }
  }

  faults(): Fault[] {
    if (!this.#watch.isFailing) return this.settler.pause.faults(this.topic, this.brokerName);
    return this.#watch.faults({
      topic: this.topic,
      brokerName: this.brokerName,
      action: `receive ${this.topic}`,
    });
  }

  /** Ends the faults of a source that has left its route. No request would show when they have ended. */
  forgetFaults(): void {
    this.#watch.succeeded();
  }

  /**
   * Checks a failing source again, so that an application that asks for no messages still learns when a fault
   * has ended. Must be called every second.
   */
  tick(): void {
    this.#watch.tick();
    if (this.#watch.isFailing && this.#pending.size === 0 && this.#ports.clock.monotonic() >= this.#checkAt)
      void this.#checkAgain();
  }

  /**
   * Leases up to `count` messages. A request without a response is repeated with the same attempt id, so that
   * it gets the messages that were already leased for it. Never rejects.
   */
  async receive(count: number, waits: boolean, standby: StandbyState): Promise<Received> {
    const pending: PendingReceive = {
      standby,
      step: null,
      address: null,
      cancelled: false,
      available: false,
    };
    this.#pending.add(pending);
    this.rateWaitMs = undefined;
    const leases = await this.#receive(pending, count, waits);
    this.#pending.delete(pending);
    return { leases, wasCutShort: pending.cancelled || pending.available };
  }

  /**
   * Begins or ends the standby of this client's waiting requests, for all topics in this broker group.
   * Returns false unless the broker has confirmed that. Never rejects.
   */
  async setStandby(standby: boolean): Promise<boolean> {
    const { core, newAttemptId, startOf } = this.#ports;
    // To the broker this is also a check, which stores where a new group starts.
    const start = await startOf(this.topic);
    if (start === null) return false;
    const command = this.#command({ count: 0, waitMs: 0, attemptId: newAttemptId(), start, standby });
    const response = await core.requests.request(this.brokerName, command, STANDBY_LIMITS).catch(() => null);
    return response?.extFields[STANDBY_NOTED] !== undefined;
  }

  /** Ends each `receive` soon, with the messages that the broker has leased for it already. */
  cancel(): void {
    for (const pending of this.#pending) {
      if (pending.cancelled) continue;
      pending.cancelled = true;
      pending.step?.abort();
    }
  }

  /** Repeats the requests that wait at a replica which is no longer master, because they may never get messages there. */
  routesChanged(): void {
    for (const { address, step } of this.#pending)
      if (address !== null && this.#replicas.shouldLeave(address)) step?.abort();
  }

  /**
   * Repeats the requests that wait at a silent replica. Another replica forwards them to the master as soon as there is
   * one.
   */
  brokerSilent(address: string): void {
    const held = [...this.#pending].filter((pending) => pending.address === address);
    for (const { step } of held) step?.abort();
    if (held.length > 0) void this.#refreshRoute();
  }

  get #subscription(): Subscription {
    return this.#ports.subscriptions.get(this.topic) as Subscription;
  }

  /** Repeats the check of a failing source. Never rejects. */
  async #checkAgain(): Promise<void> {
    this.#checkAt = Infinity;
    const start = await this.#ports.startOf(this.topic);
    if (start !== null) await this.check(start).catch(() => null);
    if (this.#checkAt === Infinity) this.#checkAt = 0;
  }

  async #receive(pending: PendingReceive, count: number, waits: boolean): Promise<Lease[]> {
    const { core, config, clock, newAttemptId, startOf } = this.#ports;
    const start = await startOf(this.topic);
    if (start === null) {
      if (!pending.cancelled) await this.#pause(pending, PAUSE_MS_MAX);
      return [];
    }
    const attempt = this.#unresolved.shift() ?? { attemptId: newAttemptId(), repetition: 0 };
    /** The time by which whatever the request has leased is visible again. */
    let usefulUntil = 0;
    for (let tries = 0; !core.stopped.aborted; tries += 1) {
      if (!pending.cancelled) usefulUntil = clock.monotonic() + WAIT_MS + config.leaseTime;
      else if (tries === 0 || clock.monotonic() > usefulUntil) break;
      // A repetition replaces the request that waits, and gets all its messages whatever the count.
      const wanted = pending.cancelled ? { count: 1, waitMs: 0 } : { count, waitMs: waits ? WAIT_MS : 0 };
      const standby = wanted.waitMs > 0 && pending.standby.covers(this) ? true : undefined;
      const sentAt = clock.monotonic();
      const response = await this.#ask(
        pending,
        this.#command({ ...wanted, ...attempt, start, standby }),
        tries,
      );
      attempt.repetition += 1;
      if (response === null) continue;
      // The broker is at one of its limits for leases, which a request that waits will outlast or report.
      if (response.code === ResponseCode.SYSTEM_BUSY && !waits) break;
      try {
        if (response.code !== ResponseCode.SUCCESS) throw refusalOf(this.brokerName, response);
        const leases = this.#leasesIn(response, sentAt, pending);
        this.#watch.succeeded();
        this.settler.pause.heard(response.extFields);
        return this.#valid(leases);
      } catch (error) {
        await this.#refused(
          pending,
          error,
          response.code === ResponseCode.SYSTEM_BUSY ? PAUSE_MS_MAX : REFUSED_PAUSE_MS,
        );
        break;
      }
    }
    this.#unresolved.push(attempt);
    return [];
  }

  /**
   * The runs whose leases certainly still last. Leases that may be old are extended first, and all are given
   * back if that fails.
   */
  #valid(runs: Lease[]): Lease[] | Promise<Lease[]> {
    const { clock, config, repeatLeaseTime } = this.#ports;
    const [first] = runs;
    const repeatMs = repeatLeaseTime();
    const needsMore = repeatMs > config.leaseTime && runs.some(({ message }) => message.reconsumeTimes > 0);
    const ms = needsMore ? repeatMs : config.leaseTime;
    if (first === undefined || first.expiresAt - first.receivedAt >= ms - FRESH_MS) return runs;
    const leases = runs.flatMap((lease) => lease.run());
    const confirmations = leases.map(
      (lease) => new Promise<boolean>((resolve) => lease.confirm('extend', clock, ms, resolve)),
    );
    return Promise.all(confirmations).then((results) => {
      const isValid = !results.includes(false);
      if (isValid) for (const lease of leases) lease.receivedAt = clock.monotonic();
      else for (const lease of runs) lease.giveBack();
      return isValid ? runs : [];
    });
  }

  #command(
    request: Pick<ReceiveHeader, 'count' | 'waitMs' | 'attemptId' | 'repetition' | 'start' | 'standby'>,
  ): RemotingCommand {
    const { consumerGroup, clientId, leaseTime, releaseOnDisconnect, maxReconsumeTimes } = this.#ports.config;
    const { data, order } = this.#subscription;
    const header = encodeReceiveHeader({
      ...request,
      consumerGroup,
      topic: this.topic,
      queueId: null,
      expressionType: data.expressionType,
      expression: data.subString,
      maxBytes: RESPONSE_BYTES_MAX,
      invisibleMs: leaseTime,
      owner: releaseOnDisconnect ? clientId : null,
      clientId,
      confirms: true,
      runMax: this.#ports.runMax(),
      order,
      maxReconsumeTimes,
    });
    return createRequest(RequestCode.LEDGERMQ_RECEIVE_MESSAGES, header);
  }

  /** Sends a request to the next replica. Returns null, after a pause if necessary, if the request is to be repeated. */
  async #ask(
    pending: PendingReceive,
    command: RemotingCommand,
    tries: number,
  ): Promise<RemotingCommand | null> {
    const address = this.#replicas.next();
    const response = address === null ? null : await this.#askAt(pending, address, command);
    if (address !== null && (response === null || !mustRepeat(response))) return response;
    if (response !== null) this.#watch.failed(refusalOf(this.brokerName, response));
    this.#replicas.forgive();
    await this.#refreshRoute();
    await this.#pause(pending, spreadPauseMs(tries, this.#ports.random));
    return null;
  }

  /** Sends a request to one replica. Returns null if there was no response; another replica is then tried immediately. */
  async #askAt(
    pending: PendingReceive,
    address: string,
    command: RemotingCommand,
  ): Promise<RemotingCommand | null> {
    const { core, config } = this.#ports;
    const { signal } = (pending.step = new AbortController());
    pending.address = address;
    try {
      const connection = core.connections.peek(address) ?? (await core.connections.get(address));
      this.#watch.polled();
      const response = await connection.request(command, TIMEOUT_MS, signal);
      core.connections.notePoll(connection, response);
      this.#replicas.answered(address, response);
      return response;
    } catch (error) {
      if (signal.aborted) return null;
      config.logger.debug({ topic: this.topic, address, error: String(error) }, 'replica does not respond');
      this.#watch.failed(error);
      this.#replicas.failed(address);
      if (this.#replicas.next() !== null) void this.#refreshRoute();
      return null;
    } finally {
      pending.address = null;
    }
  }

  /**
   * Decodes a response, and returns the first lease of each run.
   *
   * @throws ProtocolError
   */
  #leasesIn(response: RemotingCommand, sentAt: number, pending: PendingReceive): Lease[] {
    const { config, clock, createMessage } = this.#ports;
    const { topic, brokerName, settler } = this;
    const ownTopic = topic.startsWith(DLQ_TOPIC_PREFIX) ? null : topic;
    const now = clock.monotonic();
    const count = Number(response.extFields['count']);
    const { body } = response;
    const { waitedMs, suspect, ordered, follows, rateWaitMs, available, resetTimes } = decodeReceiveResult(
      response.extFields,
    );
    this.rateWaitMs = rateWaitMs;
    pending.available = available === true;
    const expiresAt = Math.min(now, sentAt + waitedMs) + config.leaseTime;
    const isOrdered = ordered || this.#subscription.order !== 'none';
    const leases: Lease[] = [];
    let recordAt = count * RECEIVED_LEASE_BYTES;
    for (let at = 0; leases.length < count; at += RECEIVED_LEASE_BYTES) {
      const message = createMessage(body, recordAt, brokerName, ownTopic, this.#codecOf);
      recordAt += message.storeSize;
      countRetry(message, receivedAttemptAt(body, at) - 1 - message.reconsumeTimes);
      const lease = new Lease(settler, message, receivedLeaseAt(body, at), now, expiresAt);
      lease.isSuspect = suspect;
      lease.isOrdered = isOrdered;
      lease.resetAt = resetTimes?.[leases.length] ?? 0;
      leases.push(lease);
    }
    return follows.length === 0 ? leases : linkRuns(leases, follows);
  }

  async #refused(pending: PendingReceive, error: unknown, ms: number): Promise<void> {
    const { topic, brokerName } = this;
    this.#ports.config.logger.debug({ topic, brokerName, error: String(error) }, 'cannot receive messages');
    this.#watch.failed(error);
    if (isLimit(error)) this.#checkAt = this.#ports.clock.monotonic() + LIMIT_CHECK_MS;
    await this.#refreshRoute();
    if (!pending.cancelled) await this.#pause(pending, ms);
  }

  /** Looks up the route again. Never rejects, because the cached route may still work. */
  async #refreshRoute(): Promise<void> {
    await this.#ports.core.routes.refresh(this.topic).catch(() => null);
  }

  #pause(pending: PendingReceive, ms: number): Promise<void> {
    const { clock, core } = this.#ports;
    if (core.stopped.aborted) return Promise.resolve();
    const { signal } = (pending.step = new AbortController());
    return new Promise((resolve) => {
      const end = (): void => {
        for (const cancel of endings) cancel();
        resolve();
      };
      const endings = [
        atDeadline(clock, clock.monotonic() + ms, end),
        onAbort(signal, end),
        onAbort(core.stopped, end),
      ];
    });
  }
}

/** Links each lease to its follower. Returns the first lease of each run. */
function linkRuns(leases: readonly Lease[], follows: readonly number[]): Lease[] {
  for (let at = leases.length - 1; at > 0; at -= 1) {
    const lease = leases[at] as Lease;
    const predecessor = leases[at - (follows[at] ?? 0)] as Lease;
    if (predecessor === lease) continue;
    predecessor.follower = lease;
    predecessor.runLength = lease.runLength + 1;
  }
  return leases.filter((_, at) => (follows[at] ?? 0) === 0);
}
