import { untilBeat, type Logger, type TimerHandle } from '@ledgermq/platform';
import { inspect } from 'node:util';
import {
  createRequest,
  decodeClusterInfo,
  decodeClusterView,
  joinHostPort,
  RequestCode,
  ResponseCode,
  type ClusterView,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection, type NetPorts } from '@ledgermq/protocol/net';
import type { HostPort } from '@ledgermq/settings';
import type { Gateway } from './gateway.ts';
import { hostPortsOf, wantedGroups, type GroupAddresses } from './wanted-groups.ts';

export interface FollowerOptions {
  /** The groups in the gateway's file, which may be outdated. */
  readonly groups: readonly GroupAddresses[];
  /** Further client ports of nodes. */
  readonly join: readonly HostPort[];
  /** They know the present replicas of `groups` if all in the file have left. */
  readonly nameServers: readonly HostPort[];
  /** Authenticates the gateway to a name server, which may give routes to nobody else without a user. */
  readonly introduce?: ((connection: Connection, address: string) => Promise<unknown>) | undefined;
  /** Replaces the host of each advertised address. */
  readonly bind: string | null;
  readonly net: NetPorts;
  readonly logger: Logger;
}

/** A new member learns for longer than this before it can be master. */
const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 2_000;
const GET_CLUSTER = createRequest(RequestCode.LEDGERMQ_GET_CLUSTER, {});
const GET_BROKERS = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {});

/**
 * Keeps the groups and members of a gateway equal to the cluster's. It asks the replicas in turn, because any one of them may be
 * cut off, and keeps the latest answer. Until one answers, the gateway uses its file.
 */
export class ClusterFollower {
  readonly #gateway: Pick<Gateway, 'watchConnections' | 'setGroups'>;
  readonly #options: FollowerOptions;
  readonly #stopping = new AbortController();
  #view: ClusterView | null = null;
  /** Older views are ignored. */
  #versionMin = 0;
  #turn = 0;
  #timer: TimerHandle | null = null;
  #running: Promise<void> = Promise.resolve();

  constructor(gateway: Pick<Gateway, 'watchConnections' | 'setGroups'>, options: FollowerOptions) {
    this.#gateway = gateway;
    this.#options = options;
  }

  /** Resolves after the first attempt, whether or not a node has answered. */
  async start(): Promise<void> {
    await this.#run();
    const { groups, join, logger } = this.#options;
    if (this.#view === null && groups.length === 0)
      logger.warn('no node has described the cluster yet; retrying', {
        join: join.map(joinHostPort).join(';'),
      });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#timer !== null) this.#options.net.clock.clearTimer(this.#timer);
    await this.#running;
  }

  #run(): Promise<void> {
    const { net, logger } = this.#options;
    this.#running = this.#follow()
      .catch((error: unknown) => logger.error('cannot follow the cluster', { error: inspect(error) }))
      .then(() => {
        if (!this.#stopping.signal.aborted)
          this.#timer = net.clock.setTimer(untilBeat(net.clock, INTERVAL_MS), () => void this.#run());
      });
    return this.#running;
  }

  async #follow(): Promise<void> {
    const { groups, bind } = this.#options;
    const open = this.#gateway.watchConnections();
    const connection = open[this.#turn++ % open.length];
    // While all nodes are away, a restore may replace the cluster by an earlier state.
    if (connection === undefined) this.#versionMin = Math.min(1, this.#versionMin);
    const answers =
      connection === undefined ? await this.#search() : await this.#ask(connection, GET_CLUSTER);
    for (const view of answers.map((body) => decodeClusterView(body))) {
      if (view === null || view.version < this.#versionMin) continue;
      this.#view = view;
      this.#versionMin = view.version;
    }
    if (this.#view === null || this.#stopping.signal.aborted) return;
    await this.#gateway.setGroups(wantedGroups(groups, this.#view, bind));
  }

  /** While no replica is connected: asks every node that was ever named, and else those that the name servers know. */
  async #search(): Promise<Buffer[]> {
    const { groups, join, nameServers, introduce } = this.#options;
    const known = [...groups, ...(this.#view?.groups ?? [])];
    const members = known.flatMap((group) => group.members);
    const byNode = new Map(members.map(({ id, listenAddress }) => [id, listenAddress]));
    const answers = await this.#askAll([...join, ...hostPortsOf([...byNode.values()])], GET_CLUSTER);
    if (answers.length > 0) return answers;
    const registered = (await this.#askAll(nameServers, GET_BROKERS, introduce)).flatMap((body) => {
      const { brokerAddrTable } = decodeClusterInfo(body);
      return known.flatMap(({ brokerName }) => [
        ...(brokerAddrTable.get(brokerName)?.brokerAddrs.values() ?? []),
      ]);
    });
    // A master registers the address of the gateway.
    const replicas = registered.filter((address) =>
      known.every((group) => group.advertisedAddress !== address),
    );
    return this.#askAll(hostPortsOf(replicas), GET_CLUSTER);
  }

  async #askAll(
    targets: readonly HostPort[],
    request: RemotingCommand,
    introduce?: FollowerOptions['introduce'],
  ): Promise<Buffer[]> {
    const handler = { onFrames: () => undefined, onClose: () => undefined };
    const [{ signal }, { net }] = [this.#stopping, this.#options];
    const answers = targets.map(({ host, port }) =>
      connect(host, port, CONNECTION_DEFAULTS, handler, TIMEOUT_MS, signal, net).then(
        async (connection) => {
          await introduce?.(connection, joinHostPort({ host, port })).catch(() => null);
          return this.#ask(connection, request).finally(() => connection.close());
        },
        () => [],
      ),
    );
    return (await Promise.all(answers)).flat();
  }

  /** The body of the response; none if the request fails. */
  #ask(connection: Connection, request: RemotingCommand): Promise<Buffer[]> {
    return connection.request(request, TIMEOUT_MS, this.#stopping.signal).then(
      ({ code, body }) => (code === ResponseCode.SUCCESS ? [body] : []),
      () => [],
    );
  }
}
