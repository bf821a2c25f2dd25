import {
  allocateQueuesAveragely,
  decodeTopicRoute,
  MASTER_ID,
  queuesOfRoute,
  readRecords,
  RequestCode,
  ResponseCode,
  type MessageQueue,
} from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import type { FleetMember, MemberSpec, Tally } from './fleet-member.ts';
import { JavaConnections, type Fields } from './java-connections.ts';

/** The defaults of RocketMQ's Java client 5.3. */
const ROUTE_MS = 30_000;
const HEARTBEAT_MS = 30_000;
const REBALANCE_MS = 20_000;
const REBALANCE_PAUSE_MS = 1_000;
const COMMIT_MS = 5_000;
const PULL_SUSPEND_MS = 15_000;
const PULL_TIMEOUT_MS = 30_000;
const PULL_RETRY_MS = 3_000;
const [COMMIT_FLAG, SUSPEND_FLAG] = [1, 2];

interface OwnQueue extends MessageQueue {
  offset: number;
}

/** Makes the requests of RocketMQ's Java push consumer, at its intervals, so that thousands of them fit into one process. */
export class JavaConsumer implements FleetMember {
  readonly #namesrvAddr: string;
  readonly #group: string;
  readonly #id: string;
  readonly #tally: Tally;
  readonly #topics: readonly string[];
  readonly #subVersion = Date.now();
  readonly #connections: JavaConnections;
  readonly #routes = new Map<string, readonly MessageQueue[]>();
  /** The addresses of each broker group, by broker id. */
  readonly #brokers = new Map<string, ReadonlyMap<number, string>>();
  /** A client reaches slaves without the gateway, so these connections end with their node. */
  readonly #slaveAddresses = new Set<string>();
  readonly #owned = new Map<string, OwnQueue>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #wake = (): void => undefined;
  #mustRebalance = false;
  #stopped = false;

  constructor({ namesrvAddr, group, topic, ca }: MemberSpec, id: string, tally: Tally) {
    this.#namesrvAddr = namesrvAddr;
    this.#group = group;
    this.#id = `127.0.0.1@${id}`;
    this.#tally = tally;
    this.#topics = [topic, `%RETRY%${group}`];
    this.#connections = new JavaConnections(
      {
        onRequest: (code) => tally.request(code),
        onClosed: (address) => {
          if (!this.#slaveAddresses.has(address)) tally.closed();
        },
        onNotice: () => {
          tally.notice();
          this.#rebalanceSoon();
        },
        onReopened: (address) => {
          if (address !== namesrvAddr) void this.#heartbeat(address).then(() => this.#rebalanceSoon());
        },
      },
      ca !== undefined,
    );
  }

  async start(): Promise<void> {
    await this.#updateRoutes();
    await this.#heartbeats();
    this.#repeat(10, ROUTE_MS, () => this.#updateRoutes());
    this.#repeat(1_000, HEARTBEAT_MS, () => this.#heartbeats());
    this.#repeat(10_000, COMMIT_MS, () => this.#owned.forEach((queue) => this.#commit(queue)));
    void this.#rebalanceForever();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const timer of this.#timers) clearTimeout(timer);
    for (const queue of this.#owned.values()) this.#commit(queue);
    this.#owned.clear();
    const fields = { clientID: this.#id, consumerGroup: this.#group };
    for (const address of this.#addresses())
      await this.#connections.request(address, RequestCode.UNREGISTER_CLIENT, fields);
    this.#connections.close();
  }

  #repeat(firstMs: number, everyMs: number, work: () => unknown): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#repeat(everyMs, everyMs, work);
      work();
    }, firstMs);
    this.#timers.add(timer);
  }

  async #updateRoutes(): Promise<void> {
    for (const topic of this.#topics) await this.#updateRoute(topic);
  }

  async #updateRoute(topic: string): Promise<void> {
    const code = RequestCode.GET_ROUTEINFO_BY_TOPIC;
    const response = await this.#connections.request(this.#namesrvAddr, code, { topic });
    if (response?.code !== ResponseCode.SUCCESS) return;
    const route = decodeTopicRoute(response.body);
    this.#routes.set(topic, queuesOfRoute(topic, route, 'read'));
    for (const { brokerName, brokerAddrs } of route.brokerDatas) {
      this.#brokers.set(brokerName, brokerAddrs);
      for (const [id, address] of brokerAddrs) if (id !== MASTER_ID) this.#slaveAddresses.add(address);
    }
  }

  /** Those of slaves too. */
  #addresses(): string[] {
    return [...this.#brokers.values()].flatMap((addresses) => [...addresses.values()]);
  }

  async #heartbeats(): Promise<void> {
    for (const address of this.#addresses()) await this.#heartbeat(address);
  }

  async #heartbeat(address: string): Promise<void> {
    const body = heartbeatOf(this.#id, [{ group: this.#group, topics: this.#topics }], this.#subVersion);
    await this.#connections.request(address, RequestCode.HEART_BEAT, {}, { body });
  }

  #rebalanceSoon(): void {
    this.#mustRebalance = true;
    this.#wake();
  }

  async #rebalanceForever(): Promise<void> {
    while (!this.#stopped) {
      const startedAt = performance.now();
      this.#mustRebalance = false;
      for (const topic of this.#topics) await this.#rebalance(topic);
      if (!this.#mustRebalance) await this.#sleep(REBALANCE_MS);
      await delay(Math.max(0, startedAt + REBALANCE_PAUSE_MS - performance.now()));
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms).unref();
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  async #rebalance(topic: string): Promise<void> {
    if (!this.#routes.has(topic)) await this.#updateRoute(topic);
    const queues = this.#routes.get(topic) ?? [];
    const anyQueue = queues[Math.floor(Math.random() * queues.length)];
    if (anyQueue === undefined) return;
    const response = await this.#connections.request(
      this.#addressOf(anyQueue),
      RequestCode.GET_CONSUMER_LIST_BY_GROUP,
      { consumerGroup: this.#group },
    );
    if (response?.code !== ResponseCode.SUCCESS) return;
    const { consumerIdList } = JSON.parse(response.body.toString()) as { consumerIdList: string[] };
    if (await this.#own(topic, allocateQueuesAveragely(queues, consumerIdList, this.#id)))
      await this.#heartbeats();
  }

  /** Returns whether the queues have changed. */
  async #own(topic: string, share: readonly MessageQueue[]): Promise<boolean> {
    const keys = new Set(share.map(keyOf));
    const lost = [...this.#owned].filter(([key, queue]) => queue.topic === topic && !keys.has(key));
    for (const [key, queue] of lost) {
      this.#commit(queue);
      this.#owned.delete(key);
    }
    const gained = share.filter((queue) => !this.#owned.has(keyOf(queue)));
    for (const queue of gained) {
      const offset = await this.#startOf(queue);
      if (offset === null || this.#stopped) continue;
      const own = { ...queue, offset };
      this.#owned.set(keyOf(queue), own);
      void this.#pullForever(own);
    }
    return lost.length + gained.length > 0;
  }

  async #startOf(queue: MessageQueue): Promise<number | null> {
    const ask = (code: number): ReturnType<JavaConnections['request']> =>
      this.#connections.request(this.#addressOf(queue), code, this.#fieldsOf(queue));
    let response = await ask(RequestCode.QUERY_CONSUMER_OFFSET);
    if (response?.code === ResponseCode.QUERY_NOT_FOUND) {
      if (queue.topic !== this.#topics[0]) return 0;
      response = await ask(RequestCode.GET_MAX_OFFSET);
    }
    return response?.code === ResponseCode.SUCCESS ? Number(response.extFields['offset']) : null;
  }

  async #pullForever(queue: OwnQueue): Promise<void> {
    while (this.#owned.get(keyOf(queue)) === queue) {
      const fields = {
        ...this.#fieldsOf(queue),
        queueOffset: String(queue.offset),
        commitOffset: String(queue.offset),
        maxMsgNums: '32',
        sysFlag: String(SUSPEND_FLAG | (queue.offset > 0 ? COMMIT_FLAG : 0)),
        suspendTimeoutMillis: String(PULL_SUSPEND_MS),
        subVersion: String(this.#subVersion),
        expressionType: 'TAG',
      };
      const response = await this.#connections.request(
        this.#addressOf(queue),
        RequestCode.PULL_MESSAGE,
        fields,
        {
          timeoutMs: PULL_TIMEOUT_MS,
        },
      );
      const next = response?.extFields['nextBeginOffset'];
      if (response === null || next === undefined) {
        await delay(PULL_RETRY_MS);
        continue;
      }
      if (this.#owned.get(keyOf(queue)) !== queue) return;
      queue.offset = Number(next);
      for (const { body } of readRecords(response.body)) this.#tally.delivery(this.#group, body);
    }
  }

  #commit(queue: OwnQueue): void {
    const fields = { ...this.#fieldsOf(queue), commitOffset: String(queue.offset) };
    this.#connections.oneway(this.#addressOf(queue), RequestCode.UPDATE_CONSUMER_OFFSET, fields);
  }

  #fieldsOf({ topic, queueId, brokerName }: MessageQueue): Fields {
    return { consumerGroup: this.#group, topic, queueId: String(queueId), bname: brokerName };
  }

  #addressOf({ brokerName }: MessageQueue): string {
    return this.#brokers.get(brokerName)?.get(MASTER_ID) ?? '';
  }
}

/** The body of the heartbeat of a client with these push consumers. */
export function heartbeatOf(
  clientID: string,
  consumers: readonly { readonly group: string; readonly topics: readonly string[] }[],
  subVersion: number,
): Buffer {
  const all = { classFilterMode: false, codeSet: [], expressionType: 'TAG', subString: '*', tagsSet: [] };
  const heartbeat = {
    clientID,
    consumerDataSet: consumers.map(({ group, topics }) => ({
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      consumeType: 'CONSUME_PASSIVELY',
      groupName: group,
      messageModel: 'CLUSTERING',
      subscriptionDataSet: topics.map((topic) => ({ ...all, subVersion, topic })),
      unitMode: false,
    })),
    heartbeatFingerprint: 0,
    producerDataSet: [{ groupName: 'CLIENT_INNER_PRODUCER' }],
    withoutSub: false,
  };
  return Buffer.from(JSON.stringify(heartbeat));
}

function keyOf({ topic, brokerName, queueId }: MessageQueue): string {
  return `${topic} ${brokerName} ${queueId}`;
}
