import {
  createRequest,
  decodeClusterView,
  decodePage,
  encodePageRequest,
  RequestCode,
  ResponseCode,
  sameDataVersion,
  type ClusterInfo,
  type ClusterView,
  type Credentials,
  type DataVersion,
  type PagedTable,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { requireAccess } from '../network/access-denied.ts';
import { BrokerConnections } from '../network/broker-connections.ts';
import { BrokerRequests, type RequestLimits } from '../network/broker-requests.ts';
import { isFromRocketMQ4, notInRocketMQ4, VERSION_REQUEST } from '../network/broker-version.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import { MQBrokerException, MQClientException, RemotingConnectException } from '../errors.ts';
import { reasonOf, withReason } from '../network/failure-reason.ts';
import { NameServers } from '../network/name-servers.ts';
import { nodeClientPorts } from '../options/node-ports.ts';
import { isRepeatable, longestOf, NO_RETRY, throughOutage, throughStartup } from '../network/retry-policy.ts';
import { RouteCache } from '../network/route-cache.ts';
import { NoResponseError, NotFoundError, notPossible, refusalBy } from './errors.ts';

const REQUEST_TIMEOUT_MS = 5_000;
/** Rows of a table to ask for at once; the number that the Java client uses. */
const PAGE_ROWS = 2_000;
/** How often a table may change while it is read. */
const TABLE_READS_MAX = 10;
/** How long a broker that says it is not available is asked again. One that has just started learns the users in this time. */
const STARTING_MS = 2_000;
/** Long enough for an election. */
export const ELECTION_MS = 20_000;

type Header = Readonly<Record<string, string>>;

/** Names of brokers. Where they are not given, all brokers are meant. */
export type Brokers = readonly string[];

/** By default a request is not hedged. */
export interface RequestOptions extends Partial<RequestLimits> {
  /** Adds `throughOutage` with this time to the retry policy. Default 0. */
  readonly retryMs?: number;
  readonly body?: Buffer;
}

/** Brokers of a cluster, or one broker by its name or address. */
export interface BrokerSelection {
  readonly cluster?: string;
  readonly broker?: string;
}

/** The name servers and brokers of a cluster, and requests to them. */
export class Cluster implements Disposable {
  readonly ports: ClientPorts;
  readonly credentials: Credentials | null;
  readonly namesrvs: readonly string[];
  readonly nameServers: NameServers;
  readonly routes: RouteCache;
  readonly requests: BrokerRequests;
  readonly #connections: BrokerConnections;
  readonly #stop: AbortController = new AbortController();
  #info: Promise<ClusterInfo> | null = null;

  constructor(
    namesrvs: readonly string[],
    ports: ClientPorts = nodeClientPorts,
    credentials: Credentials | null = null,
  ) {
    this.ports = ports;
    this.credentials = credentials;
    this.namesrvs = namesrvs;
    this.#connections = new BrokerConnections({ onRequest() {}, onSilent() {} }, ports.net, credentials);
    this.nameServers = new NameServers(namesrvs, this.#connections, ports.clock);
    this.routes = new RouteCache(this.nameServers);
    const refresh = (): Promise<ClusterInfo> => {
      this.forgetInfo();
      return this.info();
    };
    this.requests = new BrokerRequests(this.#connections, this.routes, {
      ...ports,
      refresh,
      stopped: this.#stop.signal,
    });
  }

  get isClosed(): boolean {
    return this.#stop.signal.aborted;
  }

  /** The brokers and their addresses. Cached until `forgetInfo`. */
  info(): Promise<ClusterInfo> {
    this.#info ??= this.#fetchInfo().catch((error: unknown) => {
      this.#info = null;
      throw error;
    });
    return this.#info;
  }

  forgetInfo(): void {
    this.#info = null;
  }

  /** Names of the selected brokers, sorted; of all brokers without a selection. Rejects if there is none. */
  async brokers({ cluster, broker }: BrokerSelection = {}): Promise<string[]> {
    const { brokerAddrTable } = await this.info();
    const all = [...brokerAddrTable.values()].sort((a, b) => a.brokerName.localeCompare(b.brokerName));
    if (all.length === 0) {
      const text = `no broker is registered at ${this.namesrvs.join(';')}; is a broker running?`;
      throw new MQClientException('ERR_MQ_NO_ROUTE', text, { outcome: 'unavailable' });
    }
    const found = all.filter(
      (data) =>
        (cluster === undefined || data.cluster === cluster) &&
        (broker === undefined || [data.brokerName, ...data.brokerAddrs.values()].includes(broker)),
    );
    if (found.length > 0) return brokersOf(found);
    const wanted = Object.entries({ broker, cluster })
      .flatMap(([kind, name]) => (name === undefined ? [] : `${kind} ${name}`))
      .join(' in ');
    const known = new Set(all.map((data) => (cluster === undefined ? data.brokerName : data.cluster)));
    throw new NotFoundError('broker', wanted, `there is no ${wanted}; known: ${[...known].join(', ')}`);
  }

  /** Sends a request to all name servers. Those that are unreachable learn of the change from the brokers. */
  async tellNameServers(code: number, header: Header): Promise<void> {
    await Promise.allSettled(this.namesrvs.map((address) => this.askServer(address, code, header)));
  }

  /** Sends a request to one server. Rejects with a ConnectionError or an AccessDeniedException. */
  async askServer(
    address: string,
    code: number,
    header: Header = {},
    body?: Buffer,
  ): Promise<RemotingCommand> {
    const connection = await this.#connections.get(address);
    return requireAccess(await connection.request(createRequest(code, header, body), REQUEST_TIMEOUT_MS));
  }

  /**
   * Sends a request to a broker: to its master, or to another replica, which forwards it. Returns the response, whatever its code.
   *
   * @throws NoResponseError if no replica is available, RemotingConnectException if the response to a request that is not repeatable was lost.
   */
  async askBroker(
    brokerName: string,
    code: number,
    header: Header = {},
    { body, retryMs = 0, ...options }: RequestOptions = {},
  ): Promise<RemotingCommand> {
    const retry = longestOf(throughStartup(STARTING_MS), throughOutage(retryMs), options.retry ?? NO_RETRY);
    const limits = { timeoutMs: REQUEST_TIMEOUT_MS, hedged: false, ...options, retry };
    await this.info();
    try {
      return await this.requests.request(brokerName, createRequest(code, header, body), limits);
    } catch (error) {
      limits.signal?.throwIfAborted();
      if (!(error instanceof RemotingConnectException)) throw error;
      const last = error.attempts.at(-1);
      const failure = last === undefined ? 'it has no registered replica' : `${last.address}: ${last.error}`;
      if (error.outcome === 'unknown' && !isRepeatable(code)) {
        const text = `${brokerName} may or may not have executed the request (${failure})`;
        throw withReason(new RemotingConnectException(text, error), reasonOf(error));
      }
      const text =
        error.cause instanceof MQBrokerException
          ? `${brokerName}: ${error.cause.message}`
          : `${brokerName} does not respond (${failure})`;
      throw withReason(new NoResponseError(text, error), reasonOf(error) ?? reasonOf(error.cause));
    }
  }

  /** As `askBroker`. @throws MQBrokerException with the reason of the broker unless it succeeds. */
  async call(
    brokerName: string,
    code: number,
    header?: Header,
    options?: RequestOptions,
  ): Promise<RemotingCommand> {
    const response = await this.askBroker(brokerName, code, header, options);
    if (response.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, response);
    return response;
  }

  /**
   * Reads from several brokers, and joins their results.
   *
   * @param absent the response code of a broker that has no result
   */
  async query<T>(
    brokers: Brokers | undefined,
    { code, header, absent }: { readonly code: number; readonly header?: Header; readonly absent?: number },
    decode: (body: Buffer, brokerName: string, fields: RemotingCommand['extFields']) => readonly T[],
  ): Promise<T[]> {
    const results = (brokers ?? (await this.brokers())).map(async (brokerName) => {
      const response = await this.askBroker(brokerName, code, header, { hedged: true });
      if (response.code === absent) return [];
      if (response.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, response);
      return decode(response.body, brokerName, response.extFields);
    });
    return (await Promise.all(results)).flat();
  }

  /** @throws MQBrokerException if the broker is RocketMQ 4.x, which would ignore the feature. */
  async requireNewer(brokerName: string, feature: string): Promise<void> {
    if (await this.#isRocketMQ4(brokerName)) throw notPossible(notInRocketMQ4(brokerName, feature));
  }

  /** The nodes and groups that a broker knows, which needs no permission. Null for RocketMQ. */
  async viewOf(brokerName: string): Promise<ClusterView | null> {
    // RocketMQ 4.x is recognised without a request that it does not know.
    if (await this.#isRocketMQ4(brokerName)) return null;
    const response = await this.askBroker(brokerName, RequestCode.LEDGERMQ_GET_CLUSTER, {}, { hedged: true });
    return response.code === ResponseCode.SUCCESS ? decodeClusterView(response.body) : null;
  }

  /** Reads a table of several brokers in pages. */
  async table<Row>(
    brokers: Brokers | undefined,
    code: number,
    table: PagedTable<Row>,
  ): Promise<{ brokerName: string; config: Row }[]> {
    const results = (brokers ?? (await this.brokers())).map(async (brokerName) =>
      (await this.#pages(brokerName, code, table)).map((config) => ({ brokerName, config })),
    );
    return (await Promise.all(results)).flat();
  }

  close(): void {
    this.#stop.abort();
    this.#connections.stop();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #isRocketMQ4(brokerName: string): Promise<boolean> {
    const { code, extFields } = VERSION_REQUEST;
    return isFromRocketMQ4(await this.askBroker(brokerName, code, extFields, { hedged: true }));
  }

  async #pages<Row>(brokerName: string, code: number, table: PagedTable<Row>): Promise<Row[]> {
    let rows: Row[] = [];
    let dataVersion: DataVersion | null = null;
    for (let reads = 1; reads <= TABLE_READS_MAX;) {
      const header = encodePageRequest(table, { from: rows.length, countMax: PAGE_ROWS, dataVersion });
      const { extFields, body } = await this.call(brokerName, code, header, { hedged: true });
      const page = decodePage(table, extFields, body);
      if (dataVersion !== null && !sameDataVersion(dataVersion, page.dataVersion)) {
        // This is the first page of another version.
        rows = [];
        reads += 1;
      }
      ({ dataVersion } = page);
      rows = rows.concat(page.rows);
      if (rows.length >= page.total || page.rows.length === 0) return rows;
    }
    throw notPossible(`the table of ${brokerName} changes faster than it can be read`);
  }

  async #fetchInfo(): Promise<ClusterInfo> {
    const info = await this.nameServers.clusterInfo();
    this.routes.learnAddresses(info.brokerAddrTable.values());
    return info;
  }
}

/** The brokers of these queues, topics or groups, each once. */
export function brokersOf(places: readonly { readonly brokerName: string }[]): string[] {
  return [...new Set(places.map(({ brokerName }) => brokerName))];
}
