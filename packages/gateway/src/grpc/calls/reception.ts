import { randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { sleep, within } from '@ledgermq/platform';
import {
  decodeDeliveryPolicy,
  decodeReceivedMessages,
  decodeReceiveResult,
  decodeSettleResults,
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  IF_RECEIVING,
  RequestCode,
  ResponseCode,
  type Lease,
  type RateHints,
  type ReceivedMessage,
  type ReceiveHeader,
  type RemotingCommand,
  type SettleResult,
  type SubscriptionData,
} from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import type { TakeAttempt } from '../client.ts';
import type { LeaseChange, PushReceive } from '../deliveries.ts';
import { errorOf, isUnavailable } from '../status.ts';
import type { Signal } from '../signal.ts';

/** What a receive asks for. */
export interface Wanted {
  readonly group: string;
  readonly subscription: SubscriptionData;
  readonly count: number;
  /** For how long the client may keep the messages, and the part of it for which they are taken. */
  readonly invisibleMs: number;
  readonly leaseMs: number;
  /** Null for a simple consumer. The messages of a push consumer also become visible when it is gone. */
  readonly pushed: PushReceive | null;
}

export interface Taken {
  /** The name of the broker group. */
  readonly source: string;
  readonly messages: readonly ReceivedMessage[];
  /** See `ReceiveResult.suspect`. */
  readonly isSuspect: boolean;
  /** The leases began no earlier than this monotonic time. */
  readonly leasedAt: number;
}

/** A source that takes longer to say whether it has messages, as in an election, does not hold up the next one. */
const PROBE_MS_MAX = 200;
/** While a rate limits some sources, the others are asked at least this often. */
const POLL_MS_MAX = 250;
const TAKEN_BYTES_MAX = 4 * 1024 * 1024;
const POLICY_FRESH_MS = 10_000;
/** A request whose outcome matters is repeated after a pause that grows by this much each time, for about five minutes. */
const PAUSE_MS = 100;
const REPETITIONS_MAX = 75;
const REFUSED_TAKES_MAX = 1_024;
/** Half of the time for which a master counts a member that it does not hear from. */
const FILTER_FRESH_MS = 30_000;
const FILTERS_MAX = 256;

/**
 * One receive, which gets the messages of the first broker group, or source, that has some. The sources are asked in turn, and then all of them wait.
 * If the rate of the group limits a source, the next ones fill the batch, and none waits; see `RateHints`.
 * Whatever a source hands out after the receive has ended is given back, and does not count as an attempt.
 */
export class Reception {
  readonly #call: Call;
  readonly #wanted: Wanted;
  /** Raised by the first messages, or by the caller. */
  readonly #ended: Signal;
  /** The requests that may still take messages. */
  readonly #open = new Map<ReceiveHeader, string>();
  /** The sources whose latest response says that they cannot serve, with that response. */
  readonly #unavailable = new Map<string, RemotingCommand>();
  readonly #hints: RateHints<string>;
  #taken: Taken[] = [];
  #refusal: RemotingCommand | null = null;

  constructor(call: Call, wanted: Wanted, ended: Signal) {
    this.#call = call;
    this.#wanted = wanted;
    this.#ended = ended;
    this.#hints = call.client.rateHints.of(`${wanted.group} ${wanted.subscription.topic}`);
  }

  /**
   * Empty if no message has arrived in time.
   *
   * @param graceMs added to `waitMs` for brokers that are late, such as a new master that has begun to wait anew
   * @throws CallError if a source has refused, and no other one had messages
   */
  async run(sources: readonly string[], waitMs: number, graceMs: number): Promise<Taken[]> {
    const { clock } = this.#call.context;
    try {
      await within(
        clock,
        waitMs + graceMs,
        Promise.race([this.#search(sources, waitMs), this.#ended.raised]),
      );
    } finally {
      this.#ended.raise();
      // The cancelled request is answered, perhaps with messages. It keeps its number: once overtaken, it would not learn of them.
      for (const [header, source] of this.#open)
        void this.#request(source, { ...header, count: 0, waitMs: 0 });
    }
    const taken = this.#taken;
    if (taken.length > 0) this.#hints.returned(this.#room > 0, clock.monotonic());
    // This object may outlive the response.
    this.#taken = [];
    const [unavailable = null] = this.#unavailable.size === sources.length ? this.#unavailable.values() : [];
    const refusal = this.#refusal ?? unavailable;
    if (taken.length === 0 && refusal !== null) throw errorOf(refusal);
    return taken;
  }

  /** Never rejects. Null if the broker cannot be told; the messages then become visible after their time. */
  async settle(
    source: string,
    messages: readonly Lease[],
    change: LeaseChange,
  ): Promise<SettleResult[] | null> {
    if (messages.length === 0) return [];
    const { group, subscription } = this.#wanted;
    const settlements = messages.map((message) => ({ ...message, ...change }));
    const header = encodeSettleHeader({
      consumerGroup: group,
      topic: subscription.topic,
      maxReconsumeTimes: null,
    });
    if (change.action === 'silence') header[IF_RECEIVING] = this.#call.client.id;
    const body = encodeSettlements(settlements);
    const answer = await this.#insist(
      source,
      () => this.#call.request(source, RequestCode.LEDGERMQ_SETTLE_LEASES, header, body),
      (response) => isUnavailable(response) || response.code === ResponseCode.SYSTEM_BUSY,
    );
    const isAnswered = answer.code === ResponseCode.SUCCESS && answer.body.length === messages.length;
    return isAnswered ? decodeSettleResults(answer.body, messages.length) : null;
  }

  async #search(sources: readonly string[], waitMs: number): Promise<void> {
    const { clock } = this.#call.context;
    const endMs = clock.monotonic() + waitMs;
    const probes = new Map<string, Promise<unknown>>();
    // If all were asked at once, all would hand out messages.
    for (let askAt = this.#hints.firstAskAt(clock.monotonic()); sources.length > 1;) {
      const pauseMs = Math.min(askAt, endMs) - clock.monotonic();
      if (pauseMs > 0) await sleep(clock, Math.ceil(pauseMs));
      await this.#probe(this.#hints.inTurn(sources, clock.monotonic()), probes);
      const now = clock.monotonic();
      if (this.#ended.isRaised || this.#taken.length > 0) return;
      if (now >= endMs || sources.every((source) => this.#hints.dueAt(source) === undefined)) break;
      askAt = Math.min(this.#hints.nextAt(now), now + POLL_MS_MAX);
    }
    await Promise.all([...probes.values(), ...sources.map((source) => this.#wait(source, endMs))]);
  }

  /** Asks the sources in turn. @param probes those without a response, which are not asked again */
  async #probe(sources: readonly string[], probes: Map<string, Promise<unknown>>): Promise<void> {
    const { clock } = this.#call.context;
    for (const [at, source] of sources.entries()) {
      if (probes.has(source)) continue;
      const pauseMs = this.#hints.pauseBefore(source, this.#taken.length > 0, clock.monotonic());
      if (pauseMs > 0) await sleep(clock, pauseMs);
      const probe = this.#take(source, 0, true).finally(() => probes.delete(source));
      probes.set(source, probe);
      await within(clock, PROBE_MS_MAX, probe);
      if (!this.#ended.isRaised) continue;
      for (const other of sources.slice(at + 1)) void this.#tellFilter(other);
      return;
    }
  }

  /** A source may end a wait early, as it does after a change of its master. */
  async #wait(source: string, endMs: number): Promise<void> {
    const { clock } = this.#call.context;
    const leftMs = (): number => Math.max(0, Math.round(endMs - clock.monotonic()));
    while ((await this.#take(source, leftMs())) && leftMs() > 2 * PAUSE_MS) await sleep(clock, PAUSE_MS);
  }

  get #room(): number {
    return this.#taken.reduce((room, { messages }) => room - messages.length, this.#wanted.count);
  }

  /** Returns whether the source has said that it has nothing, while the receive goes on. */
  async #take(source: string, waitMs: number, isProbe: boolean = false): Promise<boolean> {
    const { group, subscription, count, pushed } = this.#wanted;
    const ordered = await this.#isOrdered(source);
    if (ordered === null || this.#ended.isRaised) return false;
    const { refusedTakes } = this.#call.client;
    // A refused take may be the repetition of one that has leased messages, so the next equal take continues it.
    const key = pushed?.assignment ?? `${group} ${subscription.topic} ${source} ${count}`;
    const attempt = refusedTakes.get(key) ?? {
      id: randomUUID(),
      sentAt: this.#call.context.clock.monotonic(),
      repetition: -1,
    };
    refusedTakes.delete(key);
    const header = this.#header(ordered, attempt.id, waitMs);
    const response = await this.#definiteResponse(source, header, attempt);
    if (response.code !== ResponseCode.SUCCESS) {
      if (refusedTakes.size < REFUSED_TAKES_MAX) refusedTakes.set(key, attempt);
      if (response.code === ResponseCode.TOPIC_NOT_EXIST) this.#call.context.routes.doubt(header.topic);
      else if (!isUnavailable(response)) this.#refusal ??= response;
      return false;
    }
    const { suspect, waitedMs, rateWaitMs } = decodeReceiveResult(response.extFields);
    const taken = {
      source,
      messages: decodeReceivedMessages(response),
      isSuspect: suspect,
      leasedAt: attempt.sentAt + waitedMs,
    };
    this.#hints.note(source, rateWaitMs, taken.messages.length, this.#call.context.clock.monotonic());
    const fits = this.#taken.length === 0 || (!suspect && taken.messages.length <= this.#room);
    if (this.#ended.isRaised || !fits) {
      // A node may still forward a copy of this take, which would lease the released messages again. A higher number overtakes it.
      if (taken.messages.length > 0)
        void this.#request(source, { ...header, count: 0, waitMs: 0, repetition: attempt.repetition + 1 });
      void this.settle(source, taken.messages, { action: 'release' });
    } else if (taken.messages.length > 0) {
      this.#taken.push(taken);
      if (!isProbe || suspect || rateWaitMs === undefined || this.#room <= 0) this.#ended.raise();
    }
    return !this.#ended.isRaised;
  }

  /** A source that this receive has not asked would otherwise skip what only this client wants. */
  async #tellFilter(source: string): Promise<void> {
    const { group, subscription } = this.#wanted;
    const { filtersToldAt } = this.#call.client;
    const key = crc32(`${source} ${group} ${subscription.topic} ${subscription.subString}`);
    const now = this.#call.context.clock.monotonic();
    if (now - (filtersToldAt.get(key) ?? -Infinity) < FILTER_FRESH_MS) return;
    if (filtersToldAt.size >= FILTERS_MAX) filtersToldAt.clear();
    filtersToldAt.set(key, now);
    const ordered = await this.#isOrdered(source);
    const header = { ...this.#header(ordered === true, randomUUID(), 0), count: 0 };
    if (ordered === null || (await this.#request(source, header)).code !== ResponseCode.SUCCESS)
      filtersToldAt.delete(key);
  }

  #header(ordered: boolean, attemptId: string, waitMs: number): ReceiveHeader {
    const { group, subscription, leaseMs, pushed } = this.#wanted;
    const { id } = this.#call.client;
    return {
      consumerGroup: group,
      topic: subscription.topic,
      queueId: null,
      expressionType: subscription.expressionType,
      expression: subscription.subString,
      count: this.#room,
      maxBytes: TAKEN_BYTES_MAX,
      invisibleMs: leaseMs,
      owner: pushed === null ? null : id,
      clientId: id,
      confirms: true,
      waitMs,
      order: ordered ? 'key' : 'none',
      attemptId,
      start: 'first',
      maxReconsumeTimes: null,
    };
  }

  #definiteResponse(source: string, first: ReceiveHeader, attempt: TakeAttempt): Promise<RemotingCommand> {
    return this.#insist(source, async () => {
      attempt.repetition += 1;
      const header = {
        ...first,
        repetition: attempt.repetition,
        waitMs: this.#ended.isRaised ? 0 : first.waitMs,
      };
      this.#open.set(header, source);
      const response = await this.#request(source, header);
      this.#open.delete(header);
      return response;
    });
  }

  /** Repeats a request until it has a definite response. Otherwise messages could stay hidden for as long as the client lives. */
  async #insist(
    source: string,
    request: () => Promise<RemotingCommand>,
    isPassing = isUnavailable,
  ): Promise<RemotingCommand> {
    const { client, context } = this.#call;
    for (let repetitions = 0; ; repetitions += 1) {
      const response = await request();
      this.#unavailable.delete(source);
      if (!isPassing(response)) return response;
      this.#unavailable.set(source, response);
      if (repetitions === REPETITIONS_MAX || client.closed || context.relay.masterlessMs(source) === Infinity)
        return response;
      await sleep(context.clock, repetitions * PAUSE_MS);
    }
  }

  #request(brokerName: string, header: ReceiveHeader): Promise<RemotingCommand> {
    return this.#call.request(brokerName, RequestCode.LEDGERMQ_RECEIVE_MESSAGES, encodeReceiveHeader(header));
  }

  /** A master of 0.5.0 that was never finalized may keep the order of a group only if a take asks for it. Null if the broker group does not tell. */
  async #isOrdered(brokerName: string): Promise<boolean | null> {
    const { client, context } = this.#call;
    const now = context.clock.monotonic();
    const { group } = this.#wanted;
    const latest = client.policies.get(brokerName);
    const known = latest?.group === group ? latest : undefined;
    if (known !== undefined && now - known.askedAt < POLICY_FRESH_MS) return known.policy.ordered;
    if (known !== undefined) known.askedAt = now;
    const fields = { consumerGroup: group };
    const response = await this.#call.request(brokerName, RequestCode.LEDGERMQ_GET_DELIVERY_POLICY, fields);
    if (isUnavailable(response)) {
      if (known === undefined) this.#unavailable.set(brokerName, response);
      return known?.policy.ordered ?? null;
    }
    if (response.code !== ResponseCode.SUCCESS) {
      this.#refusal ??= response;
      return null;
    }
    const policy = decodeDeliveryPolicy(response.body);
    client.policies.set(brokerName, { group, policy, askedAt: now });
    return policy.ordered;
  }
}
