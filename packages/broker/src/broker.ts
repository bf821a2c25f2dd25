import { AuditLog, RecentChanges, RefusalLog } from '@ledgermq/access/internal';
import type { Clock, Random } from '@ledgermq/platform';
import { refusalLog, type TlsMetric } from '@ledgermq/protocol/internal/tls';
import { ClientPlaces, MemoryBudget, nodeNet, type NetPorts } from '@ledgermq/protocol/net';
import { SendBacklog } from '@ledgermq/protocol/internal';
import type { AuditFile } from '@ledgermq/settings/internal';
import { AdminHttp } from './node/admin/admin-http.ts';
import type { BrokerStatus } from './node/admin/broker-status.ts';
import type { LoggerFactory } from './node/admin/process-logger.ts';
import { NodeCluster } from './cluster/node-cluster.ts';
import { groupsOf, type BrokerConfig } from './config/config.ts';
import { descriptorBudget } from './config/descriptor-budget.ts';
import { memoryPlanOf } from './config/memory-plan.ts';
import { adminAddressOf, announcementOf } from './config/node-announcement.ts';
import { replicasMaxOf } from './config/replica-room.ts';
import { userConfigOf, type UserFiles } from './config/user-config.ts';
import { BrokerError } from './errors.ts';
import { ClusterVersion } from './machine/cluster-version.ts';
import { ClientCounters } from './metrics/client-counters.ts';
import { Faults } from './metrics/faults.ts';
import { MetricsPage } from './metrics/metrics-page.ts';
import type { NamesrvRegistrationOptions } from './remoting/registration/namesrv-registration.ts';
import { measureGroup } from './node/measure-group.ts';
import { ClusterAdministration } from './node/cluster-administration.ts';
import { NodeAdministration } from './node/node-administration.ts';
import { SharedPings } from './node/shared-pings.ts';
import type { NodeParts } from './node/node-parts.ts';
import type { ReplicaHost } from './node/replica-host.ts';
import { ReplicaSet } from './node/replica-set.ts';
import type { RunningGroup } from './node/running-group.ts';
import { strayGroupsIn } from './node/stray-groups.ts';
import { userExchange } from './node/user-exchange.ts';
import type { UserExchange } from './remoting/registration/user-exchange.ts';
import { NodeUsers } from './service/users/node-users.ts';
import { ColdReadThrottle } from './service/pull/cold-read-throttle.ts';
import { RELEASE } from './metrics/release.ts';
import type { GroupAdministration } from './replica/group-administration.ts';
import type { HostedReplica } from './replica/hosted-replica.ts';
import type { NodeAnnouncement } from './replica/peers/node-announcement.ts';
import { ClusterMembership } from './remoting/cluster-membership.ts';
import { ForwardConnections } from './remoting/forward-connections.ts';
import { ReplicaAddresses } from './remoting/replica-addresses.ts';
import {
  connectionOptionsOf,
  MESSAGE_BYTES_MAX,
  serverLimits,
  type ServerLimits,
} from './remoting/server-limits.ts';

export interface BrokerOptions {
  readonly loggers: LoggerFactory;
  /** Called once when the node cannot continue. The process must end. */
  readonly onFatal: (error: Error) => void;
  readonly clock: Clock;
  readonly random: Random;
  /** Hosts the replicas of this node. */
  readonly replicas: ReplicaHost;
  /** Memory available to this process; the budget for clients and sends if `memoryBudgetBytes` is 0. */
  readonly hostMemoryBytes?: number;
  /** File descriptors that this process may have open; limits the connections. Default: any number. */
  readonly descriptorsMax?: number;
  /** Sockets for clients, name servers and forwarded requests. Default: those of the process, without TLS. */
  readonly net?: NetPorts;
  /** Added to the metrics of the node. */
  readonly tlsMetrics?: readonly TlsMetric[];
  /** The certificates in use, for `ledgermq doctor`. */
  readonly certificates?: NodeParts['certificates'];
  /** Hour of the day, local time, from the wall clock in ms; default: UTC. */
  readonly localHour?: (now: number) => number;
  /** Required if the configuration names such files. */
  readonly userFiles?: UserFiles;
  /** The file that `auditLogFile` names. */
  readonly auditFile?: Pick<AuditFile, 'write' | 'waiting' | 'dropped'> | undefined;
  /** Where the node keeps its latest administrative changes. Default: in memory only. */
  readonly recentChanges?: RecentChanges;
  /** Whether to serve HTTP on `adminListen`. Default: true. */
  readonly admin?: boolean;
  /** Replaces constants; for tests. */
  readonly limits?: Partial<ServerLimits>;
  readonly registration?: Partial<NamesrvRegistrationOptions>;
}

/** Addresses of a started node. Ports configured as 0 have their actual value. */
export interface BrokerReady {
  readonly nodeId: string;
  /** 0 if HTTP is disabled. */
  readonly adminPort: number;
  readonly listenPorts: Readonly<Record<string, number>>;
}

const FORWARD_CONNECT_TIMEOUT_MS = 500;
/** Time that gateways and load balancers get to notice a new master before the old one closes its connections. */
const REDIRECTION_MS = 500;

/**
 * A node of the cluster, with one replica of each broker group to which it belongs. Creates, starts and stops the
 * parts, and contains no rules of its own.
 */
export class Broker {
  /** The operations of the admin port. */
  readonly administration: { readonly cluster: ClusterAdministration; readonly groups: GroupAdministration };
  readonly #config: BrokerConfig;
  readonly #options: BrokerOptions;
  readonly #node: NodeParts;
  readonly #replicas: ReplicaSet;
  readonly #admin: AdminHttp | null;
  readonly #startedAt: number;
  #userExchange: UserExchange | null = null;
  #strayGroups: readonly string[] = [];
  #starting: Promise<BrokerReady> | null = null;
  #stopping: Promise<void> | null = null;
  #stopped = false;
  #started = false;
  #failed = false;

  constructor(config: BrokerConfig, options: BrokerOptions) {
    if ((config.tls?.mode ?? 'disabled') !== 'disabled' && options.net?.tlsAcceptor === undefined)
      throw new BrokerError('CONFIG_INVALID', 'the setting tls needs ports with TLS');
    this.#config = config;
    this.#options = options;
    this.#startedAt = options.clock.now();
    this.#node = this.#createParts();
    this.#replicas = new ReplicaSet(this.#node, (error) => this.#fatal(error));
    const { cluster, addresses } = this.#node;
    this.administration = {
      cluster: new ClusterAdministration(cluster),
      groups: new NodeAdministration(cluster, addresses, (brokerName) => this.#replicaOf(brokerName)),
    };
    this.#admin = options.admin === false ? null : this.#createAdmin();
  }

  /** Rejects with BrokerError STOPPED if `stop` is called before the start is complete. */
  start(): Promise<BrokerReady> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  status(): BrokerStatus {
    return {
      nodeId: this.#config.nodeId,
      brokerClusterName: this.#config.brokerClusterName,
      release: RELEASE,
      supportedClusterVersion: ClusterVersion.CURRENT,
      startedAt: this.#startedAt,
      started: this.#started && !this.#replicas.isOpening,
      notReady: [...this.#node.cluster.obstacles, ...this.#replicas.obstacles],
      strayGroups: this.#strayGroups,
      pullsGivingWay: this.#node.coldReadThrottle.waiting,
      groups: this.#groups.map((group) => ({ ...group.status(), founding: this.#isFounding(group) })),
    };
  }

  async #start(): Promise<BrokerReady> {
    const { nodeId, limits } = this.#config;
    const { clients } = this.#node.descriptors;
    if (clients < limits.connectionsMax) {
      this.#options.loggers
        .component('node')
        .warn('the limit of open files (ulimit -n) allows fewer clients than configured', { clients });
    }
    const { cluster, loggers } = this.#node;
    cluster.load();
    await this.#options.replicas.start((id, node) => this.#nodeConnected(id, node));
    // Opening the replicas can take long. Probes must be able to distinguish this from a blocked process.
    const adminPort = (await this.#admin?.start()) ?? 0;
    this.#requireWanted();
    await cluster.enter({
      adminAddress: adminPort === 0 ? null : adminAddressOf(this.#config, adminPort),
      replicasMax: replicasMaxOf(this.#config, this.#options.hostMemoryBytes, this.#options.descriptorsMax),
    });
    const files = this.#options.replicas.clusterPorts?.files;
    if (files !== undefined)
      this.#strayGroups = strayGroupsIn(files, cluster.topology, loggers.component('node'));
    // A node that has joined knows the name servers only now.
    this.#userExchange = userExchange({ ...this.#node, config: cluster.state.config });
    await this.#replicas.open();
    this.#requireWanted();
    this.#userExchange.start();
    this.#replicas.start();
    this.#follow();
    this.#started = true;
    return {
      nodeId,
      adminPort,
      listenPorts: Object.fromEntries(this.#groups.map(({ config, port }) => [config.brokerName, port])),
    };
  }

  /** Transfers leadership first, while requests are still served: this node forwards them to the new masters. */
  async #stop(): Promise<void> {
    this.#stopped = true;
    this.#node.cluster.abort();
    this.#replicas.abort();
    await this.#starting?.catch(() => null);
    await this.#replicas.settled();
    if (this.#started) await this.#resign();
    await this.#admin?.stop();
    this.#node.coldReadThrottle.stop();
    await this.#replicas.stop();
    await this.#node.cluster.stop();
    this.#userExchange?.stop();
    this.#node.audit.flush();
    await this.#node.forwards.stop();
    await this.#options.replicas.stop();
  }

  /** Clients that connect through the group address get time to reach the new master. */
  async #resign(): Promise<void> {
    const led = this.#groups.filter(({ replica }) => replica.leadership.current().leading);
    await Promise.all(led.map(({ replica }) => replica.resign()));
    const left = led.some(
      ({ config, replica }) => config.advertisedAddress !== null && !replica.leadership.current().leading,
    );
    if (!left) return;
    await new Promise<void>((resolve) => {
      this.#options.clock.setTimer(REDIRECTION_MS, resolve);
    });
  }

  #createParts(): NodeParts {
    const { loggers, clock, random, replicas, net = nodeNet, localHour, registration } = this.#options;
    const config = this.#config;
    const descriptors = descriptorBudget(config, this.#options.descriptorsMax);
    const plan = memoryPlanOf(config, this.#options.hostMemoryBytes);
    const limits = {
      ...serverLimits,
      backlogBytesMin: Math.min(serverLimits.backlogBytesMin, plan.backlogBytes),
      backlogBytesMax: plan.backlogBytes,
      readAheadBytesMax: plan.group.readAheadBytes,
      ...config.limits,
      ...this.#options.limits,
    };
    // Not `maxMessageSize`: a larger send needs a response, and a stored message may be from a time when it was higher.
    const connectionOptions = connectionOptionsOf(limits, MESSAGE_BYTES_MAX);
    const addresses = new ReplicaAddresses(config);
    const own = announcementOf(config);
    if (own !== null) addresses.learn(config.nodeId, own);
    const membership = new ClusterMembership(config, random, addresses);
    const memory = new MemoryBudget(plan.clientBytes);
    const changes = this.#options.recentChanges ?? new RecentChanges();
    const audit = new AuditLog({
      recent: changes,
      logger: loggers.component('audit'),
      file: this.#options.auditFile,
      node: config.nodeId,
      clock,
    });
    const refusals = new RefusalLog(audit);
    const backlogBytes = (): number => this.#groups.reduce((sum, { server }) => sum + server.backlogBytes, 0);
    const messagesPut = (): number =>
      this.#started
        ? this.#groups.reduce((sum, { replica }) => sum + replica.monitor.traffic().messagesPut, 0)
        : 0;
    const forwards = new ForwardConnections(
      {
        ...connectionOptions,
        // All requests that waited for a master may be sent at once.
        writeBufferBytesMax: Math.max(limits.writeBufferBytesMax, limits.parkedBytesMax),
        peerFrames: {
          frameBytesMax: connectionOptions.frameBytesMax,
          headerBytesMax: limits.headerBytesMax,
        },
        connectTimeoutMs: FORWARD_CONNECT_TIMEOUT_MS,
        introduce: (connection, address) => membership.introduceToReplica(connection, address),
      },
      net,
    );
    const cluster = new NodeCluster(config, {
      cluster: replicas.clusterPorts ?? null,
      clock,
      random,
      logger: loggers.component('cluster'),
      outdatedGroups: () =>
        this.#groups
          .filter(
            ({ replica }) =>
              replica.clusterVersion < ClusterVersion.CURRENT && replica.status().lastIndex > 0,
          )
          .map(({ replica }) => replica.brokerName),
      onChange: () => this.#follow(),
    });
    return {
      config,
      cluster,
      namesrvPings: new SharedPings(),
      loggers,
      clock,
      random,
      replicas,
      net,
      localHour,
      limits,
      registration,
      connectionOptions,
      addresses,
      membership,
      users: new NodeUsers({
        ...userConfigOf(config, this.#options.userFiles),
        clock,
        random,
        logger: loggers.component('users'),
      }),
      forwards,
      coldReadThrottle: new ColdReadThrottle(clock, messagesPut, limits),
      memory,
      leaseCount: () => this.#groups.reduce((sum, { replica }) => sum + replica.tables.leases.count, 0),
      descriptors,
      clientPlaces: new ClientPlaces(descriptors.clients),
      backlog: new SendBacklog(limits, groupsOf(config).length, backlogBytes),
      clients: new ClientCounters(memory, config.authenticationEnabled ? refusals : null),
      refusals,
      audit,
      changes,
      certificates: this.#options.certificates,
    };
  }

  #createAdmin(): AdminHttp {
    const { config, cluster, clients, clock, users, refusals, audit } = this.#node;
    return new AdminHttp(config, {
      users: users.directory,
      refusals,
      audit,
      status: () => this.status(),
      failed: () => this.#failed,
      connectionsMax: this.#node.descriptors.admin,
      tlsAcceptor: this.#node.net.tlsAcceptor,
      onRefused: refusalLog(this.#options.loggers.component('admin'), clock, 'admin'),
      faults: new Faults(this.#options.loggers.component('admin'), clock),
      backup: {
        state: cluster.state,
        sourceOf: (brokerName) => this.#replicaOf(brokerName)?.backupSource?.() ?? null,
        throttle: this.#node.coldReadThrottle,
        clock,
      },
      isMaster: (brokerName) => this.#isMaster(brokerName),
      onlyGroup: () => {
        const [first, ...others] = cluster.state.hosted;
        return first === undefined || others.length > 0 ? null : first.brokerName;
      },
      administration: this.administration.groups,
      cluster: this.administration.cluster,
      metrics: new MetricsPage({
        cluster: config.brokerClusterName,
        nodeId: config.nodeId,
        replicas: () =>
          this.#groups.map(({ replica: { brokerName, storeCounters, monitor } }) => {
            return { brokerName, storeCounters, storeFigures: () => monitor.storeFigures() };
          }),
        groups: () => this.#groups.map(measureGroup),
        clusterVersions: () => this.#groups.map(({ replica }) => replica),
        sendDeduplication: () =>
          this.#groups.flatMap(({ server, replica: { brokerName } }) =>
            Array.from(server.sendDeduplication, ([topic, count]) => ({ brokerName, topic, count })),
          ),
        subscriptionConflicts: () =>
          this.#groups.flatMap(({ server, replica: { brokerName } }) =>
            server.subscriptionConflicts().map((conflict) => ({ brokerName, ...conflict })),
          ),
        failures: () =>
          this.#groups.map(({ server, replica: { brokerName, faults } }) => {
            return { brokerName, errors: faults.counts(), setAsideCount: server.setAside().setAsideCount };
          }),
        clients,
        auditFile: this.#options.auditFile,
        tls: this.#options.tlsMetrics ?? [],
        clock,
      }),
    });
  }

  get #groups(): readonly RunningGroup[] {
    return this.#replicas.running;
  }

  /** The cluster's state has changed. */
  #follow(): void {
    const { cluster, addresses, clientPlaces, backlog } = this.#node;
    const { config, hosted } = cluster.state;
    addresses.follow(config);
    clientPlaces.resize(descriptorBudget(config, this.#options.descriptorsMax).clients);
    backlog.divide(hosted.length);
    this.#replicas.follow();
  }

  /** A node that has lost its disk has only blank replicas too, but learns that their groups have had members. */
  #isFounding({ replica }: RunningGroup): boolean {
    const { topology } = this.#node.cluster;
    const isNew =
      replica.status().memberState === 'blank' && topology.group(replica.brokerName)?.reported === null;
    const othersRun =
      topology.groups.some(({ reported }) => reported !== null) ||
      this.#groups.some((other) => other.replica.status().lastIndex > 0);
    return isNew && othersRun;
  }

  #replicaOf(brokerName: string): HostedReplica | null {
    return this.#groups.find(({ config }) => config.brokerName === brokerName)?.replica ?? null;
  }

  #nodeConnected(nodeId: string, node: NodeAnnouncement): void {
    this.#node.addresses.learn(nodeId, node);
    for (const group of this.#groups) {
      if (Object.hasOwn(node.replicas, group.config.brokerName)) group.nodeAnnounced(nodeId);
    }
  }

  #requireWanted(): void {
    if (this.#stopped) throw new BrokerError('STOPPED', 'the node was stopped before it was ready');
  }

  /**
   * Whether this node is master of the group, confirmed by a quorum after the call; null if the node does not host the
   * group.
   */
  #isMaster(brokerName: string): Promise<boolean> | null {
    const replica = this.#replicaOf(brokerName);
    if (replica !== null) {
      return new Promise((resolve) => {
        replica.leadership.confirm(resolve);
      });
    }
    const isStarting = this.#node.cluster.state.hosted.some((group) => group.brokerName === brokerName);
    return isStarting ? Promise.resolve(false) : null;
  }

  #fatal(error: Error): void {
    if (!this.#failed) {
      this.#failed = true;
      this.#options.onFatal(error);
    }
  }
}
