import {
  compareQueues,
  createRequest,
  decodeAbsentQueues,
  decodeTopicRoute,
  encodeRouteRequestHeader,
  MASTER_ID,
  queuesOfRoute,
  RequestCode,
  ResponseCode,
  SystemTopic,
  type AbsentQueues,
  type BrokerData,
  type MessageQueue,
  type RemotingCommand,
  type TopicRouteData,
} from '@ledgermq/protocol';
import { asError } from '../errors.ts';
import type { NameServers } from './name-servers.ts';
import { sharedCall } from './shared-call.ts';

/** Number of queues requested when a send creates its topic. */
export const DEFAULT_TOPIC_QUEUE_NUMS = 4;

/** The route of a topic, for producers and consumers. */
export interface TopicRoute {
  readonly topic: string;
  /** Queues that a producer may select, whether or not their master is known. */
  readonly publishQueues: readonly MessageQueue[];
  readonly subscribeQueues: readonly MessageQueue[];
  /**
   * The queues that sharding keys map to: `publishQueues`, and those of broker groups that are down. Empty if neither the name
   * server nor an earlier route tells the queues of such a group.
   */
  readonly keyQueues: readonly MessageQueue[];
}

export interface RouteLookup {
  /** Null if no running broker group has the topic. */
  readonly route: TopicRoute | null;
  readonly absent: AbsentQueues;
}

/**
 * Caches topic routes and the addresses of broker groups. Concurrent refreshes of a topic are shared. The addresses of a
 * broker name are stored separately, because every route that contains it updates them.
 */
export class RouteCache {
  readonly #nameServers: NameServers;
  readonly #routes: Map<string, TopicRoute> = new Map();
  readonly #looking: Map<string, Promise<RouteLookup>> = new Map();
  readonly #creating: Map<string, Promise<TopicRoute | null>> = new Map();
  readonly #brokers: Map<string, ReadonlyMap<number, string>> = new Map();
  readonly #forwarders: Map<string, string> = new Map();
  /** By topic, as of its last lookup. */
  readonly #absent: Map<string, readonly string[]> = new Map();
  #isFollowed: (topic: string) => boolean = () => false;
  #failure: Error | null = null;

  constructor(nameServers: NameServers) {
    this.#nameServers = nameServers;
  }

  /** The cached route. */
  peek(topic: string): TopicRoute | null {
    return this.#routes.get(topic) ?? null;
  }

  /** Why the last lookup failed; null if it succeeded. */
  get failure(): Error | null {
    return this.#failure;
  }

  /** The broker groups of a topic that were down at its last lookup; null before the first. Only for topics passed to `follow`. */
  absentFrom(topic: string): readonly string[] | null {
    return this.#absent.get(topic) ?? null;
  }

  /** Makes `absentFrom` remember the topics for which the function is true. A producer may ask for any number of others. */
  follow(isFollowed: (topic: string) => boolean): void {
    this.#isFollowed = isFollowed;
  }

  topics(): string[] {
    return [...this.#routes.keys()];
  }

  /** Addresses of a broker name by broker id. */
  addressesOf(brokerName: string): ReadonlyMap<number, string> {
    return this.#brokers.get(brokerName) ?? new Map();
  }

  masterOf(brokerName: string): string | null {
    return this.addressesOf(brokerName).get(MASTER_ID) ?? null;
  }

  /**
   * While the route has no master: the replica through which a write last succeeded. A route does not say which replicas reach the
   * master, and one that does not holds each request for seconds.
   */
  forwarderOf(brokerName: string): string | null {
    return this.#forwarders.get(brokerName) ?? null;
  }

  noteForwarder(brokerName: string, address: string): void {
    if (this.masterOf(brokerName) === null) this.#forwarders.set(brokerName, address);
  }

  /** The address of each broker group's master, or those of all its replicas while it has none. */
  mastersOrReplicas(): string[] {
    return [...this.#brokers.values()].flatMap(
      (addresses) => addresses.get(MASTER_ID) ?? [...addresses.values()],
    );
  }

  /** Whether a topic can be read in exactly those broker groups in which any of the other topics can. */
  hasSameBrokers(topic: string, topics: readonly string[]): boolean {
    const brokersOf = (one: string): string[] =>
      this.peek(one)?.subscribeQueues.map(({ brokerName }) => brokerName) ?? [];
    const own = new Set(brokersOf(topic));
    const others = new Set(topics.filter((one) => one !== topic).flatMap(brokersOf));
    return own.size === others.size && [...own].every((name) => others.has(name));
  }

  /** The replica at this address does not respond. If the routes name it as master, their name server may be out of date. */
  doubt(brokerName: string, address: string): void {
    if (this.masterOf(brokerName) === address) this.#nameServers.doubtMaster(brokerName, address);
  }

  brokerNames(): string[] {
    return [...this.#brokers.keys()];
  }

  /** Queries a name server; null if the topic does not exist. Concurrent callers share the request. */
  async refresh(topic: string): Promise<TopicRoute | null> {
    return (await this.lookUp(topic)).route;
  }

  /** Updates the addresses of a broker group, if a cached route names it. */
  async refreshBroker(name: string): Promise<void> {
    const isThere = ({ brokerName }: MessageQueue): boolean => brokerName === name;
    const route = [...this.#routes.values()].find(
      (one) => one.subscribeQueues.some(isThere) || one.keyQueues.some(isThere),
    );
    if (route !== undefined) await this.refresh(route.topic);
  }

  /** Like `refresh`, and also tells which broker groups are down. */
  lookUp(topic: string): Promise<RouteLookup> {
    return sharedCall(this.#looking, topic, () => this.#look(topic));
  }

  /**
   * For a topic that does not exist: the queues that it will have after a send has created it. Concurrent first sends of a
   * topic share one request, and get the same queue objects for batching.
   */
  refreshForCreation(topic: string): Promise<TopicRoute | null> {
    return sharedCall(this.#creating, topic, () => this.#lookForCreation(topic));
  }

  /** Requests to these broker groups use their new addresses. */
  learnAddresses(brokers: Iterable<BrokerData>): void {
    for (const { brokerName, brokerAddrs } of brokers) {
      this.#brokers.set(brokerName, brokerAddrs);
      if (brokerAddrs.has(MASTER_ID)) this.#forwarders.delete(brokerName);
    }
  }

  async #lookForCreation(topic: string): Promise<TopicRoute | null> {
    const { data: template } = await this.#fetch(SystemTopic.AUTO_CREATE_KEY);
    if (template === null) return null;
    this.learnAddresses(template.brokerDatas);
    return toRoute(topic, {
      ...template,
      orderTopicConf: null,
      queueDatas: template.queueDatas.map((data) => {
        const queues = Math.min(DEFAULT_TOPIC_QUEUE_NUMS, data.readQueueNums);
        return { ...data, readQueueNums: queues, writeQueueNums: queues };
      }),
    });
  }

  async #look(topic: string): Promise<RouteLookup> {
    const { data, absent } = await this.#fetch(topic);
    if (this.#isFollowed(topic)) this.#absent.set(topic, [...absent.keys()]);
    if (data === null) return { route: null, absent };
    this.learnAddresses(data.brokerDatas);
    const live = toRoute(topic, data);
    const route =
      absent.size === 0 ? live : { ...live, keyQueues: keyQueuesOf(live, absent, this.peek(topic)) };
    this.#routes.set(topic, route);
    return { route, absent };
  }

  async #fetch(
    topic: string,
  ): Promise<{ readonly data: TopicRouteData | null; readonly absent: AbsentQueues }> {
    const header = encodeRouteRequestHeader({ topic, acceptStandardJsonOnly: true });
    let response: RemotingCommand;
    try {
      response = await this.#nameServers.lookUp(createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, header));
    } catch (error) {
      this.#failure = asError(error);
      throw error;
    }
    this.#failure = null;
    const { code, extFields, body } = response;
    return {
      data: code === ResponseCode.SUCCESS ? decodeTopicRoute(body) : null,
      absent: decodeAbsentQueues(extFields),
    };
  }
}

function toRoute(topic: string, data: TopicRouteData): TopicRoute {
  const publishQueues = queuesOfRoute(topic, data, 'write');
  return {
    topic,
    publishQueues,
    subscribeQueues: queuesOfRoute(topic, data, 'read'),
    keyQueues: publishQueues,
  };
}

function keyQueuesOf(
  { topic, publishQueues }: TopicRoute,
  absent: AbsentQueues,
  before: TopicRoute | null,
): MessageQueue[] {
  const earlier = before?.keyQueues ?? [];
  const queues = [...publishQueues];
  for (const [brokerName, told] of absent) {
    if (told === null && earlier.length === 0) return [];
    const count = told ?? earlier.filter((queue) => queue.brokerName === brokerName).length;
    for (let queueId = 0; queueId < count; queueId += 1) queues.push({ topic, brokerName, queueId });
  }
  return queues.sort(compareQueues);
}
