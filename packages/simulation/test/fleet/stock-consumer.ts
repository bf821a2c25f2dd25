import { sleep } from '@ledgermq/platform';
import {
  allocateQueuesAveragely,
  CLIENT_PROTOCOL,
  createRequest,
  decodeCommand,
  decodeConsumerList,
  decodeTopicRoute,
  encodeHeartbeat,
  queuesOfRoute,
  RequestCode,
  ResponseCode,
  retryTopicOf,
  splitHostPort,
  tagSubscription,
  type ConsumerData,
  type Frame,
  type MessageQueue,
  type RemotingCommand,
  type TopicRouteData,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';
import type { Session } from '../../src/world/terminal.ts';

/** `reversed` has a strategy of its own, which gives the queues to the last members. `grpc` is what a gateway sends for an SDK. */
export type StockKind = 'push' | 'reversed' | 'lite pull' | 'broadcasting' | 'pop' | 'grpc';

export interface StockOptions {
  readonly kind: StockKind;
  readonly group: string;
  readonly topic: string;
  readonly clientId: string;
  /** Called with the queues that a rebalance has selected. */
  readonly onQueues: (queues: readonly MessageQueue[]) => void;
}

const CONSUME_TYPES: Partial<Record<StockKind, ConsumerData['consumeType']>> = {
  grpc: 'CONSUME_POP',
  'lite pull': 'CONSUME_ACTIVELY',
};
const REQUEST_MS = 3_000;
const ROUTES_MS = 30_000;
const HEARTBEAT_MS = 30_000;
const REBALANCE_MS = 20_000;

/** The routes, heartbeats and rebalances of RocketMQ's consumers for Java, with their intervals. It pulls nothing. */
export class StockConsumer {
  readonly #options: StockOptions;
  readonly #session: Session;
  readonly #topics: readonly string[];
  readonly #routes = new Map<string, TopicRouteData>();
  readonly #connections = new Map<string, Promise<Connection>>();
  readonly #queues = new Map<string, readonly MessageQueue[]>();
  #wake: () => void = () => undefined;
  #turn: number;
  #isDue = false;
  #stopped = false;

  constructor(options: StockOptions, session: Session) {
    this.#options = options;
    this.#session = session;
    this.#turn = session.client.random.nextInt(6);
    const hasRetries = ['push', 'reversed', 'pop'].includes(options.kind);
    this.#topics = hasRetries ? [options.topic, retryTopicOf(options.group)] : [options.topic];
  }

  async start(): Promise<void> {
    await this.#lookUpAll();
    await this.#heartbeat();
    void this.#every(ROUTES_MS, () => this.#lookUpAll());
    void this.#every(HEARTBEAT_MS, () => this.#heartbeat());
    if (this.#options.kind !== 'grpc') void this.#rebalanceForever();
  }

  async shutdown(): Promise<void> {
    this.#stopped = true;
    const { clientId: clientID, group: consumerGroup } = this.#options;
    const request = createRequest(RequestCode.UNREGISTER_CLIENT, { clientID, consumerGroup });
    for (const address of this.#addresses()) await this.#ask(address, request);
  }

  async #every(ms: number, work: () => Promise<void>): Promise<void> {
    const { clock } = this.#session.client;
    for (await sleep(clock, ms); !this.#stopped; await sleep(clock, ms)) await work();
  }

  async #lookUpAll(): Promise<void> {
    for (const topic of this.#topics) await this.#lookUp(topic);
  }

  async #lookUp(topic: string): Promise<void> {
    const [namesrv = ''] = this.#session.options.namesrvAddr;
    const body = await this.#ask(namesrv, createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic }));
    if (body !== null) this.#routes.set(topic, decodeTopicRoute(body));
  }

  #addresses(): string[] {
    const brokers = this.#routes.get(this.#options.topic)?.brokerDatas ?? [];
    const all = brokers.flatMap(({ brokerAddrs }) => [...brokerAddrs].sort(([a], [b]) => a - b));
    return all.filter(([id]) => id === 0 || this.#options.kind !== 'grpc').map(([, address]) => address);
  }

  async #heartbeat(): Promise<void> {
    const { kind, group, clientId } = this.#options;
    const consumer = {
      groupName: group,
      consumeType: CONSUME_TYPES[kind] ?? 'CONSUME_PASSIVELY',
      messageModel: kind === 'broadcasting' ? 'BROADCASTING' : 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      subscriptionDataSet: this.#topics.map((topic) => tagSubscription(topic, '*', 1)),
      unitMode: false,
    } as const;
    const body = encodeHeartbeat({
      clientID: clientId,
      producerDataSet: [],
      consumerDataSet: [consumer],
      heartbeatFingerprint: 0,
      withoutSub: false,
    });
    const request = createRequest(
      RequestCode.HEART_BEAT,
      kind === 'grpc' ? { [CLIENT_PROTOCOL]: 'grpc' } : {},
      body,
    );
    for (const address of this.#addresses()) await this.#ask(address, request);
  }

  async #rebalanceForever(): Promise<void> {
    const { clock } = this.#session.client;
    while (!this.#stopped) {
      this.#isDue = false;
      for (const topic of this.#topics) await this.#rebalance(topic);
      if (this.#isDue) continue;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        clock.setTimer(REBALANCE_MS, resolve);
      });
    }
  }

  /** Keeps the queues if the request fails. */
  async #rebalance(topic: string): Promise<void> {
    if (!this.#routes.has(topic)) await this.#lookUp(topic);
    const route = this.#routes.get(topic);
    const queues = route === undefined ? null : await this.#select(topic, route);
    if (queues === null || this.#stopped) return;
    this.#queues.set(topic, queues);
    this.#options.onQueues([...this.#queues.values()].flat());
  }

  async #select(topic: string, route: TopicRouteData): Promise<readonly MessageQueue[] | null> {
    const { kind, group: consumerGroup, clientId } = this.#options;
    const queues = queuesOfRoute(topic, route, 'read');
    if (kind === 'broadcasting') return queues;
    // Java picks at random. Taking them in turn makes the counts repeatable.
    const broker = route.brokerDatas[(this.#turn += 1) % route.brokerDatas.length];
    const address = broker?.brokerAddrs.get(0) ?? [...(broker?.brokerAddrs.values() ?? [])][0] ?? '';
    if (kind === 'pop') {
      const query = Buffer.from(JSON.stringify({ topic, consumerGroup, clientId, strategyName: 'AVG' }));
      const body = await this.#ask(address, createRequest(RequestCode.QUERY_ASSIGNMENT, {}, query));
      const found = JSON.parse(body?.toString() ?? '{}') as {
        messageQueueAssignments?: { messageQueue: MessageQueue }[];
      };
      return found.messageQueueAssignments?.map(({ messageQueue }) => messageQueue) ?? null;
    }
    const body = await this.#ask(
      address,
      createRequest(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { consumerGroup }),
    );
    if (body === null) return null;
    const ids = decodeConsumerList(body).sort();
    const opposite = ids.includes(clientId) ? ids.at(-1 - ids.indexOf(clientId)) : undefined;
    return allocateQueuesAveragely(queues, ids, kind === 'reversed' ? (opposite ?? clientId) : clientId);
  }

  /** The body of a successful response, else null. */
  async #ask(address: string, request: RemotingCommand): Promise<Buffer | null> {
    try {
      const response = await (await this.#connectionTo(address)).request(request, REQUEST_MS);
      return response.code === ResponseCode.SUCCESS ? response.body : null;
    } catch {
      return null;
    }
  }

  #connectionTo(address: string): Promise<Connection> {
    const known = this.#connections.get(address);
    if (known !== undefined) return known;
    const { host, port } = splitHostPort(address);
    const onClose = (): void => void this.#connections.delete(address);
    const onFrames = (frames: readonly Frame[]): void => {
      if (!frames.some((frame) => decodeCommand(frame).code === RequestCode.NOTIFY_CONSUMER_IDS_CHANGED))
        return;
      this.#isDue = true;
      this.#wake();
    };
    const { net } = this.#session.client;
    const opening = connect(host, port, CONNECTION_DEFAULTS, { onFrames, onClose }, REQUEST_MS, null, net);
    opening.catch(onClose);
    this.#connections.set(address, opening);
    return opening;
  }
}
