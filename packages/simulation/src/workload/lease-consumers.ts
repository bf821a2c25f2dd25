import { sleep } from '@ledgermq/platform';
import {
  createRequest,
  decodeProperties,
  decodeReceivedMessages,
  decodeSettleResults,
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  MessageProperty,
  RequestCode,
  ResponseCode,
  type ReceivedMessage,
  type RemotingCommand,
  type Settlement,
} from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { AnyNodeRequests } from './any-node-requests.ts';
import type { ClientPorts } from './client-ports.ts';
import { placeOf, type LeasedDelivery, type LeaseLedger } from './lease-ledger.ts';
import { idOfText } from './message-text.ts';
import { FLEETING_TOPIC, GROWING_TOPIC } from './promises.ts';
import { RawConnections } from './raw-connections.ts';

interface Subscription {
  readonly group: string;
  readonly topic: string;
  readonly order: 'none' | 'key';
  readonly retriesMax: number;
}

/** It falls behind, because only owners that come and go take its messages until the faults have ended. */
const OWNED: Subscription = {
  group: 'leasing-owners',
  topic: GROWING_TOPIC,
  order: 'none',
  retriesMax: 1_000,
};

/** Only their consumers end the messages of the growing topic. */
export const SUBSCRIPTIONS: readonly Subscription[] = [
  { group: 'leasing', topic: GROWING_TOPIC, order: 'none', retriesMax: 1_000 },
  { group: 'leasing-keys', topic: GROWING_TOPIC, order: 'key', retriesMax: 1_000 },
  { group: 'leasing', topic: FLEETING_TOPIC, order: 'none', retriesMax: 1 },
  OWNED,
];

/** Weights of what a consumer does with a message. */
const MIX = { acknowledge: 60, retry: 12, release: 4, 'dead-letter': 4, hang: 10 } as const;
const CONSUMERS = 2;
const RUN_MAX = 4;
const ATTEMPTS = 3;
const PAUSE_MS = 400;
const OWNED_MS = 20_000;
const TIMEOUT_MS = 8_000;

/**
 * Consumers that take messages by leases, fail in every way, and test their handles.
 * `lease-repeated`: a repeated take did not get the messages that its first attempt still holds.
 */
export class LeaseConsumers {
  readonly #ports: ClientPorts;
  readonly #requests: AnyNodeRequests;
  readonly #ledger: LeaseLedger;
  #takes = 0;

  constructor(ports: ClientPorts, requests: AnyNodeRequests, ledger: LeaseLedger) {
    this.#ports = ports;
    this.#requests = requests;
    this.#ledger = ledger;
  }

  start(): void {
    for (const subscription of SUBSCRIPTIONS.filter((one) => one !== OWNED))
      for (let i = 0; i < CONSUMERS; i += 1) void this.#consume(subscription);
    void this.#comeAndGo();
    // After the faults, one more owner shows that a closed connection gives its messages back.
    void this.#comeAndGo().then(async () => {
      await this.#visit();
      await this.#consume(OWNED);
    });
  }

  async #comeAndGo(): Promise<void> {
    const { clock, random } = this.#ports;
    while (this.#ledger.phase === 'faulty') {
      await this.#visit();
      await sleep(clock, random.exponential(6 * PAUSE_MS));
    }
  }

  /** An owner connects to any node, takes messages, holds them for a while, and closes its connection without a word. */
  async #visit(): Promise<void> {
    const { clock, random, net, topology, id, count } = this.#ports;
    const ledger = this.#ledger;
    const isCalm = ledger.phase !== 'faulty';
    const owner = `${id}-owner-${(this.#takes += 1)}`;
    const address = random.pick(topology.groups[0]?.addresses ?? []);
    const connections = new RawConnections(net);
    try {
      const connection = await connections.to(address);
      const askedAt = ledger.now;
      const response = await connection.request(this.#takeRequest(OWNED, 4, OWNED_MS, owner), TIMEOUT_MS);
      if (response.code !== ResponseCode.SUCCESS) return;
      // The master may see the connection close before its client does.
      const deliveries = this.#received(OWNED, decodeReceivedMessages(response), askedAt, 0);
      await sleep(clock, random.exponential(2_000));
      const until = Math.min(ledger.now, askedAt + OWNED_MS);
      await connection.request(this.#takeRequest(OWNED, 0, 0, null), TIMEOUT_MS);
      for (const delivery of deliveries)
        ledger.invoke('settle', delivery, { action: 'hold', until }).ok(null);
      if (deliveries.length > 0) count('client: owner left with leases');
      if (isCalm) ledger.gone = { group: OWNED.group, owner, at: ledger.now };
      else for (const delivery of deliveries.slice(2)) void this.#finish(OWNED, delivery, 'acknowledge');
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
    } finally {
      connections.stop();
    }
  }

  async #consume(subscription: Subscription): Promise<void> {
    const { clock, random } = this.#ports;
    while (this.#ledger.phase !== 'over') {
      for (const run of runsOf(subscription, await this.#take(subscription)))
        void this.#handleRun(subscription, run);
      await sleep(clock, random.exponential(this.#ledger.phase === 'faulty' ? PAUSE_MS : 20));
    }
  }

  async #take(subscription: Subscription): Promise<LeasedDelivery[]> {
    const { random } = this.#ports;
    const invisibleMs = random.pick([1_000, 4_000, 15_000]);
    const { code, extFields } = this.#takeRequest(subscription, random.pick([1, 8, 32]), invisibleMs, null);
    const ask = async (): Promise<ReceivedMessage[] | null> => {
      const response = await this.#requests.insist(createRequest(code, extFields), ATTEMPTS);
      return response === null ? null : decodeReceivedMessages(response);
    };
    const askedAt = this.#ledger.now;
    const deliveries = this.#received(subscription, (await ask()) ?? [], askedAt, invisibleMs);
    if (deliveries.length > 0 && subscription.topic === GROWING_TOPIC && random.chance(0.2))
      await this.#repeat(deliveries, ask);
    return deliveries;
  }

  #takeRequest(
    { group, topic, order, retriesMax }: Subscription,
    count: number,
    invisibleMs: number,
    owner: string | null,
  ): RemotingCommand {
    const header = encodeReceiveHeader({
      consumerGroup: group,
      topic,
      queueId: null,
      expressionType: 'TAG',
      expression: '*',
      count,
      // So that some takes are full before they have their count.
      maxBytes: count === 8 ? 4_096 : null,
      invisibleMs,
      owner,
      waitMs: 1_000,
      order,
      runMax: count === 32 ? RUN_MAX : 1,
      attemptId: `${this.#ports.id}-${(this.#takes += 1)}`,
      start: 'first',
      maxReconsumeTimes: retriesMax,
    });
    return createRequest(RequestCode.LEDGERMQ_RECEIVE_MESSAGES, header);
  }

  #received(
    { group, topic, retriesMax }: Subscription,
    messages: readonly ReceivedMessage[],
    askedAt: number,
    hiddenMs: number,
  ): LeasedDelivery[] {
    const ledger = this.#ledger;
    const deliveries = messages.map(({ record, ...lease }): LeasedDelivery => {
      const place = { group, topic, ...lease };
      return {
        ...place,
        message: `${idOfText(record.body)} (${placeOf(place)} at ${record.physicalOffset})`,
        key: decodeProperties(record.properties).get(MessageProperty.SHARDING_KEY) ?? null,
        askedAt,
        hiddenUntil: askedAt + hiddenMs,
      };
    });
    for (const one of deliveries) ledger.received(one, retriesMax + 1);
    const [first] = deliveries;
    if (first === undefined) return deliveries;
    this.#ports.count(first.attempt > 1 ? 'client: leased again' : 'client: leased');
    if (topic === GROWING_TOPIC && !ledger.isInLog(first)) this.#ports.count('client: leased beyond the log');
    return deliveries;
  }

  async #repeat(
    deliveries: readonly LeasedDelivery[],
    ask: () => Promise<ReceivedMessage[] | null>,
  ): Promise<void> {
    const [first] = deliveries as [LeasedDelivery];
    const again = await ask();
    const foreign = again?.some(({ lease }) => lease !== first.lease) === true;
    // The late success of an earlier delivery ends a message. A take that holds nothing any more gets new ones.
    const held = deliveries.find((one) => !this.#ledger.finished.has(placeOf(one)));
    if (foreign && held !== undefined && this.#ledger.now < first.hiddenUntil)
      this.#ledger.report('lease-repeated', held, 'was not in the answer to the repeated take');
  }

  /** After a message that is not done, the rest of its run is given back or left to run out. */
  async #handleRun(subscription: Subscription, [first, ...rest]: readonly LeasedDelivery[]): Promise<void> {
    if (first === undefined) return;
    if (subscription.order === 'key' && first.key !== null) this.#ledger.startedInOrder(first);
    if (rest.length > 0) this.#ports.count('client: leased a run');
    await this.#handle(subscription, first);
    if (this.#ledger.isAcknowledged(first)) return this.#handleRun(subscription, rest);
    if (this.#ports.random.chance(0.7))
      for (const one of rest) void this.#settle(subscription, one, 'release', 0);
  }

  async #handle(subscription: Subscription, delivery: LeasedDelivery): Promise<void> {
    const { clock, random } = this.#ports;
    const ledger = this.#ledger;
    const isFaulty = ledger.phase === 'faulty';
    if (isFaulty && random.chance(0.25)) await this.#extend(subscription, delivery);
    if (isFaulty && random.chance(0.3)) await sleep(clock, random.exponential(2_000));
    const action = isFaulty ? random.weighted(MIX) : 'acknowledge';
    if (action === 'hang') {
      await sleep(clock, Math.max(0, delivery.hiddenUntil - ledger.now) + random.between(500, 3_000));
      if (ledger.phase !== 'over' && ledger.isSuperseded(delivery))
        await this.#settle(subscription, delivery, 'extend', 20_000);
    } else if (action === 'acknowledge' || action === 'dead-letter') {
      await this.#finish(subscription, delivery, action);
    } else await this.#settle(subscription, delivery, action, random.pick([0, 2_000, 10_000]));
  }

  async #finish(
    subscription: Subscription,
    delivery: LeasedDelivery,
    action: 'acknowledge' | 'dead-letter',
  ): Promise<void> {
    this.#ledger.finishing(delivery);
    const result = await this.#settle(subscription, delivery, action);
    if (result === 'done' || result === 'dead-letter') this.#ledger.acknowledged(delivery);
  }

  async #extend(subscription: Subscription, delivery: LeasedDelivery): Promise<void> {
    // Longer than any take asks for.
    const ms = 16_000;
    const until = this.#ledger.now + ms;
    const isDone = (await this.#settle(subscription, delivery, 'extend', ms)) === 'done';
    if (isDone) delivery.hiddenUntil = until;
  }

  async #settle(
    { group, topic, retriesMax }: Subscription,
    delivery: LeasedDelivery,
    action: Settlement['action'],
    ms?: number,
  ): Promise<string | null> {
    const header = encodeSettleHeader({ consumerGroup: group, topic, maxReconsumeTimes: retriesMax });
    const isFinal = action === 'acknowledge' || action === 'dead-letter';
    const operation = this.#ledger.invoke('settle', delivery, { action: isFinal ? 'ack' : action, ms });
    const body = encodeSettlements([{ ...delivery, action, ms }]);
    const response = await this.#requests.insist(
      createRequest(RequestCode.LEDGERMQ_SETTLE_LEASES, header, body),
      ATTEMPTS,
    );
    const [result = null] = response === null ? [] : decodeSettleResults(response.body, 1);
    if (result === 'done' || (isFinal && result === 'dead-letter')) operation.ok(result);
    // The deletion of the other topic ends its leases at any time.
    else if (result === 'stale' && topic === GROWING_TOPIC) operation.fail([result]);
    else operation.info([result ?? 'no response']);
    return result;
  }
}

/** The messages of a response that must be handled in sequence. */
function runsOf({ order }: Subscription, deliveries: readonly LeasedDelivery[]): LeasedDelivery[][] {
  const runs = new Map<string, LeasedDelivery[]>();
  for (const one of deliveries) {
    const name = order === 'key' && one.key !== null ? `${one.queueId} ${one.key}` : one.message;
    runs.set(name, [...(runs.get(name) ?? []), one]);
  }
  return [...runs.values()];
}
