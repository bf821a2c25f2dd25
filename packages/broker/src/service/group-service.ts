import { MASTER_ID, MissingTopics } from '@ledgermq/protocol';
import type { MemoryBudget } from '@ledgermq/protocol/net';
import { MessageCounters } from '../metrics/message-counters.ts';
import { TrafficStats } from '../metrics/traffic-stats.ts';
import type { Duty } from '../replica/duties/duty.ts';
import { DutyLoop } from '../replica/duties/duty-loop.ts';
import type { SetAsideStatus } from '../replica/duties/set-aside.ts';
import { hourInUtc } from '../replica/retention/retention-policy.ts';
import { BacklogLimit } from './backlogs/backlog-limit.ts';
import { Broadcasts } from './backlogs/broadcasts.ts';
import { rejectedMessages } from './backlogs/rejected-messages.ts';
import { ClientRegistry } from './clients/client-registry.ts';
import { ClosedConnections } from './clients/closed-connections.ts';
import type { OtherReplicas } from './clients/other-replicas.ts';
import { Requesters } from './clients/requesters.ts';
import type { ClientConnection } from './common/caller.ts';
import { CreationQuotas } from './common/creation-quotas.ts';
import type { ServiceContext } from './common/service-context.ts';
import { sizeTables } from './common/table-sizing.ts';
import { DelayLevels } from './delay/delay-levels.ts';
import { DelayedBytes } from './delay/delayed-bytes.ts';
import { levelProgress, type LevelProgress } from './delay/level-progress.ts';
import { MessageDelays } from './delay/message-delays.ts';
import { KeyedTimers } from './delay/keyed-timers.ts';
import { RecallOperation } from './delay/recall-message.ts';
import { SendOrder } from './delay/send-order.ts';
import { TimerDelivery } from './delay/timer-delivery.ts';
import { TimerOperations } from './delay/timer-operations.ts';
import { WaitingMessages } from './delay/waiting-messages.ts';
import { MessageFilters } from './filter/message-filters.ts';
import { MissingMembers } from './filter/missing-members.ts';
import { UsedFilters } from './filter/used-filters.ts';
import { GroupCreation } from './groups/group-creation.ts';
import { IdleGroups } from './groups/idle-groups.ts';
import { Inheritance } from './groups/inheritance.ts';
import { SubscriptionGroupOperations } from './groups/subscription-group-operations.ts';
import { LastHour } from './history/last-hour.ts';
import { DeadRequests } from './journey/dead-requests.ts';
import { KeyGuard } from './keys/key-guard.ts';
import { KeyHolds } from './keys/key-holds.ts';
import { NO_OTHER_GROUPS, type OtherGroups } from './keys/other-groups.ts';
import { OrderedPulls } from './keys/ordered-pulls.ts';
import { QueueKeys } from './keys/queue-keys.ts';
import { LeaderHistory } from './leader-history.ts';
import { LeaseService } from './leases/lease-service.ts';
import { QueueLockOperations } from './locks/queue-lock-operations.ts';
import { lockAges } from './locks/lock-ages.ts';
import { QueueLocks } from './locks/queue-locks.ts';
import { MasterSurvey } from './master-survey.ts';
import { missedIn } from './offsets/missed-messages.ts';
import { OffsetAdmission } from './offsets/offset-admission.ts';
import { OffsetCommitRules } from './offsets/offset-commit-rules.ts';
import { OffsetOperations } from './offsets/offset-operations.ts';
import { ColdPulls } from './pull/cold-pulls.ts';
import type { ColdReadThrottle } from './pull/cold-read-throttle.ts';
import { ColdRecords } from './pull/cold-records.ts';
import { LongPolls } from './pull/long-polls.ts';
import { PullOperation, type PullLimits } from './pull/pull-operation.ts';
import { SlaveReads } from './pull/slave-reads.ts';
import { TopicPurges } from './purge/topic-purges.ts';
import { lostMessages } from './relocation/lost-messages.ts';
import { relocation } from './relocation/relocation.ts';
import { RunRelocation } from './relocation/run-relocation.ts';
import { waitingHalves } from './relocation/waiting-halves.ts';
import { waitingLeases } from './relocation/waiting-leases.ts';
import { waitingTimers } from './relocation/waiting-timers.ts';
import { MovingLimits } from './retirement/moving-limits.ts';
import { prepareReopening } from './retirement/reopening.ts';
import { TopicMoves } from './retirement/topic-moves.ts';
import { ScheduleOperations } from './schedules/schedule-operations.ts';
import { ScheduleRuns } from './schedules/schedule-runs.ts';
import { ConditionalSends } from './send/conditional-sends.ts';
import { keyExpiry } from './send/deduplication-key.ts';
import { Duplicates } from './send/duplicates.ts';
import { HeldMessages } from './send/held-messages.ts';
import { KeyFence } from './send/key-fence.ts';
import { RetriedSends } from './send/retries/retried-sends.ts';
import { closingEarlierTerms } from './send/retries/earlier-terms.ts';
import { windowSizing } from './send/retries/window-sizing.ts';
import { SendBackOperation } from './send/send-back.ts';
import { SendOperation } from './send/send-operation.ts';
import { AffectedMembers } from './sessions/affected-members.ts';
import { MemberLists } from './sessions/member-lists.ts';
import { MemberNotices } from './sessions/member-notices.ts';
import { QueueAssignment } from './sessions/queue-assignment.ts';
import { RefusedSubscriptions } from './sessions/refused-subscriptions.ts';
import { SessionOperations, type SessionLimits } from './sessions/session-operations.ts';
import { SharedClientIds } from './sessions/shared-client-ids.ts';
import { SubscriptionConflicts } from './sessions/subscription-conflicts.ts';
import { SecondDeliveries } from './testing/second-deliveries.ts';
import { TestControls } from './testing/test-controls.ts';
import { MessageExpiry } from './topics/message-expiry.ts';
import { ServedTopics } from './topics/served-topics.ts';
import { TopicAutoCreation, type TopicAnnouncer } from './topics/topic-auto-creation.ts';
import { TopicOperations } from './topics/topic-operations.ts';
import { EndTransactionOperation } from './transaction/end-transaction.ts';
import { ProducerChecks } from './transaction/producer-checks.ts';
import { TransactionChecks } from './transaction/transaction-checks.ts';
import type { GroupUsers } from './users/node-users.ts';
import { UserTableReader } from './users/table-reader.ts';
import { UserTableWriter } from './users/table-writer.ts';
import { UserOperations } from './users/user-operations.ts';

/** See `ServerLimits`. */
interface ServiceLimits extends SessionLimits, PullLimits {
  readonly channelExpiredTimeoutMs: number;
  readonly clientsMax: number;
  readonly lockMaxLiveTimeMs: number;
  readonly idleGroupExpiryMs: number;
  readonly longPollsMax: number;
  readonly nodeLeasesMax: number;
  readonly parkedRequestsMax: number;
  readonly coldPullsMax: number;
  readonly coldPullBytesMax: number;
  readonly readAheadBytesMax: number;
}

export interface GroupServicePorts {
  /** Broker ids of the members while they are slaves. */
  readonly brokerIds: ReadonlyMap<string, number>;
  readonly announcer: TopicAnnouncer;
  readonly coldReadThrottle: ColdReadThrottle;
  readonly replicas: OtherReplicas;
  /** Default: there are none. */
  readonly otherGroups?: OtherGroups;
  readonly memory: MemoryBudget;
  /** See `LeaseParts`. Default: those of this replica. */
  readonly nodeLeases?: (() => number) | undefined;
  readonly users: GroupUsers;
  readonly limits: ServiceLimits;
  readonly localHour?: ((now: number) => number) | undefined;
}

const SET_ASIDE_LISTED_MAX = 100;
const LONG_POLL_SCAN_MS = 100;

/**
 * What one replica knows of its clients and does for them. Its parts take typed arguments and return typed results or
 * rejections, which each protocol encodes in its own way. This class creates the parts and passes events on.
 */
export class GroupService {
  readonly context: ServiceContext;
  readonly announcer: TopicAnnouncer;
  readonly replicas: OtherReplicas;
  readonly traffic: TrafficStats;
  readonly counters: MessageCounters;
  readonly survey: MasterSurvey;
  readonly lastHour: LastHour;
  readonly leaders: LeaderHistory = new LeaderHistory();

  readonly topics: ServedTopics;
  readonly topicChanges: TopicOperations;
  readonly topicCreation: TopicAutoCreation;
  readonly topicMoves: TopicMoves;
  readonly purges: TopicPurges;
  readonly movingLimits: MovingLimits;
  readonly groupChanges: SubscriptionGroupOperations;
  readonly inheritance: Inheritance;
  readonly users: UserOperations;

  readonly clients: ClientRegistry;
  readonly memberLists: MemberLists;
  readonly requesters: Requesters;
  readonly producerChecks: ProducerChecks;
  readonly sharedIds: SharedClientIds;
  readonly conflicts: SubscriptionConflicts;
  readonly refusedSubscriptions: RefusedSubscriptions;
  readonly missingTopics: MissingTopics;
  readonly sessions: SessionOperations;
  readonly assignment: QueueAssignment;

  readonly commitRules: OffsetCommitRules;
  readonly offsets: OffsetOperations;
  readonly locks: QueueLockOperations;
  readonly filters: MessageFilters;
  readonly longPolls: LongPolls;
  readonly cold: ColdPulls;
  readonly records: ColdRecords;
  readonly pulls: PullOperation;
  readonly slaveReads: SlaveReads;
  readonly leases: LeaseService;
  readonly keyGuard: KeyGuard;
  readonly keyHolds: KeyHolds;
  readonly orderedPulls: OrderedPulls;

  readonly retried: RetriedSends;
  readonly held: HeldMessages;
  readonly backlogs: BacklogLimit;
  readonly sends: SendOperation;
  readonly sendBacks: SendBackOperation;
  readonly duplicates: Duplicates;
  readonly recalls: RecallOperation;
  readonly keyedTimers: KeyedTimers;
  readonly deadRequests: DeadRequests;
  readonly transactionEnds: EndTransactionOperation;
  readonly timerDelivery: TimerDelivery;
  readonly timers: TimerOperations;
  readonly scheduleRuns: ScheduleRuns;
  readonly schedules: ScheduleOperations;
  readonly testControls: TestControls;

  readonly #ports: GroupServicePorts;
  readonly #broadcasts: Broadcasts;
  readonly #missingMembers: MissingMembers;
  readonly #closedConnections: ClosedConnections;
  readonly #notices: MemberNotices;
  readonly #queueLocks: QueueLocks;
  readonly #levels: DelayLevels;
  readonly #userTable: UserTableReader;
  readonly #duties: readonly DutyLoop[];
  #wasLeading = false;

  constructor(context: ServiceContext, ports: GroupServicePorts) {
    const { replica, config, clock, logger } = context;
    const { announcer, memory, limits, coldReadThrottle: throttle, otherGroups = NO_OTHER_GROUPS } = ports;
    this.context = context;
    this.#ports = ports;
    this.announcer = announcer;
    this.replicas = ports.replicas;
    this.traffic = trafficStats(context, ports);
    const counters = (this.counters = new MessageCounters(clock));

    const topics = (this.topics = new ServedTopics(replica.topics, replica.groups));
    const quotas = new CreationQuotas(context);
    const topicCreation = new TopicAutoCreation(context, { topics, announcer, quotas });
    this.inheritance = new Inheritance(context, () => this.sessions.prepareKnownGroups());
    const groupCreation = new GroupCreation(replica.proposer, quotas, this.inheritance);
    this.topicCreation = topicCreation;
    this.topicChanges = new TopicOperations(context, { topics, announcer, quotas }, (change) =>
      prepareReopening(replica, otherGroups, change),
    );
    this.groupChanges = new SubscriptionGroupOperations(replica, { topics, announcer, quotas });
    this.users = new UserOperations(context, ports.users);
    this.#userTable = new UserTableReader(context, ports.users);

    const clients = (this.clients = new ClientRegistry({
      ...limits,
      onGroupChanged: (members) => this.commitRules.membersChanged(members),
      onMemberChanged: (change) => {
        this.#missingMembers.changed(change);
        this.memberLists.changed(change);
      },
    }));
    this.#missingMembers = new MissingMembers(clock);
    this.#closedConnections = new ClosedConnections(clients, clock);
    const sharedIds = (this.sharedIds = new SharedClientIds(logger));
    const conflicts = (this.conflicts = new SubscriptionConflicts((name) => {
      const members = clients.consumerGroup(name);
      // With leases each member gets what it has subscribed to.
      return members?.consumeType === 'CONSUME_POP' ? undefined : members;
    }, logger));
    this.survey = new MasterSurvey(context, clients, (place) => missedIn(this, place));
    this.lastHour = new LastHour(context, clients);
    const affected = new AffectedMembers(clients, replica);
    const notices = (this.#notices = new MemberNotices(clock, affected));
    this.memberLists = new MemberLists(context, { clients, notices, replicas: ports.replicas });
    this.requesters = new Requesters(clients);
    this.producerChecks = new ProducerChecks(clients, ports.replicas);
    const refusedSubscriptions = (this.refusedSubscriptions = new RefusedSubscriptions(context));
    this.missingTopics = new MissingTopics(clock);
    this.sessions = new SessionOperations(context, {
      clients,
      groupCreation,
      groupChanges: this.groupChanges,
      sharedIds,
      conflicts,
      refusedSubscriptions,
      limits,
    });
    this.assignment = new QueueAssignment(
      this.memberLists,
      affected,
      (name) => announcer.routeOf?.(name) ?? Promise.resolve(null),
    );

    const locks = (this.#queueLocks = new QueueLocks(replica.queueLocks, limits.lockMaxLiveTimeMs));
    const idleGroups = new IdleGroups(context, clients, limits.idleGroupExpiryMs);
    const offsetAdmission = new OffsetAdmission(replica, { topics, groupCreation, quotas });
    const isLeased = (group: string, topic: string): boolean => this.leases.isActive(group, topic);
    const commitRules = (this.commitRules = new OffsetCommitRules(context, {
      clients,
      offsetAdmission,
      isLeased,
      losesCommit: (commit, stored, caller): boolean => secondDeliveries.losesCommit(commit, stored, caller),
      lockHolder: (group, topic, queueId) => locks.holderOf(group, topic, queueId, clock.monotonic()),
    }));
    this.offsets = new OffsetOperations(
      context,
      { topics, commitRules, offsetAdmission },
      idleGroups,
      clients,
    );
    this.locks = new QueueLockOperations(context, locks);

    const filters = (this.filters = new MessageFilters(
      replica,
      clients,
      new UsedFilters(clock),
      this.#missingMembers,
    ));
    const longPolls = (this.longPolls = new LongPolls(clock, {
      longPollsMax: limits.longPollsMax,
      scanMs: LONG_POLL_SCAN_MS,
      memory,
    }));
    const secondDeliveries = new SecondDeliveries(context, {
      topics,
      commitRules,
      offsetAdmission,
      longPolls,
    });
    const cold = (this.cold = new ColdPulls({ ...limits, memory, clock }));
    const records = (this.records = new ColdRecords(replica, cold));
    const queueKeys = new QueueKeys(context);
    this.keyGuard = new KeyGuard(context, otherGroups, queueKeys);
    const keyHolds = (this.keyHolds = new KeyHolds(context, otherGroups, queueKeys));
    const orderedPulls = (this.orderedPulls = new OrderedPulls(context, keyHolds));
    const pullParts = {
      refusedSubscriptions,
      keyHolds,
      orderedPulls,
      topics,
      commitRules,
      groupCreation,
      filters,
      longPolls,
      cold,
      throttle,
      limits,
    };
    this.pulls = new PullOperation(context, {
      ...pullParts,
      excludesPull: (request, caller) => this.leases.excludesPull(request, caller),
    });
    this.slaveReads = new SlaveReads(context, filters, ports.brokerIds, orderedPulls);

    this.#levels = new DelayLevels(config.messageDelayLevel);
    const delays = new MessageDelays(context, this.#levels);
    const retried = (this.retried = new RetriedSends(context));
    const consumesInOrder = (group: string): boolean => locks.holdsAny(group, clock.monotonic());
    const messages = new WaitingMessages(replica, limits.readAheadBytesMax);
    const delayedBytes = new DelayedBytes(context, messages);
    const held = (this.held = new HeldMessages(context, delayedBytes));
    const order = new SendOrder(replica, messages);
    const relocations = [
      relocation(replica, messages, waitingTimers(context, order)),
      relocation(replica, messages, waitingHalves(context)),
      relocation(replica, messages, waitingLeases(context)),
      new RunRelocation(context),
    ];
    this.#broadcasts = new Broadcasts(context, clients, commitRules);
    const backlogs = (this.backlogs = new BacklogLimit(context, this.#broadcasts, () => {
      for (const duty of relocations) duty.wake();
    }));
    const sendParts = {
      backlogs,
      topics: topicCreation,
      retried,
      delays,
      held,
      counters,
      consumesInOrder,
      fence: new KeyFence(replica, this.keyGuard),
    };
    this.sends = new SendOperation(context, sendParts);
    const conditionalSends = new ConditionalSends(context, sendParts);
    const movingLimits = (this.movingLimits = new MovingLimits(context, otherGroups));
    this.leases = new LeaseService(context, {
      otherGroups,
      movingLimits,
      ...pullParts,
      offsets: this.offsets,
      offsetAdmission,
      idleGroups,
      clients,
      records,
      levels: this.#levels,
      conditionalSends,
      announcer,
      quotas,
      counters,
      memory,
      losesAcknowledgement: (group, topic, handle) =>
        secondDeliveries.losesAcknowledgement(group, topic, handle),
      nodeLeases: ports.nodeLeases ?? (() => replica.tables.leases.count),
    });
    const sendBackParts = { topics: topicCreation, retried, delays, held, records, groupCreation, counters };
    this.sendBacks = new SendBackOperation(context, sendBackParts);
    this.recalls = new RecallOperation(replica, records, context.siblings);
    this.transactionEnds = new EndTransactionOperation(context, records);

    this.timerDelivery = new TimerDelivery(context, messages, order);
    this.timers = new TimerOperations(context, records, this.timerDelivery);
    this.keyedTimers = new KeyedTimers(context, this.timers);
    this.duplicates = new Duplicates(records, this.keyedTimers);
    this.deadRequests = new DeadRequests(this);
    this.scheduleRuns = new ScheduleRuns(context, conditionalSends, counters);
    this.schedules = new ScheduleOperations(context, this.scheduleRuns);
    this.topicMoves = new TopicMoves(context, {
      topics,
      others: otherGroups,
      messages,
      groupCreation,
      commitRules,
      movingLimits,
    });
    this.purges = new TopicPurges(context, {
      messages,
      clients,
      commitRules,
      filters,
      longPolls,
      topics,
      lostLeases: this.leases.lost,
      isSystemTopic: (topic) => this.topicChanges.isSystemTopic(topic),
    });
    const transactionChecks = new TransactionChecks(context, messages, this.producerChecks);
    this.testControls = new TestControls(context, {
      clients,
      commitRules,
      leases: this.leases,
      timerDelivery: this.timerDelivery,
      scheduleRuns: this.scheduleRuns,
      transactionChecks,
      secondDeliveries,
    });

    /** The background work of the master. */
    const duties: readonly Duty[] = [
      closingEarlierTerms(context),
      windowSizing(context),
      lockAges(context, locks),
      transactionChecks,
      idleGroups,
      this.inheritance,
      new MessageExpiry(replica),
      ...this.purges.duties,
      keyExpiry(context),
      messages,
      this.timerDelivery,
      this.scheduleRuns,
      delayedBytes,
      lostMessages(context),
      ...relocations,
      backlogs,
      rejectedMessages(context, { clients, commitRules, filters }),
      ...this.leases.duties,
      this.keyGuard,
      this.topicMoves,
      movingLimits,
      new UserTableWriter(replica, ports.users.store),
      this.deadRequests,
    ];
    this.#duties = duties.map((duty) => new DutyLoop(duty, { clock, faults: replica.faults }));
    replica.duties.assign(this.#duties);
  }

  /** Removes inactive clients and what they left. Must be called regularly. */
  scan(): void {
    this.clients.expire(this.context.clock.monotonic());
    if (this.context.leadership.current().leading) this.locks.removeEnded();
    sizeTables(this.context);
    this.#broadcasts.look();
    this.sharedIds.prune();
    this.conflicts.prune();
    this.traffic.sample();
    void this.lastHour.sample();
  }

  stop(): void {
    this.context.replica.duties.assign([]);
    this.survey.stop();
    this.lastHour.stop();
    this.#userTable.stop();
    this.#closedConnections.stop();
    this.memberLists.stop();
    this.#notices.stop();
    this.leases.stop();
    this.longPolls.stop();
    this.cold.stop();
    this.commitRules.stop();
  }

  /** @param ended whether the client closed the connection normally */
  connectionClosed(connection: ClientConnection, ended: boolean): void {
    // Gateways also reset the connections of living clients, but only at a replica that is not master.
    this.#closedConnections.add(connection, !ended && this.context.leadership.current().leading);
    this.requesters.connectionClosed(connection);
    this.longPolls.connectionClosed(connection);
    this.cold.connectionClosed(connection);
    this.#ports.coldReadThrottle.connectionClosed(connection);
  }

  /** Whether this replica has become master, or ceased to be, since the last call of `leadershipChanged`. */
  get roleChanged(): boolean {
    return this.context.leadership.current().leading !== this.#wasLeading;
  }

  leadershipChanged(): void {
    const leadership = this.context.leadership.current();
    const { leading, term } = leadership;
    this.leaders.note(leadership, this.context.clock.now());
    const isPromoted = leading && this.context.leadership.promoted();
    this.#queueLocks.masterChanged(leading ? term : null, this.context.clock.monotonic(), isPromoted);
    this.memberLists.leadershipChanged();
    if (leading === this.#wasLeading) return;
    this.#wasLeading = leading;
    if (leading && term > 1) this.#missingMembers.tookOver();
    this.commitRules.clear();
    this.filters.used.clear();
    this.longPolls.releaseAll();
    if (!leading) return;
    this.counters.elections += 1;
    this.leases.becameMaster();
    this.sessions.prepareKnownGroups();
    this.commitRules.correct();
    if (isPromoted) this.commitRules.fenceLostOffsets();
  }

  get limits(): ServiceLimits {
    return this.#ports.limits;
  }

  /** What the duties have set aside. */
  setAside(): SetAsideStatus {
    const items = this.#duties.flatMap((duty) => duty.setAside());
    return { setAsideCount: items.length, setAside: items.slice(0, SET_ASIDE_LISTED_MAX) };
  }

  /** As registered with the name servers. */
  brokerId(): number {
    const { replica, leadership } = this.context;
    return leadership.current().leading
      ? MASTER_ID
      : (this.#ports.brokerIds.get(replica.memberId) ?? MASTER_ID);
  }

  delayLevels(): readonly LevelProgress[] {
    return levelProgress(this.context, this.#levels);
  }
}

function trafficStats(
  { replica, clock }: ServiceContext,
  { localHour = hourInUtc }: GroupServicePorts,
): TrafficStats {
  const { topics, groups, monitor } = replica;
  return new TrafficStats({
    topics: () => topics.all(),
    received: (topic) => topics.received(topic),
    incarnationOf: (topic, name) =>
      Math.max(topics.incarnationOf(topic) ?? 0, groups.incarnationOf(name) ?? 0),
    allReceived: () => monitor.traffic().received,
    delayedDelivered: () => monitor.traffic().delayedDelivered,
    now: () => clock.monotonic(),
    hour: () => localHour(clock.now()),
    immediate: (fn) => clock.immediate(fn),
  });
}
