import { silentLogger, type LogFields } from '@ledgermq/platform';
import { defaultSubscriptionGroup, plainTopic } from '@ledgermq/protocol';
import { configurationOf, type RaftStatus } from '@ledgermq/raft';
import type { TimerIndex } from '@ledgermq/store';
import { memoryParts, type MemoryParts } from '@ledgermq/store/testing';
import type { ArrivalListener } from '../src/machine/tables/arrivals.ts';
import { ClusterVersion } from '../src/machine/cluster-version.ts';
import { BrokerMachine } from '../src/machine/machine.ts';
import { StoreCounters } from '../src/metrics/store-counters.ts';
import type { CopyRules } from '../src/replica/membership/copy-policy.ts';
import type {
  FollowerProgress,
  GroupPort,
  KeyLookup,
  KeyLookupResult,
  KeyReader,
  Leadership,
  LeadershipPort,
  LogRange,
  MonitorPort,
  ReplicationStatus,
  ReplicaStorage,
  ReplicaTraffic,
  SubscriptionGroupView,
} from '../src/replica/group-port.ts';
import { GroupSettings } from '../src/replica/group-settings.ts';
import type { SettingsPort } from '../src/replica/hosted-replica.ts';
import { Faults } from '../src/metrics/faults.ts';
import { LeaderDuties } from '../src/replica/leadership/leader-duties.ts';
import { openLeadership } from '../src/replica/leadership/open-leadership.ts';
import type { WorkProgress } from '../src/replica/progress-watch.ts';
import { completeCommand } from '../src/replica/propose/complete-command.ts';
import { IndexedQueueReader } from '../src/replica/read/queue-reader.ts';
import { QueueIndex } from '../src/replica/storage/queue-index.ts';
import { IndexedRecordReader } from '../src/replica/read/record-reader.ts';
import { CopyPace } from '../src/replica/retention/copy-pace.ts';
import { UnfinishedLog } from '../src/replica/retention/unfinished-log.ts';
import { ReplicaTimers } from '../src/replica/read/replica-timers.ts';
import { ImmediateConsensus, type ProposalScript } from './immediate-consensus.ts';
import { SMALL_CACHE } from './machine/machine-world.ts';
import { OffsetView, QueueView, TopicView } from './machine-views.ts';
import { MemoryLog, type Fetch } from './memory-log.ts';

/**
 * The state machine, proposer and readers of a replica, over a log in memory and without Raft. As master it applies
 * each proposal immediately. If `holdProposals` is set, the test determines when and how each proposal ends. The test
 * also sets what Raft, the disk and the key index would report.
 */
export class MemoryGroup implements GroupPort, ProposalScript {
  readonly brokerName = 'broker-a';
  readonly memberId = 'n1';
  readonly proposals: string[] = [];
  readonly held: (() => void)[] = [];
  holdProposals = false;
  outcome: ProposalScript['outcome'] = null;
  /**
   * If null, reads are confirmed immediately according to `leadershipNow` and `current`. Otherwise the callbacks wait
   * here.
   */
  confirmations: ((confirmed: boolean) => void)[] | null = null;
  current = true;
  masterAway = false;
  promoted = false;
  readonly replication = {
    required: false,
    enoughInSync: true,
    status: 'ok' as ReplicationStatus,
    whenReplicated(done: (status: ReplicationStatus) => void): void {
      done(this.status);
    },
  };
  rules: CopyRules = { mode: 'raft', inSyncReplicas: 2, minInSyncReplicas: 1 };
  onArrival: ArrivalListener = () => undefined;
  /** Bytes of log that are not readable yet. */
  behindBytes = 0;
  wallTime: () => number = () => 0;
  deliveryTime: () => number = () => 0;
  /** See `TimersPort.heldLogTo`. */
  heldLogTo = 0;
  /** Received lookups and the result that they return. */
  readonly lookups: KeyLookup[] = [];
  lookupResult: KeyLookupResult | null = { records: [], lastTimestamp: 0, lastPhysicalOffset: 0 };
  #leadership: Leadership = { leading: true, leader: 'n1', term: 1 };

  readonly #log: MemoryLog = new MemoryLog();
  readonly #stores: MemoryParts = memoryParts({ ...SMALL_CACHE, uniqKeyCountMax: 16_384 });
  readonly machine: BrokerMachine = new BrokerMachine(this.#stores);
  readonly #consensus: ImmediateConsensus = new ImmediateConsensus({
    machine: this.machine,
    log: this.#log,
    script: this,
    complete: (proposal, records) =>
      completeCommand(proposal, records, {
        machine: this.machine,
        clock: { now: () => this.wallTime() },
        time: {
          state: () => ({ now: this.deliveryTime(), wallAhead: this.wallTime() - this.deliveryTime() }),
        },
      }),
    term: () => this.#leadership.term,
    onApplied: () => {
      this.duties.look();
      this.machine.arrivals.flush(this.onArrival);
    },
  });
  readonly storeCounters: StoreCounters = new StoreCounters({ monotonic: () => 0 });
  readonly tables: GroupPort['tables'] = this.machine;
  readonly topics: GroupPort['topics'] = this.machine.topics;
  readonly groups: GroupPort['groups'] = this.machine.groups;
  readonly offsets: GroupPort['offsets'] = this.machine.offsets;
  readonly transactions: GroupPort['transactions'] = this.machine.transactions;
  readonly queueLocks: GroupPort['queueLocks'] = this.machine.queueLocks;
  readonly settings: SettingsPort = new GroupSettings(this.machine, this.#consensus.proposer);
  readonly proposer: GroupPort['proposer'] = this.#consensus.proposer;
  readonly #reading = {
    machine: this.machine,
    tables: this.machine,
    consumeQueues: () => this.#stores.consumeQueues,
    log: this.#log,
    appliedEnd: () => this.#log.end,
    clock: { monotonic: () => 0, immediate: queueMicrotask },
  };
  readonly #index = new QueueIndex(this.#reading);
  readonly records: IndexedRecordReader = new IndexedRecordReader({ ...this.#reading, index: this.#index });
  readonly queues: IndexedQueueReader = new IndexedQueueReader({
    ...this.#reading,
    index: this.#index,
    records: this.records,
  });
  readonly unfinished: UnfinishedLog = new UnfinishedLog({
    ...this.#reading,
    keepsAll: true,
    index: this.#index,
  });
  readonly timers: GroupPort['timers'] = timersOf(this, this.#stores.timers);
  readonly copyPace: CopyPace = new CopyPace({
    appliedEnd: () => this.appliedEnd,
    isTight: () => false,
    isAsked: () => false,
    refusesSends: () => false,
    spareBytes: () => Infinity,
    clock: { monotonic: () => 0 },
  });
  readonly keys: KeyReader = {
    scan: (_lookup, done): void => done(null),
    findByKey: (lookup: KeyLookup, done: (found: KeyLookupResult | null) => void): void => {
      this.lookups.push(lookup);
      done(this.lookupResult);
    },
  };
  readonly leadership: LeadershipPort = {
    current: (): Leadership => this.leadershipNow,
    promoted: (): boolean => this.promoted,
    masterAway: (): boolean => this.masterAway,
    readsAreCurrent: (): boolean => this.leadershipNow.leading && this.current,
    confirm: (done): void => {
      if (this.confirmations === null) done(this.leadershipNow.leading && this.current);
      else this.confirmations.push(done);
    },
  };

  /** The fields of the logged faults. */
  readonly logged: LogFields[] = [];
  readonly faults: Faults = new Faults(
    { ...silentLogger, error: (_text, fields = {}) => this.logged.push(fields) },
    { monotonic: () => 0 },
  );

  get proposalCount(): number {
    return this.#consensus.proposer.acceptedCount;
  }

  readonly duties: LeaderDuties = new LeaderDuties({
    leadership: openLeadership(this),
    transferring: () => false,
  });

  readonly topicTable: TopicView = new TopicView(this.machine, (one) => this.#consensus.commit(one));
  readonly offsetTable: OffsetView = new OffsetView(this.machine, (one) => this.#consensus.commit(one));
  readonly queueTable: QueueView = new QueueView(this.machine, this.queues, this.records);
  readonly timerIndex: TimerIndex = this.#stores.timers;
  readonly fetches: Fetch[] = this.#log.fetches;

  constructor() {
    this.#consensus.proposer.setLeader(true, this.memberId);
    this.#consensus.commit({ type: 'raiseClusterVersion', version: ClusterVersion.CURRENT });
  }

  get clusterVersion(): number {
    return this.machine.clusterVersion;
  }

  nodesToUpgrade(): readonly string[] {
    return [];
  }

  get leadershipNow(): Leadership {
    return this.#leadership;
  }

  set leadershipNow(leadership: Leadership) {
    this.#leadership = leadership;
    this.#consensus.proposer.setLeader(leadership.leading, leadership.leader);
  }

  earlierSendsOpen(): boolean {
    return this.machine.earlierSendsOpen;
  }

  status(): RaftStatus {
    const { leading, leader, term } = this.leadershipNow;
    return {
      id: this.memberId,
      role: leading ? 'leader' : 'follower',
      term,
      leader,
      commitIndex: 5,
      appliedIndex: 5,
      lastIndex: 7,
      lastTerm: term,
      progress: leading
        ? { n2: { match: 4, next: 5, state: 'replicate', learner: false, acceptsLeadership: true } }
        : {},
      leaseValid: leading,
      configuration: configurationOf([this.memberId, 'n2']),
      memberState: 'full',
      transferTarget: null,
      pendingReads: 0,
    };
  }

  get monitor(): MonitorPort {
    return {
      traffic: (): ReplicaTraffic => ({
        messagesPut: this.machine.messageCount,
        messagesGot: this.queues.served,
        received: this.machine.received,
        delayedDelivered: this.storeCounters.deliveryLateMs.count,
      }),
      storage: (): ReplicaStorage => {
        const disk = { diskUsedRatio: 0.25, diskTotalBytes: 2 ** 31, diskFreeBytes: 1.5 * 2 ** 30 };
        return {
          earliestStoreTime: this.queues.storeTimestampAt('T', 0, 0),
          ...disk,
          diskState: 'ok',
          unsyncedBytes: 2_500,
        };
      },
      followers: (): FollowerProgress[] =>
        this.leadershipNow.leading ? [{ id: 'n2', acknowledgedEnd: this.#log.end - 5, inSync: true }] : [],
      disconnected: () => [],
      copyRules: (): CopyRules => this.rules,
      memberVersions: () => ({}),
      longWork: (): WorkProgress[] => [],
      *appliedEntry(): Generator<void, null> {
        yield;
        return null;
      },
    };
  }

  expiryTime(): number {
    return 0;
  }

  deleteExpiredLog(): Promise<void> {
    this.proposals.push('deleteExpiredLog');
    return Promise.resolve();
  }

  get appliedEnd(): number {
    return this.#log.end - this.behindBytes;
  }

  completeFrom(): number {
    return this.#log.start;
  }

  logRange(): LogRange {
    return { start: this.#log.start, end: this.#log.end, appliedEnd: this.appliedEnd };
  }

  addTopic(topicName: string, queues = 4, perm = 6): void {
    this.topicTable.set(topicName, plainTopic(topicName, queues, perm));
  }

  addGroup(name: string, change: Partial<SubscriptionGroupView> = {}): void {
    const group = { ...defaultSubscriptionGroup(name), ...change };
    this.#consensus.commit({ type: 'putSubscriptionGroup', group, autoCreate: false, timestamp: 0 });
  }

  /** The log address of a message; the end of the log if the queue ends before it. */
  addressOf(topic: string, queueId: number, queueOffset: number): number {
    return this.queues.entries(topic, queueId, queueOffset, 1)[0]?.address ?? this.#log.end;
  }

  /** Deletes the log before a message, like retention. */
  expire(topic: string, queueId: number, minOffset: number): void {
    this.#log.start = minOffset === 0 ? 0 : this.addressOf(topic, queueId, minOffset);
  }

  /** The log before the message with this offset in queue 0 of T is only on disk. */
  set warmFrom(queueOffset: number) {
    this.#log.warmAddress = queueOffset === 0 ? 0 : this.addressOf('T', 0, queueOffset);
  }

  /** The tail cache begins at the message with this offset in queue 0 of T. Infinity: it stays empty. */
  set tailFrom(queueOffset: number) {
    this.#log.tailAddress = queueOffset === Infinity ? Infinity : this.addressOf('T', 0, queueOffset);
  }
}

function timersOf(group: MemoryGroup, index: TimerIndex): ReplicaTimers {
  return new ReplicaTimers({
    index: () => index,
    census: { measureTimers: () => Promise.resolve(0) },
    recalls: group.machine.waiting.recalls,
    time: {
      now: () => group.deliveryTime(),
      stamp: () => group.deliveryTime(),
      fromWall: (wall) => wall - group.wallTime() + group.deliveryTime(),
      skip: () => {
        throw new Error('only a replica can skip time');
      },
    },
    retention: {
      lostBefore: 0,
      deletedByAll: Infinity,
      heldSteps: [],
      missing: false,
      safeFrom: 0,
      leasesLost: true,
      get heldLogTo() {
        return group.heldLogTo;
      },
    },
    counters: group.storeCounters,
  });
}
