import type { Random } from '@ledgermq/platform';
import { realTime, shapeKeeper, sleep } from '@ledgermq/platform/internal';
import {
  decodeCommand,
  ResponseCode,
  scanSendResponse,
  type Frame,
  type RemotingCommand,
  type ScannedSendResponse,
  type MessageQueue,
} from '@ledgermq/protocol';
import {
  layoutInRemark,
  NOT_REPEATABLE,
  OFFSET_ELSEWHERE,
  type KeyLayout,
} from '@ledgermq/protocol/internal';
import { ConnectionError, type Connection } from '@ledgermq/protocol/net';
import { Attempt, type AttemptOwner, type AttemptPorts } from '../network/attempt.ts';
import type { BrokerConnections } from '../network/broker-connections.ts';
import { isKnownAsNewer, isRocketMQ4, notInRocketMQ4 } from '../network/broker-version.ts';
import type { MQError, SendAttempt, SendOutcome } from '../errors.ts';
import { asError } from '../errors.ts';
import type { LoopStalls } from './loop-stalls.ts';
import { arePlacedByKey, framesFor, isDown, layoutWithout, queueIn } from './moved-keys.ts';
import { newerFeatureOf } from './newer-feature.ts';
import type { OutgoingMessage } from './outgoing-message.ts';
import type { PendingSend, SendResult } from './pending-send.ts';
import { isTlsFailure } from '../options/tls-option.ts';
import type { NameServers } from '../network/name-servers.ts';
import type { RouteCache } from '../network/route-cache.ts';
import { replicasInOrder } from '../network/replica-choice.ts';
import { AccessDeniedException } from '../network/access-denied.ts';
import { readSendAnswer, type SendAnswer } from './send-answer.ts';
import { sendError } from './send-error.ts';
import { encodeSends, type SendSigner } from './send-frame.ts';
import { atMost } from '../network/silence.ts';

export interface SendOperationPorts extends AttemptPorts {
  readonly producerGroup: string;
  readonly signer: SendSigner | null;
  readonly sendMsgTimeout: number;
  readonly connections: BrokerConnections;
  readonly routes: RouteCache;
  readonly nameServers: Pick<NameServers, 'doubtMaster'>;
  readonly random: Random;
  readonly stalls: Pick<LoopStalls, 'between'>;
  /** Another queue for a message that was certainly not stored on `failed`; null if there is none. */
  readonly otherQueue: (topic: string, failed: string) => MessageQueue | null;
  readonly isStopped: () => boolean;
  /** A broker has stored a message without looking up its deduplication key. */
  readonly keyIgnored: (brokerName: string) => void;
}

/** Connect timeout for a replica. */
const CONNECT_WAIT_MS = 500;
/** Delays between attempts are random, with an upper limit that doubles with each attempt. */
const BACKOFF_MS_MIN = 5;
const BACKOFF_MS_FIRST = 50;
const BACKOFF_MS_MAX = 250;
/** Added to that limit for each MiB that an overloaded broker has rejected, because it has to read the retry too. */
const BUSY_BACKOFF_MS_PER_MIB = 500;
/** Time that an attempt gets in addition for each whole MiB that it sends or waits behind. Sending it again would only add load. */
const TRANSFER_MS_PER_MIB = 1_000;
const MIB = 1024 * 1024;
/** An error lists only the last attempts, because it is usually logged. */
const ATTEMPTS_LISTED_MAX = 10;

const keepShape = shapeKeeper();

/**
 * Sends a frame to a broker group, with as many attempts as its deadline allows. While an earlier attempt may have stored
 * the messages, retries go to the same group, which deduplicates them. Only messages that were certainly not stored may go
 * to another group.
 *
 * An attempt whose replica does not respond stays open while the next one is made; the first response counts. The master
 * stores such an early copy only if it would recognise the other one.
 */
export class SendOperation implements AttemptOwner {
  readonly #ports: SendOperationPorts;
  readonly #sends: readonly PendingSend[];
  /** Without extensions; see `#deadline`. */
  readonly #latestDeadline: number;
  #queue: MessageQueue;
  /** Pending attempts. */
  readonly #open: Attempt[] = [];
  /** The last failed attempts. Usually there are none, and no list is allocated. */
  #attempts: SendAttempt[] | null = null;
  #failures = 0;
  /** The replicas with which TLS has failed. */
  #untrusted: Set<string> | null = null;
  #tried: Set<string> | null = null;
  /** Address of the master, according to the last rejection. */
  #leaderHint: string | null = null;
  #maybeStored: boolean;
  /** A broker has rejected the messages permanently. No further attempts are made, only pending ones count. */
  #refused = false;
  #lastFailure: SendAnswer | Error | null = null;
  #settled = false;
  /** A master has not accepted an early copy. */
  #earlyRefused = false;
  #running = false;
  /** An attempt has ended, or its replica does not respond; checked by `#run`. */
  #news = false;
  #wake: (() => void) | null = null;
  #pauses = 0;
  /** The messages have followed their keys from another queue. */
  #followed = false;
  /** The last response was SYSTEM_BUSY. */
  #busy = false;
  /** Monotonic time of the start. */
  #startedAt = 0;

  /** @param maybeStored an attempt of another operation may have stored the messages. */
  constructor(
    ports: SendOperationPorts,
    queue: MessageQueue,
    sends: readonly PendingSend[],
    maybeStored: boolean = false,
  ) {
    keepShape(this);
    this.#ports = ports;
    this.#queue = queue;
    this.#sends = sends;
    this.#latestDeadline = latestDeadline(sends);
    this.#maybeStored = maybeStored;
  }

  /** The fast path: the master is known and connected, so the frame is written synchronously. `now` is monotonic time. */
  start(now: number): void {
    this.#startedAt = now;
    const { routes, connections } = this.#ports;
    const address = routes.masterOf(this.#queue.brokerName);
    const connection = address === null ? null : connections.peek(address);
    if (now >= this.#latestDeadline && now >= this.#deadline) {
      this.#fail();
    } else if (address === null || connection === null || this.#doubtfulFeature(connection) !== null) {
      void this.#run();
    } else if (connections.isSilent(address)) {
      this.#moveElsewhere();
      void this.#run();
    } else {
      this.#attempt(address, connection, now);
    }
  }

  /** Encoded for each attempt, because there is usually only one and its text need not be kept. */
  encode(opaque: number, { isEarly }: Attempt): Buffer {
    const { producerGroup, signer } = this.#ports;
    return encodeSends(
      { producerGroup, signer, queueId: this.#queue.queueId, opaque, oneway: false, repeated: isEarly },
      this.#sends,
    );
  }

  answered(attempt: Attempt, frame: Frame, decoded: RemotingCommand | null): void {
    this.#end(attempt);
    if (this.#settled) return;
    const { message } = this.#sends[0] as PendingSend;
    const isPlain = decoded === null && this.#sends.length === 1 && !message.delayed && !hasKey(message);
    const scanned = isPlain ? scanSendResponse(frame) : null;
    if (scanned !== null) this.#resolveOne(scanned);
    else if (!this.#takeAnswer(decoded ?? decodeCommand(frame), attempt)) this.#goOn();
  }

  failed(attempt: Attempt, error: Error): void {
    this.#end(attempt);
    if (this.#settled) return;
    this.#takeFailure(error, attempt.address, attempt.startedAt);
    this.#goOn();
  }

  /** The replica does not respond; the attempt stays open in parallel with the next one. */
  silent(): void {
    this.#goOn();
  }

  deadlineOf(attempt: Attempt): number {
    const { stalls, clock, sendMsgTimeout, openAttempts } = this.#ports;
    const from = openAttempts.timedFrom(attempt);
    const blockedMs = stalls.between(from, clock.monotonic());
    return Math.min(from + blockedMs + sendMsgTimeout + attempt.transferMs, this.#deadline);
  }

  get #deadline(): number {
    return (
      this.#sends[0]?.extend?.(this.#latestDeadline, this.#ports.clock.monotonic()) ?? this.#latestDeadline
    );
  }

  /** Whether the present master may still execute an attempt that is open. */
  #isAwaited(): boolean {
    if (this.#open.length === 0) return false;
    const master = this.#ports.routes.masterOf(this.#queue.brokerName);
    return this.#open.some((attempt) => master === null || attempt.master === master);
  }

  #attempt(address: string, connection: Connection, now: number): void {
    const { topic, brokerName } = this.#queue;
    const master = this.#ports.routes.masterOf(brokerName);
    const transferMs = Math.floor((connection.bufferedBytes + this.#bytes()) / MIB) * TRANSFER_MS_PER_MIB;
    const place = {
      topic,
      brokerName,
      address,
      master,
      startedAt: now,
      transferMs,
      isEarly: this.#isAwaited(),
    };
    const attempt = new Attempt(this, this.#ports, place);
    this.#open.push(attempt);
    this.#ports.openAttempts.add(attempt);
    try {
      connection.requestFor(
        attempt,
        Math.min(now + this.#ports.sendMsgTimeout + transferMs, this.#latestDeadline),
      );
    } catch (error) {
      attempt.onFailure(asError(error));
    }
  }

  #bytes(): number {
    let bytes = 0;
    for (const { message } of this.#sends) bytes += message.body.length;
    return bytes;
  }

  /** May be called twice for an invalid response, which also counts as a failure. */
  #end(attempt: Attempt): void {
    const at = this.#open.indexOf(attempt);
    if (at >= 0) this.#open.splice(at, 1);
  }

  #goOn(): void {
    this.#news = true;
    this.#wake?.();
    // Deferred, because the connection may be in the middle of closing.
    if (!this.#running) realTime.queueMicrotask(() => void this.#beforeRetry().then(() => this.#run()));
    this.#running = true;
  }

  /** Makes attempts until a response settles the result or the deadline passes. Never rejects. */
  async #run(): Promise<void> {
    this.#running = true;
    while (!this.#settled && !this.#ports.isStopped()) {
      const remaining = this.#deadline - this.#ports.clock.monotonic();
      if (remaining <= 0 || (this.#refused && this.#open.length === 0)) break;
      if (this.#followRoute()) return;
      const isLate = this.#busy && !this.#maybeStored && remaining < this.#attemptMs();
      if (isLate && this.#open.length === 0) break;
      const waits = this.#refused || isLate || (this.#earlyRefused && this.#isAwaited());
      const address = waits ? null : this.#nextAddress();
      this.#news = false;
      if (address !== null) {
        this.#markTried(address);
        await this.#tryAt(address);
        if (!this.#settled) await this.#beforeRetry();
      } else if (this.#open.length > 0) {
        // All replicas have the request. Wait for their responses, or for a route with another replica.
        await this.#newsWithin(Math.min(remaining, BACKOFF_MS_MAX));
        if (!this.#settled && !this.#refused) await this.#refreshRoute();
      } else {
        await this.#refreshRoute();
        await this.#pause(remaining);
      }
    }
    if (!this.#settled) this.#fail();
  }

  /** Resolves when the attempt has ended or its replica does not respond. */
  async #tryAt(address: string): Promise<void> {
    const { connections, clock } = this.#ports;
    const startedAt = clock.monotonic();
    let connection = connections.peek(address);
    if (connection === null) {
      const opening = connections.get(address).catch((error: unknown) => {
        if (!this.#settled) this.#takeFailure(error, address, startedAt);
        return null;
      });
      connection = await atMost(clock, CONNECT_WAIT_MS, opening);
    }
    if (connection === null || this.#settled) return;
    const feature = this.#doubtfulFeature(connection);
    if (feature !== null && !(await this.#supports(feature, address, connection))) return;
    if (clock.monotonic() >= this.#deadline) return;
    this.#attempt(address, connection, clock.monotonic());
    await this.#newsWithin(null);
  }

  /** What the message needs, unless the broker is known to have it. Such a message is never part of a batch. */
  #doubtfulFeature(connection: Connection): string | null {
    const first = this.#sends[0];
    const feature = first === undefined ? null : newerFeatureOf(first.message);
    return feature === null || isKnownAsNewer(connection) ? null : feature;
  }

  /** Whether to make an attempt. A broker without the feature rejects the message before it is sent. */
  async #supports(feature: string, address: string, connection: Connection): Promise<boolean> {
    const { clock } = this.#ports;
    const startedAt = clock.monotonic();
    const asking = isRocketMQ4(connection).catch((error: unknown) => {
      // Only the question was written, so the outcome of the send is still certain.
      this.#lastFailure ??= asError(error);
      this.#note(address, startedAt, asError(error).message);
      return null;
    });
    const isOld = await atMost(clock, CONNECT_WAIT_MS, asking);
    if (isOld === true) {
      const remark = notInRocketMQ4(this.#queue.brokerName, feature);
      this.#note(address, startedAt, remark);
      this.#lastFailure = { type: 'rejected', code: ResponseCode.VERSION_NOT_SUPPORTED, remark };
      this.#refused = true;
    }
    return isOld === false && !this.#settled;
  }

  /** Resolves at the next event, immediately if there was one, or after `ms`. */
  async #newsWithin(ms: number | null): Promise<void> {
    if (this.#news || this.#settled) return;
    const news = new Promise<null>((resolve) => {
      this.#wake = () => resolve(null);
    });
    await (ms === null ? news : atMost(this.#ports.clock, ms, news));
    this.#wake = null;
  }

  /**
   * The master named by a broker, or by the route, and then the other replicas, which forward to the master or hold the
   * send while there is none.
   */
  #nextAddress(): string | null {
    const { routes, connections } = this.#ports;
    const hint = this.#leaderHint;
    this.#leaderHint = null;
    const candidates = replicasInOrder(routes, connections, this.#queue.brokerName);
    const isFree = (address: string): boolean =>
      this.#tried?.has(address) !== true && !this.#open.some((attempt) => attempt.address === address);
    if (hint !== null && isFree(hint)) return hint;
    return candidates.find(isFree) ?? null;
  }

  #markTried(address: string): void {
    this.#tried ??= new Set();
    this.#tried.add(address);
  }

  async #refreshRoute(): Promise<void> {
    const { routes } = this.#ports;
    this.#tried = null;
    await routes.refresh(this.#queue.topic).catch((error: unknown) => {
      this.#lastFailure ??= asError(error);
    });
  }

  async #beforeRetry(): Promise<void> {
    // The route is refreshed in parallel with the next attempt, because a replica that holds the send may be faster.
    void this.#ports.routes.refresh(this.#queue.topic).catch(() => null);
    this.#moveElsewhere();
    if (this.#busy) await this.#pauseForOverload();
    else if (this.#failures > 1) await this.#pause(BACKOFF_MS_MAX);
  }

  /** The time that a retry at an overloaded broker must have. Cut short, it would turn "not stored" into "unknown". */
  #attemptMs(): number {
    const transferMs = Math.floor(this.#bytes() / MIB) * TRANSFER_MS_PER_MIB;
    return Math.min(this.#ports.sendMsgTimeout + transferMs, (this.#deadline - this.#startedAt) / 2);
  }

  /** The next attempt goes to the master again, because the other replicas would only forward it there. */
  async #pauseForOverload(): Promise<void> {
    const { clock, random } = this.#ports;
    const extraMs = random.nextInt(1 + Math.floor((this.#bytes() / MIB) * BUSY_BACKOFF_MS_PER_MIB));
    this.#tried = null;
    await this.#pause(BACKOFF_MS_MAX);
    const spareMs = this.#deadline - this.#attemptMs() - clock.monotonic();
    if (extraMs > 0 && spareMs > 0) await sleep(clock, Math.min(extraMs, spareMs));
  }

  #pause(msMax: number): Promise<void> {
    const { clock, random } = this.#ports;
    const limit = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_FIRST * 2 ** this.#pauses);
    this.#pauses += 1;
    const ms = BACKOFF_MS_MIN + random.nextInt(limit - BACKOFF_MS_MIN);
    return sleep(clock, Math.min(ms, msMax));
  }

  /**
   * Moves to another group if no queue was specified, no attempt can have stored the messages, and no broker named the
   * master.
   */
  #moveElsewhere(): void {
    if (this.#leaderHint !== null || this.#maybeStored || this.#open.length > 0) return;
    if (this.#sends.some((send) => send.queueFixed)) return;
    const other = this.#ports.otherQueue(this.#queue.topic, this.#queue.brokerName);
    if (other === null) return;
    this.#queue = other;
    this.#tried = null;
  }

  /**
   * A broker group that is closed or removed cannot say where its keys have gone. For one that is down, selectors are asked again. This
   * happens once, because a route may be older than a broker's word.
   */
  #followRoute(): boolean {
    if (this.#maybeStored || this.#open.length > 0 || this.#followed) return false;
    const route = this.#ports.routes.peek(this.#queue.topic);
    if (arePlacedByKey(this.#sends)) return this.#follow(layoutWithout(route, this.#queue));
    if (route === null || !this.#sends.some(({ select }) => select) || !isDown(route, this.#queue))
      return false;
    this.#divide(({ select }) => {
      try {
        return select?.(route) ?? this.#queue;
      } catch {
        // Its first choice stands, and the error would hide why the send fails.
        return this.#queue;
      }
    });
    return true;
  }

  /** Leaves the messages to one operation for each queue that their keys have in the layout. False if they stay here. */
  #follow(layout: KeyLayout | null): boolean {
    if (layout === null || !arePlacedByKey(this.#sends)) return false;
    this.#divide((send) => queueIn(layout, send));
    return true;
  }

  #divide(queueOf: (send: PendingSend) => MessageQueue): void {
    this.#settle();
    for (const { queue, sends } of framesFor(this.#sends, queueOf)) {
      const next = new SendOperation(this.#ports, queue, sends, this.#maybeStored || this.#open.length > 0);
      next.#followed = true;
      next.#startedAt = this.#startedAt;
      next.#failures = this.#failures;
      next.#attempts = this.#attempts?.slice() ?? null;
      next.#lastFailure = this.#lastFailure;
      next.#goOn();
    }
  }

  /** True if the response settled every message. */
  #takeAnswer(response: RemotingCommand, { address, startedAt, isEarly }: Attempt): boolean {
    let answer: SendAnswer;
    try {
      answer = readSendAnswer(response, this.#sends.length);
    } catch (error) {
      this.#takeFailure(error, address, startedAt);
      return false;
    }
    if (answer.type === 'stored') {
      this.#resolve(answer);
      return true;
    }
    this.#note(address, startedAt, `${answer.code}: ${answer.remark}`);
    if (isEarly && answer.remark.endsWith(NOT_REPEATABLE)) {
      this.#earlyRefused = true;
      return false;
    }
    this.#lastFailure = answer;
    this.#busy = answer.code === ResponseCode.SYSTEM_BUSY;
    if (this.#follow(layoutInRemark(answer.remark))) return true;
    if (answer.code === ResponseCode.SERVICE_NOT_AVAILABLE) this.#doubtRoute(address);
    if (answer.type === 'not-stored') this.#leaderHint = answer.leaderAddress;
    if (answer.type === 'unknown') this.#maybeStored = true;
    if (answer.type !== 'rejected') return false;
    this.#refused = true;
    if (this.#open.length > 0) return false;
    this.#fail();
    return true;
  }

  /** Unless the route names another master by now, its name server may be out of date. */
  #doubtRoute(address: string): void {
    const { routes, nameServers } = this.#ports;
    const { brokerName } = this.#queue;
    if ((routes.masterOf(brokerName) ?? address) === address) nameServers.doubtMaster(brokerName, address);
  }

  #takeFailure(error: unknown, address: string, startedAt: number): void {
    const failure = asError(error);
    this.#busy = false;
    // An attempt that the deadline cuts short is less informative than the response before it.
    const answered = this.#lastFailure !== null && !(this.#lastFailure instanceof Error);
    if (!answered || this.#ports.clock.monotonic() < this.#deadline) this.#lastFailure = failure;
    if (isTlsFailure(failure)) this.#takeTlsFailure(address);
    else if (!(failure instanceof ConnectionError) || failure.written) this.#maybeStored = true;
    this.#note(address, startedAt, failure.message);
    this.#markTried(address);
  }

  /** Gives up when a replica has its second turn, and no attempt has failed for another reason. */
  #takeTlsFailure(address: string): void {
    this.#untrusted ??= new Set();
    if (this.#untrusted.has(address) && this.#untrusted.size === this.#failures) this.#refused = true;
    this.#untrusted.add(address);
  }

  #note(address: string, startedAt: number, error: string): void {
    const { brokerName } = this.#queue;
    this.#failures += 1;
    this.#attempts ??= [];
    if (this.#attempts.length === ATTEMPTS_LISTED_MAX) this.#attempts.shift();
    this.#attempts.push({
      brokerName,
      address,
      ms: Math.round(this.#ports.clock.monotonic() - startedAt),
      error,
    });
  }

  /** The usual case: a single message. */
  #resolveOne(stored: ScannedSendResponse): void {
    this.#settle();
    const send = this.#sends[0];
    send?.resolve({
      sendStatus: 'SEND_OK',
      msgId: send.message.uniqKey,
      offsetMsgId: stored.msgId,
      messageQueue: this.#queueOf(stored.queueId),
      queueOffset: stored.queueOffset,
      attempts: this.#attemptsMade(),
    });
  }

  #queueOf(queueId: number): MessageQueue {
    const { topic, brokerName } = this.#queue;
    return queueId === this.#queue.queueId ? this.#queue : { topic, brokerName, queueId };
  }

  /** Number of attempts: the successful one, failed ones and pending ones. */
  #attemptsMade(): number {
    return 1 + this.#failures + this.#open.length;
  }

  #settle(): void {
    this.#settled = true;
    this.#wake?.();
  }

  #resolve(answer: SendAnswer & { type: 'stored' }): void {
    this.#settle();
    const attempts = this.#attemptsMade();
    for (const [i, send] of this.#sends.entries()) {
      const duplicate = hasKey(send.message) ? answer.duplicates?.[i] : undefined;
      if (duplicate === undefined && send.message.deduplicated === true)
        this.#ports.keyIgnored(this.#queue.brokerName);
      const isElsewhere = answer.queueOffsets[i] === OFFSET_ELSEWHERE;
      send.resolve({
        sendStatus: answer.status,
        msgId: send.message.uniqKey,
        offsetMsgId: isElsewhere ? '' : (answer.offsetMsgIds[i] ?? ''),
        messageQueue: this.#queueOf(answer.queueIds?.[i] ?? answer.queueId),
        queueOffset: isElsewhere ? -1 : (answer.queueOffsets[i] ?? -1),
        attempts,
        ...(answer.recallHandle === null ? {} : { recallHandle: answer.recallHandle }),
        ...(duplicate !== undefined && { duplicate }),
      });
    }
  }

  #fail(): void {
    if (this.#open.length > 0) this.#maybeStored = true;
    this.#settle();
    // One invalid message causes the whole batch to be rejected, so send each message separately.
    const error = this.#error();
    if (this.#refused && this.#sends.length > 1 && !(error instanceof AccessDeniedException)) {
      if (this.#sends[0]?.queueFixed === true) void this.#sendInTurn();
      else for (const send of this.#sends) this.#sendAlone(send);
      return;
    }
    for (const send of this.#sends) send.reject(error);
  }

  /** Each send waits for the result of the one before, whose retry it could otherwise overtake. Never rejects. */
  async #sendInTurn(): Promise<void> {
    for (const send of this.#sends) {
      const { message, queueFixed, deadline, extend } = send;
      await new Promise<SendResult>((resolve, reject) => {
        this.#sendAlone({ message, queueFixed, deadline, extend, resolve, reject });
      }).then(
        (result) => send.resolve(result),
        (error: MQError) => send.reject(error),
      );
    }
  }

  #sendAlone(send: PendingSend): void {
    new SendOperation(this.#ports, this.#queue, [send], this.#maybeStored).start(
      this.#ports.clock.monotonic(),
    );
  }

  #error(): MQError {
    const failure = this.#lastFailure;
    const refused = failure !== null && !(failure instanceof Error) && failure.type === 'rejected';
    const outcome: SendOutcome = this.#maybeStored ? 'unknown' : refused ? 'rejected' : 'unavailable';
    return sendError(failure, this.#queue, {
      outcome,
      attempts: this.#attempts ?? [],
      failures: this.#failures,
      shutDown: this.#ports.isStopped(),
    });
  }
}

function latestDeadline(sends: readonly PendingSend[]): number {
  let latest = Number.NEGATIVE_INFINITY;
  for (const { deadline } of sends) if (deadline > latest) latest = deadline;
  return latest;
}

function hasKey({ deduplicated, hasKeyProperty }: OutgoingMessage): boolean {
  return deduplicated === true || hasKeyProperty === true;
}
