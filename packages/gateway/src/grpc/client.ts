import { shapeKeeper } from '@ledgermq/platform/internal';
import {
  createRequest,
  decodeCommand,
  encodeHeartbeat,
  encodeUnregisterClientHeader,
  GROUP_LENGTH_MAX,
  RequestCode,
  ResponseCode,
  type ExtFields,
  type Frame,
  type RemotingCommand,
  type SubscriptionData,
} from '@ledgermq/protocol';
import { CLIENT_LANGUAGE, CLIENT_PROTOCOL, type DeliveryPolicy } from '@ledgermq/protocol/internal';
import { refusalOf, type ClientEnds, type LocalClient } from '../relay/local-client.ts';
import type { ClientId } from './client-ids.ts';
import type { EndpointContext } from './context.ts';
import { within, type Signal } from './waiting.ts';

/** The open Telemetry stream of a client. */
export interface Telemetry {
  /** Passes a CHECK_TRANSACTION_STATE on. */
  check(brokerName: string, request: RemotingCommand): void;
  end(): void;
}

/** The languages of the remoting protocol, by their number in the gRPC protocol. */
const LANGUAGES = ['OTHER', 'JAVA', 'CPP', 'DOTNET', 'GO', 'RUST', 'PYTHON', 'PHP', 'NODE_JS'];
/** The values of `x-mq-language` that differ from those names. */
const LANGUAGE_NAMES: ReadonlyMap<string, string> = new Map([
  ['GOLANG', 'GO'],
  ['DOT_NET', 'DOTNET'],
  ['HTTP', 'NODE_JS'],
]);
/** The heartbeats of the Rust SDK are 30 s apart. */
const SILENCE_MS_MAX = 65_000;
/** Longer than a request waits for a master. */
const GIVE_BACK_MS_MAX = 5_000;
/** Topics that are reported to the brokers, which allow no more in a heartbeat. */
const TOPICS_MAX = 999;
/** Estimates of memory: a client, each topic that it reports, and each character of a filter, which may be split into tags. */
const CLIENT_BYTES = 4_096;
const TOPIC_BYTES = 512;
const FILTER_BYTES_PER_CHAR = 16;

/** The producer group of all gRPC clients of a topic, so that any of them can be asked about a transaction. */
export function producerGroupOf(topic: string): string {
  return topic.slice(0, GROUP_LENGTH_MAX);
}

const keepShape = shapeKeeper();

/**
 * One gRPC client, which is one remoting client for each broker group. What its heartbeats say is learnt from its settings, and
 * from its calls: several SDKs do not send their settings again after they have reconnected.
 */
export class GrpcClient {
  /** Of its latest call. That of its Telemetry stream grows too old. */
  signature: ExtFields = {};
  /** Of its SDK; empty if it names none. */
  version: string = '';
  /** What its settings were last answered with. */
  toldPolicy: DeliveryPolicy | null = null;
  /** The attempt ids of a push consumer's refused takes, by topic and broker name. An earlier attempt of them may hold messages. */
  readonly refusedTakes: Map<string, string> = new Map();
  /** The receives that wait, each with the signal that ends it. */
  readonly waits: Set<Signal> = new Set();
  /** Of the client's consumer group, by broker name. */
  readonly policies: Map<string, { readonly policy: DeliveryPolicy; askedAt: number }> = new Map();
  /** How to give back the latest messages of a push consumer, by topic and broker name. */
  readonly deliveries: Map<string, { readonly attemptId: string; release(): Promise<void> }> = new Map();
  readonly #context: EndpointContext;
  readonly #id: ClientId;
  readonly #ends: ClientEnds;
  readonly #links = new Map<string, LocalClient>();
  #language: string;
  #telemetry: Telemetry | null = null;
  readonly #producerGroups = new Set<string>();
  #group: string | null = null;
  readonly #subscriptions = new Map<string, SubscriptionData>();
  readonly #hold: (bytes: number) => void;
  #heldBytes = 0;
  #heardAt = 0;
  #closed = false;

  /**
   * @param language the value of `x-mq-language`
   * @param hold called with each change of the memory that the client uses
   */
  constructor(
    context: EndpointContext,
    id: string,
    language: string,
    ends: ClientEnds,
    hold: (bytes: number) => void,
  ) {
    keepShape(this);
    this.#hold = hold;
    this.#context = context;
    this.#ends = ends;
    this.#language = LANGUAGE_NAMES.get(language) ?? LANGUAGES.find((one) => one === language) ?? 'OTHER';
    // With TLS, the SDK for Node opens a connection for each broker group of each route.
    this.#id = context.clientIds.take(id, this.#language === 'NODE_JS');
  }

  get id(): string {
    return this.#id.text;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get language(): string {
    return this.#language;
  }

  /** @param number as in the settings; 0 changes nothing */
  setLanguage(number: number): void {
    if (number > 0) this.#language = LANGUAGES[number] ?? 'OTHER';
  }

  heard(signature: ExtFields): void {
    this.signature = signature;
    this.#heardAt = this.#context.clock.monotonic();
    if (this.#heldBytes === 0) this.#weigh();
  }

  /** A client has one stream: an earlier one is ended. */
  attach(telemetry: Telemetry): void {
    const former = this.#telemetry;
    this.#telemetry = telemetry;
    former?.end();
  }

  /** Without its stream a producer cannot be asked about transactions, so brokers must not count on it. */
  detach(telemetry: Telemetry): void {
    if (this.#telemetry !== telemetry) return;
    this.#telemetry = null;
    for (const group of this.#producerGroups) void this.#unregister(group, null, this.signature);
  }

  /** Returns whether that is new. */
  publishes(topic: string): boolean {
    const known = this.#producerGroups.size;
    if (known < TOPICS_MAX) this.#producerGroups.add(producerGroupOf(topic));
    return this.#producerGroups.size > known;
  }

  /** Returns whether that is new. */
  joins(group: string): boolean {
    if (group === this.#group) return false;
    this.#group = group;
    this.#subscriptions.clear();
    this.policies.clear();
    this.toldPolicy = null;
    return true;
  }

  /** Returns whether that is new. */
  subscribes(subscription: SubscriptionData): boolean {
    const known = this.#subscriptions.get(subscription.topic);
    if (known === undefined && this.#subscriptions.size >= TOPICS_MAX) return false;
    if (known?.subString === subscription.subString && known.expressionType === subscription.expressionType)
      return false;
    this.#subscriptions.set(subscription.topic, subscription);
    return true;
  }

  /** Forgets the subscriptions of all other topics. */
  keepSubscriptions(topics: ReadonlySet<string>): void {
    for (const topic of this.#subscriptions.keys()) if (!topics.has(topic)) this.#subscriptions.delete(topic);
  }

  /** Sends a heartbeat to every broker group. To be called after each change of what it says. */
  announce(signature: ExtFields): Promise<RemotingCommand>[] {
    this.#weigh();
    const heartbeat = this.#heartbeat(signature);
    return this.#context.relay.brokerNames().map((name) => this.request(name, heartbeat, null));
  }

  /**
   * Never rejects.
   *
   * @param signature for the heartbeat with which a new connection begins; null if it needs none
   */
  request(
    brokerName: string,
    request: RemotingCommand,
    signature: ExtFields | null,
  ): Promise<RemotingCommand> {
    const link = this.#links.get(brokerName) ?? this.#connect(brokerName, signature);
    if (typeof link !== 'string') return link.request(request);
    return Promise.resolve(decodeCommand(unconnected(brokerName, link)));
  }

  /** Like `request`, for a caller that encodes and decodes by itself. */
  exchange(brokerName: string, encode: (opaque: number) => Buffer, signature: ExtFields): Promise<Frame> {
    const link = this.#links.get(brokerName) ?? this.#connect(brokerName, signature);
    return typeof link === 'string' ? Promise.resolve(unconnected(brokerName, link)) : link.exchange(encode);
  }

  /** The client stops. Its connection may stay open for other clients. */
  leave(signature: ExtFields): Promise<RemotingCommand>[] {
    this.endWaits(false);
    const responses = [
      ...[...this.#producerGroups].flatMap((group) => this.#unregister(group, null, signature)),
      ...(this.#group === null ? [] : this.#unregister(null, this.#group, signature)),
    ];
    this.#producerGroups.clear();
    this.#group = null;
    this.#heardAt = -Infinity;
    return responses;
  }

  /** Ends the calls that would otherwise stay open. */
  endWaits(withTelemetry = true): void {
    for (const wait of this.waits) wait.raise();
    if (withTelemetry) this.#telemetry?.end();
  }

  /** Disconnects a client that has stopped or is silent, so that others get its messages. Returns whether it can be forgotten. */
  expire(nowMs: number): boolean {
    if (nowMs - this.#heardAt <= SILENCE_MS_MAX) return false;
    if (this.#telemetry !== null) {
      this.#disconnect();
      return false;
    }
    this.close();
    this.#weigh();
    return true;
  }

  close(): void {
    // If the owner of its messages lives on in another connection, it may not have got the latest.
    const givenBack = this.#id.release() ? Array.from(this.deliveries.values(), (one) => one.release()) : [];
    this.deliveries.clear();
    this.#closed = true;
    this.endWaits();
    const { clock } = this.#context;
    // The next iteration lets the receives that have just ended give back what they hold.
    const disconnect = (): void => clock.immediate(() => this.#disconnect());
    if (givenBack.length === 0) disconnect();
    else void within(clock, GIVE_BACK_MS_MAX, Promise.all(givenBack)).then(disconnect);
  }

  #weigh(): void {
    let bytes = CLIENT_BYTES + this.#producerGroups.size * TOPIC_BYTES;
    for (const { subString } of this.#subscriptions.values())
      bytes += TOPIC_BYTES + subString.length * FILTER_BYTES_PER_CHAR;
    const change = (this.#closed ? 0 : bytes) - this.#heldBytes;
    this.#heldBytes += change;
    this.#hold(change);
  }

  #disconnect(): void {
    for (const link of this.#links.values()) link.close();
  }

  #connect(brokerName: string, signature: ExtFields | null): LocalClient | 'unknown' | 'full' {
    if (this.#closed) return 'unknown';
    const link = this.#context.relay.connect(brokerName, this.#ends, {
      onNotice: (request) => {
        if (request.code === RequestCode.CHECK_TRANSACTION_STATE) this.#telemetry?.check(brokerName, request);
      },
      onClose: () => this.#links.delete(brokerName),
    });
    if (typeof link === 'string') return link;
    this.#links.set(brokerName, link);
    if (signature !== null && (this.#group !== null || this.#producerGroups.size > 0))
      void link.request(this.#heartbeat(signature));
    return link;
  }

  #heartbeat(signature: ExtFields): RemotingCommand {
    const consumer = {
      consumeType: 'CONSUME_POP',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      subscriptionDataSet: [...this.#subscriptions.values()],
      unitMode: false,
    } as const;
    const producerGroups = this.#telemetry === null ? [] : [...this.#producerGroups];
    const body = encodeHeartbeat({
      clientID: this.id,
      producerDataSet: producerGroups.map((groupName) => ({ groupName })),
      consumerDataSet: this.#group === null ? [] : [{ groupName: this.#group, ...consumer }],
      heartbeatFingerprint: 0,
      withoutSub: false,
    });
    const about = { [CLIENT_LANGUAGE]: this.#language, [CLIENT_PROTOCOL]: `grpc ${this.version}`.trim() };
    return createRequest(RequestCode.HEART_BEAT, { ...about, ...signature }, body);
  }

  #unregister(
    producerGroup: string | null,
    consumerGroup: string | null,
    signature: ExtFields,
  ): Promise<RemotingCommand>[] {
    const fields = encodeUnregisterClientHeader({ clientID: this.id, producerGroup, consumerGroup });
    const request = createRequest(RequestCode.UNREGISTER_CLIENT, { ...fields, ...signature });
    return Array.from(this.#links.values(), (link) => link.request(request));
  }
}

function unconnected(brokerName: string, why: 'unknown' | 'full'): Frame {
  return why === 'full'
    ? refusalOf(
        0,
        ResponseCode.SYSTEM_BUSY,
        '[OVERLOAD]the gateway has no file descriptor for a further client',
      )
    : refusalOf(
        0,
        ResponseCode.SERVICE_NOT_AVAILABLE,
        `the gateway does not serve ${brokerName.slice(0, 255)}`,
      );
}
