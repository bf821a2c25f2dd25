import { isIP } from 'node:net';
import { AuditLog, RecentChanges, RefusalLog, type Refusals } from '@ledgermq/access';
import type { Clock, Logger, Random, TimerHandle } from '@ledgermq/platform';
import {
  encodeHostAddress,
  joinHostPort,
  SystemTopic,
  type ClusterProofs,
  type ClusterView,
  type Frame,
  type HostAddress,
} from '@ledgermq/protocol';
import type { MemoryBudget } from '@ledgermq/protocol/net';
import { addressList, requiresUsers, parseHostPort } from '@ledgermq/settings';
import { FactTable } from '../cluster/fact-table.ts';
import { Topology } from '../cluster/topology.ts';
import type { BrokerConfig, GroupConfig } from '../config/config.ts';
import { runtimeConfig } from '../config/runtime-config.ts';
import { userConfigOf } from '../config/user-config.ts';
import type { QuotaEvents } from '../metrics/client-counters.ts';
import type { MasterFigures } from '../metrics/master-figures.ts';
import type { MessageCounters } from '../metrics/message-counters.ts';
import type { ConflictingMembers } from '../metrics/metrics-page.ts';
import type { SetAsideStatus } from '../replica/duties/set-aside.ts';
import type { GroupPort } from '../replica/group-port.ts';
import { openLeadership } from '../replica/leadership/open-leadership.ts';
import type { SiblingGroups } from '../service/common/sibling-groups.ts';
import { GroupService } from '../service/group-service.ts';
import { groupRemains } from '../service/retirement/group-remains.ts';
import type { ColdReadThrottle } from '../service/pull/cold-read-throttle.ts';
import { isRepeatableSend } from '../service/send/retries/repeatable-send.ts';
import type { SharedClientId } from '../service/sessions/shared-client-ids.ts';
import { memberText, type SubscriptionConflict } from '../service/sessions/subscription-conflicts.ts';
import type { TopicAnnouncer } from '../service/topics/topic-auto-creation.ts';
import { NodeUsers, type GroupUsers } from '../service/users/node-users.ts';
import { AccessControl } from './access/access-control.ts';
import { RequestAudit } from './audit/request-audit.ts';
import { Dispatcher, type DispatchConnection } from './dispatcher.ts';
import { GroupRequests } from './group-requests.ts';
import type { MasterClient } from './master-client.ts';
import { StaleRequests } from './stale-requests.ts';
import { MasterRouter } from './master-router.ts';
import { MasterWatches } from './master-watches.ts';
import { SendBacklog } from './overload/send-backlog.ts';
import { SendQueue } from './overload/send-queue.ts';
import { allProcessors } from './processors/all-processors.ts';
import { configurationTable } from './processors/broker-facts.ts';
import type { ProcessorParts } from './processors/processor.ts';
import { PullMessageProcessor } from './processors/pull-message.ts';
import { SendMessageProcessor } from './processors/send-message.ts';
import { UserQuotas } from './quotas/user-quotas.ts';
import { ReplicaAddresses } from './replica-addresses.ts';
import { ReplicaRequests } from './replica-requests.ts';
import { connectionOptionsOf, type ServerLimits } from './server-limits.ts';

export interface GroupServerPorts {
  readonly group: GroupPort;
  /** The IP address in records and message ids. Default: `brokerIP1`, which must then be one. */
  readonly storeAddress?: string;
  readonly masterClient: MasterClient;
  /** The replicas' addresses, by which connections of other nodes are recognised. Default: as configured. */
  readonly addresses?: ReplicaAddresses;
  /** Default: as configured. */
  readonly clusterView?: () => ClusterView;
  /** The number of threads that run the groups of the node. Default: 1. */
  readonly groupThreads?: number;
  readonly proofs: ClusterProofs;
  /** Shared by all groups of this thread. Default: a log for this group alone. */
  readonly refusals?: Refusals;
  /** Shared by all groups of this thread. Default: one that writes to `logger`. */
  readonly audit?: AuditLog;
  /** Those of `audit`. */
  readonly changes?: RecentChanges;
  /** Shared by all groups of this thread. Default: nothing is counted. */
  readonly quotaEvents?: QuotaEvents;
  /** Those of this process. Default: none. */
  readonly certificates?: ProcessorParts['certificates'] | undefined;
  readonly announcer: TopicAnnouncer;
  /** Whether the group is `retiring` in the state of the cluster. Default: never. */
  readonly retiring?: () => boolean;
  /** Default: none. */
  readonly siblings?: SiblingGroups;
  /** Shared by all groups of this thread. */
  readonly coldReadThrottle: ColdReadThrottle;
  /** Shared by all groups of this thread. */
  readonly memory: MemoryBudget;
  /** Leased messages in all groups of this thread. Default: those of this group. */
  readonly nodeLeases?: () => number;
  /** Shared by all groups of this thread. Default: one for this group alone. */
  readonly backlog?: SendBacklog;
  /** Shared by all groups of this thread. Default: those of this replica alone. */
  readonly users?: GroupUsers;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: ServerLimits;
  /** Hour of the day, local time, from the wall clock in ms; default: UTC. */
  readonly localHour?: (now: number) => number;
}

/** Status of one replica's clients. */
export interface GroupServerStatus extends SetAsideStatus {
  readonly clients: number;
  readonly longPolls: number;
  readonly coldPulls: number;
  readonly parkedRequests: number;
  readonly parkedBytes: number;
  readonly lockedQueues: number;
  /** Client ids used by two consumers of one group at the same time. */
  readonly sharedClientIds: readonly SharedClientId[];
  /** Members of one group with different subscriptions. */
  readonly subscriptionConflicts: readonly SubscriptionConflict[];
}

const PARK_SCAN_MS = 10;
const FORWARD_RETRY_MS = 20;
/** How long a stopping node waits for responses of the master. */
const SETTLE_MS_MAX = 1_000;

/** The request server of one replica without its sockets. It connects the remoting protocol to the service. */
export class GroupServer {
  readonly #ports: GroupServerPorts;
  readonly #service: GroupService;
  readonly #router: MasterRouter;
  readonly #sendQueue: SendQueue;
  readonly #masterWatches: MasterWatches;
  readonly #access: AccessControl | null;
  readonly #quotas: UserQuotas | null;
  readonly #dispatcher: Dispatcher;
  readonly #stale: StaleRequests;
  #scanTimer: TimerHandle | null = null;

  constructor(config: BrokerConfig, groupConfig: GroupConfig, storePort: number, ports: GroupServerPorts) {
    const { group, masterClient, proofs, announcer, coldReadThrottle, memory, limits } = ports;
    const { clock, random, logger, localHour } = ports;
    const { brokerName } = groupConfig;
    const current = runtimeConfig(config, () => group.settings.changed);
    const addresses = ports.addresses ?? new ReplicaAddresses(config);
    const memberAddresses = addresses.addresses(brokerName);
    const { storeAddress = config.brokerIP1 } = ports;
    const storeHost = storeHostOf(groupConfig) ?? encodeHostAddress(storeAddress, storePort);
    const leadership = openLeadership(group);
    const retiring = (): boolean => group.tables.retirement.closed || ports.retiring?.() === true;
    const clusterView = ports.clusterView ?? (() => new Topology(config, new FactTable()).view());
    const otherGroups = new GroupRequests({ brokerName, masterClient, addresses, clusterView, clock });
    const context = {
      replica: group,
      leadership,
      config: current,
      storeHost,
      retiring,
      siblings: ports.siblings,
      groupWork: groupRemains(group, otherGroups),
      clock,
      random,
      logger,
    };
    const service = new GroupService(context, {
      announcer,
      coldReadThrottle,
      memory,
      nodeLeases: ports.nodeLeases,
      limits,
      localHour,
      users: ports.users ?? new NodeUsers({ ...userConfigOf(config), clock, random, logger }),
      brokerIds: addresses.brokerIds(brokerName),
      otherGroups,
      replicas: new ReplicaRequests(masterClient, memberAddresses, group.memberId),
    });
    const masterWatches = new MasterWatches(
      leadership,
      clock,
      addressList(config.proxyProtocolFrom),
      config.waitTimeMillsInSendQueue,
      requiresUsers(config),
    );
    const router = new MasterRouter(leadership, masterClient, clock, {
      ...limits,
      retryMs: FORWARD_RETRY_MS,
      scanMs: PARK_SCAN_MS,
      memory,
      memberAddresses,
    });
    const backlog = ports.backlog ?? new SendBacklog(limits, 1, () => this.backlogBytes);
    this.#ports = ports;
    this.#service = service;
    this.#router = router;
    this.#sendQueue = new SendQueue({
      pendingBytes: () => group.proposer.pendingBytes,
      copyPace: group.copyPace,
      memoryUsage: (unreadBytes) => backlog.usage(this.backlogBytes, unreadBytes),
      waitMs: config.waitTimeMillsInSendQueue,
      counters: service.counters,
      clock,
      logger,
    });
    this.#stale = new StaleRequests(clock);
    this.#masterWatches = masterWatches;
    const changes = ports.changes ?? new RecentChanges();
    const audit = ports.audit ?? new AuditLog({ logger, recent: changes, node: config.nodeId, clock });
    const refusals = ports.refusals ?? new RefusalLog(audit);
    this.#access = config.authenticationEnabled
      ? new AccessControl(config, {
          group,
          service,
          directory: service.users.directory,
          proofs,
          refusals,
          clock,
        })
      : null;
    const { quotaEvents: events = { add: () => undefined } } = ports;
    const { users, clients } = service;
    this.#quotas = config.authenticationEnabled
      ? new UserQuotas({ directory: users.directory, clients, brokerName, events, memory, clock, logger })
      : null;
    this.#dispatcher = new Dispatcher(
      {
        group,
        processors: allProcessors({
          service,
          group,
          config: current,
          listenPort: storePort,
          brokerAddr: joinHostPort({ host: storeAddress, port: storePort }),
          memberAddresses,
          clusterView,
          groupThreads: ports.groupThreads ?? 1,
          groupAddress: groupConfig.advertisedAddress,
          certificates: ports.certificates ?? (() => []),
          proofs,
          changes,
          masterWatches,
          router,
          clock,
        }),
        send: new SendMessageProcessor(service, brokerName),
        pull: new PullMessageProcessor(service.pulls, service.slaveReads, service.traffic, service.counters),
        sendBacks: service.sendBacks,
        proofs,
        access: this.#access,
        audit: new RequestAudit({
          group,
          brokerName,
          users: service.users.directory,
          cluster: config.brokerClusterName,
          settings: () => configurationTable(current, group, storePort, service.brokerId()),
          log: audit,
          clock,
        }),
        quotas: this.#quotas,
        clients: service.clients,
        requesters: service.requesters,
        stale: this.#stale,
        router,
        clock,
        logger,
        sendQueue: this.#sendQueue,
        isRepeatableSend: (header, body) =>
          config.enableSendDeduplication && isRepeatableSend(header, body, group.topics.get(header.topic)),
      },
      { ...limits, requestBytesMax: connectionOptionsOf(limits, config.maxMessageSize).frameBytesMax },
    );
  }

  /** See `SendBacklog`. */
  get backlogBytes(): number {
    return this.#sendQueue.bytes + this.#ports.group.proposer.pendingBytes + this.#router.forwardedBytes;
  }

  /** Starts the regular removal of inactive clients. */
  start(): void {
    this.#stale.start();
    this.#scanTimer ??= this.#ports.clock.setTimer(this.#ports.limits.channelScanMs, () => {
      this.#scanTimer = null;
      this.#service.scan();
      this.start();
    });
  }

  /** To be called shortly before `stop`; see `SendQueue.flush`. */
  flushSends(): void {
    this.#sendQueue.flush();
  }

  stop(): void {
    if (this.#scanTimer !== null) this.#ports.clock.clearTimer(this.#scanTimer);
    this.#scanTimer = null;
    this.#dispatcher.stop();
    this.#access?.stop();
    this.#quotas?.stop();
    this.#masterWatches.stop();
    this.#router.stop();
    this.#sendQueue.handBack();
    this.#stale.stop();
    this.#service.stop();
  }

  /** Resolves when the master has answered all sends that were forwarded to it, or after a limit. */
  settled(): Promise<void> {
    return this.#router.settled(SETTLE_MS_MAX);
  }

  onFrames(frames: readonly Frame[], connection: DispatchConnection): void {
    this.#dispatcher.onFrames(frames, connection);
  }

  /** Whether a send with this header would be rejected for overload now. */
  isOverloadedFor(head: Frame, unreadBytes: number, connection?: DispatchConnection): boolean {
    return this.#dispatcher.isOverloadedFor(head, unreadBytes, connection);
  }

  /** @param error why the connection broke; null if it was closed normally */
  onClose(connection: DispatchConnection, error: Error | null = null): void {
    this.#quotas?.connectionClosed(connection);
    this.#router.clientClosed(connection);
    this.#service.connectionClosed(connection, error === null);
  }

  /** A message became readable. */
  onArrival(topic: string, queueId: number, maxOffset: number, tagsCode: number): void {
    if (topic === SystemTopic.SCHEDULE || topic === SystemTopic.TIMER) this.#service.timerDelivery.arrived();
    this.#service.longPolls.arrived(topic, queueId, maxOffset, tagsCode);
    this.#service.leases.arrived(topic);
    this.#service.deadRequests.arrived(topic, queueId);
  }

  /** The role of this replica or the known master changed. */
  onLeadership(): void {
    this.#service.leadershipChanged();
    if (!this.#service.context.leadership.current().leading) this.#sendQueue.handBack();
    this.#router.leadershipChanged();
    this.#masterWatches.changed();
  }

  /** The topic table changed. The first topics make a new group available. */
  onTopics(): void {
    if (this.#service.roleChanged) this.onLeadership();
  }

  /** Number of retries whose message had already been stored, by topic. */
  get sendDeduplication(): ReadonlyMap<string, number> {
    return this.#service.retried.repeated;
  }

  get testControls(): GroupService['testControls'] {
    return this.#service.testControls;
  }

  get counters(): MessageCounters {
    return this.#service.counters;
  }

  /** See `MasterSurvey.figures`. */
  *survey(): Generator<void, MasterFigures | null> {
    const figures = yield* this.#service.survey.figures();
    return figures && { ...figures, backlogs: this.#service.backlogs.report() };
  }

  /** Members of one group with different subscriptions, for metrics. */
  subscriptionConflicts(): readonly Omit<ConflictingMembers, 'brokerName'>[] {
    return this.#service.conflicts.list().map(({ group, topic, members: [one, other] }) => {
      return { group, topic, subscriptions: [memberText(one), memberText(other)] };
    });
  }

  /** What the duties have set aside. */
  setAside(): SetAsideStatus {
    return this.#service.setAside();
  }

  status(): GroupServerStatus {
    return {
      clients: this.#service.clients.memberships,
      longPolls: this.#service.longPolls.count,
      coldPulls: this.#service.cold.count,
      parkedRequests: this.#router.parkedCount,
      parkedBytes: this.#router.parkedBytes,
      lockedQueues: this.#ports.group.queueLocks.count,
      sharedClientIds: this.#service.sharedIds.list(),
      subscriptionConflicts: this.#service.conflicts.list(),
      ...this.setAside(),
    };
  }
}

/** The address of the group in message ids, so that messages can be viewed after a change of master; null for a host name. */
function storeHostOf({ advertisedAddress }: GroupConfig): HostAddress | null {
  const address = advertisedAddress === null ? null : parseHostPort(advertisedAddress);
  return address === null || isIP(address.host) === 0 ? null : encodeHostAddress(address.host, address.port);
}
