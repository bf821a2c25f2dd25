import {
  CLIENT_LANGUAGE,
  createRequest,
  encodeHeartbeat,
  encodeUnregisterClientHeader,
  MASTER_ID,
  RequestCode,
  ResponseCode,
  type BrokerData,
  type Frame,
  type HeartbeatData,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection, RepeatingTimer } from '@ledgermq/protocol/net';
import { accessDenied, refusalIn, type AccessDeniedException } from './access-denied.ts';
import { BrokerConnections } from './broker-connections.ts';
import { BrokerRequests } from './broker-requests.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import type { ClientConfig } from '../options/config.ts';
import { MQClientException } from '../errors.ts';
import { NameServers } from './name-servers.ts';
import { periodicTimer } from './periodic-timer.ts';
import { RouteCache } from './route-cache.ts';
import { loggedSearches, type SearchFactory } from './search.ts';
import { sharedCall } from './shared-call.ts';
import { atMost } from './silence.ts';

const HEARTBEAT_TIMEOUT_MS = 3000;
/** Minimum time between two warnings about rejected heartbeats. */
const LIMIT_LOG_MS = 60_000;
const UNREGISTER_TIMEOUT_MS = 1000;
/** Time to wait for unresponsive brokers when heartbeats must have arrived. */
const HEARTBEAT_WAIT_MS = 1000;

/** The groups that a client names in its heartbeats. */
export interface ClientGroups extends Pick<HeartbeatData, 'producerDataSet' | 'consumerDataSet'> {
  /** Further fields for the heartbeat's header. */
  readonly extFields?: Readonly<Record<string, string>> | undefined;
}

export interface CoreEvents {
  /** A request sent by a server (for example "the members of your group have changed"). */
  onServerRequest(frame: Frame, connection: Connection): void;
  /** A broker does not respond; others are preferred from now on. */
  onBrokerSilent?(address: string): void;
  /** Whether the client checks its masters itself, and loses nothing if a connection to another replica fails unnoticed. Default: false. */
  rests?(): boolean;
  /** Called after the periodic route refresh. */
  onRoutesPolled?(): void;
  /** Gets the response to each heartbeat. Default: refusals are logged. */
  onHeartbeatResponse?(address: string, response: RemotingCommand): void;
}

/**
 * Common functions of producers and consumers: connections, periodic route refresh, heartbeats. Each producer or consumer
 * has its own instance.
 */
export class ClientCore {
  readonly config: ClientConfig;
  readonly connections: BrokerConnections;
  readonly nameServers: NameServers;
  readonly routes: RouteCache;
  readonly requests: BrokerRequests;
  readonly search: SearchFactory;
  readonly #groups: () => ClientGroups;
  readonly #events: CoreEvents;
  readonly #ports: Pick<ClientPorts, 'net' | 'clock'>;
  readonly #timers: RepeatingTimer[] = [];
  /**
   * The connection over which each address last accepted a heartbeat. A new connection means that the broker has forgotten
   * this client.
   */
  readonly #greeted: Map<string, Connection> = new Map();
  /** The connections over which a heartbeat got a response. */
  readonly #answered: WeakSet<Connection> = new WeakSet();
  /** Pending first heartbeats, by address. */
  readonly #greeting: Map<string, Promise<void>> = new Map();
  #refusal: AccessDeniedException | null = null;
  #limitLoggedAt = -Infinity;
  /** Whether brokers send requests to this client, so that a new master must know the client from the start. */
  #asked = false;
  /** Whether any broker of the cluster may send such requests, not only those with this client's topics. */
  #askedByAll = false;
  readonly #stop: AbortController = new AbortController();

  constructor(
    config: ClientConfig,
    groups: () => ClientGroups,
    events: CoreEvents,
    ports: Pick<ClientPorts, 'net' | 'clock' | 'process'>,
  ) {
    this.config = config;
    this.#ports = ports;
    this.#groups = groups;
    this.#events = events;
    const rests = (): boolean => events.rests?.() === true;
    this.connections = new BrokerConnections(
      {
        onRequest: (frame, connection) => events.onServerRequest(frame, connection),
        onSilent: (address) => {
          if (rests()) this.connections.doubtAll();
          events.onBrokerSilent?.(address);
        },
        listensTo: (address) => this.#asked && this.#greeted.has(address) && !rests(),
        restsAt: (address) => this.#greeted.has(address) && rests(),
        onLost: () => {
          if (this.#asked && !this.stopped.aborted) void this.heartbeatNew();
        },
      },
      ports.net,
      config.credentials,
    );
    this.nameServers = new NameServers(config.namesrvAddresses, this.connections, ports.clock);
    this.routes = new RouteCache(this.nameServers);
    this.requests = new BrokerRequests(this.connections, this.routes, { ...ports, stopped: this.stopped });
    this.search = loggedSearches(config.logger, ports.clock, this.stopped);
  }

  /** Aborted when the client is shut down. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** Null unless access control has refused the last heartbeat that got a response. */
  get refusal(): AccessDeniedException | null {
    return this.#refusal;
  }

  /** Brokers will send requests to this client: those of the topics that it uses, or all of the cluster. */
  expectRequests(of: 'topics' | 'cluster' = 'topics'): void {
    this.#asked = true;
    if (of === 'cluster') this.#askedByAll = true;
  }

  /** The broker groups. Rejects if no name server responds or none knows a broker. */
  async requireBrokers(): Promise<readonly BrokerData[]> {
    const brokers = [...(await this.nameServers.clusterInfo()).brokerAddrTable.values()];
    if (brokers.length > 0) return brokers;
    throw new MQClientException('ERR_MQ_NO_ROUTE', 'no broker is registered at the name servers', {
      outcome: 'unavailable',
    });
  }

  /** Whether a broker has an open connection and responds. */
  get hasContact(): boolean {
    return this.#brokerAddresses().some(
      (address) => this.connections.peek(address) !== null && !this.connections.isSilent(address),
    );
  }

  /** Whether a broker has responded to a heartbeat over its current connection, also with a refusal. */
  hasAnswered(address: string): boolean {
    const connection = this.connections.peek(address);
    return connection !== null && this.#answered.has(connection);
  }

  start(): void {
    const { clock } = this.#ports;
    const { pollNameServerInterval, heartbeatBrokerInterval } = this.config;
    this.#timers.push(
      periodicTimer(clock, pollNameServerInterval, () => void this.#pollRoutes()),
      periodicTimer(clock, heartbeatBrokerInterval, () => void this.heartbeat()),
    );
    if (this.#askedByAll) void this.introduce();
  }

  /** Sends heartbeats to those brokers that may have requests for this client and do not know it yet. Never rejects. */
  async introduce(): Promise<void> {
    if (!this.#asked) return;
    if (this.#askedByAll) {
      await this.requireBrokers().then(
        (brokers) => this.routes.learnAddresses(brokers),
        (error: unknown) => this.config.logger.debug({ error: String(error) }, 'brokers not found'),
      );
    }
    if (!this.stopped.aborted) await this.heartbeatNew();
  }

  /** Sends a heartbeat to every broker in the known routes; only to masters if brokers send no requests to this client. */
  async heartbeat(): Promise<void> {
    const addresses = this.#heartbeatAddresses();
    for (const address of this.#greeted.keys()) if (!addresses.has(address)) this.#greeted.delete(address);
    const command = this.#heartbeatRequest();
    const greetings = Array.from(addresses, (address) => this.#greet(address, command));
    await atMost(this.#ports.clock, HEARTBEAT_WAIT_MS, Promise.all(greetings));
  }

  /** Whether the broker responds to a heartbeat in time. */
  async isAlive(address: string, timeoutMs: number): Promise<boolean> {
    const connection = this.connections.peek(address);
    if (connection === null) return false;
    return connection.request(this.#heartbeatRequest(), timeoutMs).then(
      () => true,
      () => false,
    );
  }

  /** Sends heartbeats to brokers that have not received one over their current connection. Never rejects. */
  async heartbeatNew(): Promise<void> {
    const greetings: Promise<void>[] = [];
    for (const address of this.#heartbeatAddresses()) {
      if (this.#greeted.get(address) === this.connections.peek(address)) continue;
      greetings.push(
        sharedCall(this.#greeting, address, () => this.#greet(address, this.#heartbeatRequest())),
      );
    }
    await Promise.all(greetings);
  }

  #heartbeatRequest(): RemotingCommand {
    const { extFields, ...groups } = this.#groups();
    const data = {
      clientID: this.config.clientId,
      ...groups,
      heartbeatFingerprint: 0,
      withoutSub: false,
    };
    return createRequest(
      RequestCode.HEART_BEAT,
      { [CLIENT_LANGUAGE]: 'NODE_JS', ...extFields },
      encodeHeartbeat(data),
    );
  }

  async #greet(address: string, command: RemotingCommand): Promise<void> {
    try {
      const connection = await this.connections.get(address);
      const response = await connection.request(command, HEARTBEAT_TIMEOUT_MS);
      const refusal = refusalIn(response);
      const wasRefused = this.#refusal !== null;
      this.#refusal = refusal === null ? null : accessDenied(refusal);
      this.#answered.add(connection);
      if (response.code === ResponseCode.SUCCESS) this.#greeted.set(address, connection);
      if (this.#events.onHeartbeatResponse !== undefined) this.#events.onHeartbeatResponse(address, response);
      else if (response.code !== ResponseCode.SUCCESS) this.#logRejection(address, response, wasRefused);
    } catch (error) {
      this.config.logger.debug({ address, error: String(error) }, 'heartbeat failed');
    }
  }

  /** A producer whose heartbeats are rejected gets no replies and no checks of its transactions, and no other error. */
  #logRejection(address: string, { code, remark }: RemotingCommand, wasRefused: boolean): void {
    const { logger } = this.config;
    const now = this.#ports.clock.monotonic();
    if (this.#refusal !== null) {
      // Before the start, the caller gets the refusal.
      if (!wasRefused && this.#timers.length > 0)
        logger.error({ reason: this.#refusal.message }, 'the brokers refuse this client');
    } else if (code !== ResponseCode.SERVICE_NOT_AVAILABLE && now - this.#limitLoggedAt >= LIMIT_LOG_MS) {
      this.#limitLoggedAt = now;
      const isFull = code === ResponseCode.SYSTEM_BUSY;
      logger.warn(
        { address, reason: remark },
        isFull ? 'a broker has no room for this client' : 'a broker rejects the heartbeats of this client',
      );
    } else {
      logger.debug({ address, code }, 'heartbeat rejected');
    }
  }

  /** Unregisters from reachable brokers, then closes all connections. Never rejects. */
  async stop(groups: {
    readonly producerGroup: string | null;
    readonly consumerGroup: string | null;
  }): Promise<void> {
    if (this.stopped.aborted) return;
    this.#stop.abort();
    for (const timer of this.#timers) timer.stop();
    const header = encodeUnregisterClientHeader({ clientID: this.config.clientId, ...groups });
    const command = createRequest(RequestCode.UNREGISTER_CLIENT, header);
    await Promise.all(
      this.#brokerAddresses().map(async (address) => {
        await this.connections
          .peek(address)
          ?.request(command, UNREGISTER_TIMEOUT_MS)
          .catch(() => null);
      }),
    );
    this.connections.stop();
  }

  async #pollRoutes(): Promise<void> {
    await Promise.all(
      this.routes.topics().map((topic) =>
        this.routes.refresh(topic).catch((error: unknown) => {
          this.config.logger.debug({ topic, error: String(error) }, 'route refresh failed');
        }),
      ),
    );
    if (this.stopped.aborted) return;
    void this.introduce();
    this.#events.onRoutesPolled?.();
  }

  /** Brokers with an open connection. */
  #brokerAddresses(): string[] {
    const namesrv = new Set(this.config.namesrvAddresses);
    return this.connections.addresses().filter((address) => !namesrv.has(address));
  }

  #heartbeatAddresses(): Set<string> {
    const addresses = new Set<string>();
    for (const brokerName of this.routes.brokerNames()) {
      for (const [id, address] of this.routes.addressesOf(brokerName)) {
        if (this.#asked || id === MASTER_ID) addresses.add(address);
      }
    }
    return addresses;
  }
}
