import type { ReplicaStatus } from '@ledgermq/protocol';
import type { ConfigurationState, LogIndex, Placement } from '@ledgermq/raft';
import type { MemberAddresses } from '../machine/machine-settings.ts';
import type { BackupSource } from './backup-source.ts';
import type { StoreFigures } from '../metrics/store-figures.ts';
import type { StoreCounters } from '../metrics/store-counters.ts';
import type { DiskState, GroupPort, MonitorPort, ReplicaStorage } from './group-port.ts';
import type { GroupSettings } from './group-settings.ts';
import type { ReplicaAdministration } from './membership/replica-administration.ts';

/** The members of a group after the entry with this term and index. */
export interface AppliedMembers {
  /** See `ConfigurationTable`. Default: 0. */
  readonly foundedAt?: number;
  readonly term: number;
  readonly index: LogIndex;
  readonly configuration: ConfigurationState;
}

/** Events of a running replica. */
export interface ReplicaEvents {
  /** The role, the term or the known master changed. */
  onRole(): void;
  /** A message became readable; `maxOffset` is the next offset of its queue. */
  onArrival(topic: string, queueId: number, maxOffset: number, tagsCode: number): void;
  /** The topic table changed. */
  onTopics(): void;
  /** The log contains new addresses of members whose addresses are not configured. Also called at the start. */
  onAddresses(addresses: MemberAddresses): void;
  /** The members in the log or the cluster version changed. Also called at the start, if the log has had members. */
  onMembers?(members: AppliedMembers): void;
  /**
   * The group continued without the entries of this replica from `from` on, because a slave without them was promoted.
   * The replica must be stopped, and opened again with `surplusFrom`. Called once.
   */
  onSurplus(from: LogIndex): void;
  /** The replica cannot continue. The process must end. */
  onFatal(error: Error): void;
}

/** Amount of data in a replica. */
export interface ReplicaHoldings {
  readonly queues: number;
  readonly messages: number;
}

/** Effects of the node's load and disk on a replica. */
export interface ReplicaHealth extends Pick<ReplicaStatus, 'stalls' | 'longestStallMs'> {
  /** Whether the log is waiting for disk space. */
  readonly diskFull: boolean;
  readonly diskState: DiskState;
  readonly syncMsMax: number;
  /** Committed entries that are not applied here; null if the group's commit index is not known yet. */
  readonly entriesBehind: number | null;
}

/** What a replica knows about its group. */
export interface GroupView extends Pick<
  ReplicaStatus,
  'mode' | 'inSyncReplicas' | 'groupCommitIndex' | 'masterHeardAt' | 'lastMessageAt' | 'votersOutgoing'
> {
  /** The fixed master is unreachable, and this slave serves reads in its place. */
  readonly masterAway: boolean;
}

/** The state of a replica, as status and metrics of the node show it. */
export interface HostedMonitorPort extends MonitorPort {
  holdings(): ReplicaHoldings;
  health(): ReplicaHealth;
  group(): GroupView;
  /** Unlike `storage`, this reads no file. */
  disk(): Pick<ReplicaStorage, 'diskFreeBytes' | 'diskTotalBytes'>;
  /** Current size of the store. File sizes may be some seconds old. */
  storeFigures(): Promise<StoreFigures>;
}

export type AdministrationPort = Omit<ReplicaAdministration, 'becameMaster'>;

export type SettingsPort = Omit<GroupSettings, 'put'>;

/** One replica of a broker group, as the node runs it. */
export interface HostedReplica extends GroupPort {
  readonly settings: SettingsPort;
  readonly monitor: HostedMonitorPort;
  readonly administration: AdministrationPort;
  /** Counters of the store since it was opened. */
  readonly storeCounters: StoreCounters;
  /** Absent if the replica has no log. */
  backupSource?(): BackupSource;
  start(): void;
  /** Says which member should be master, and which are drained. May be called before `start`. */
  setPlacement(placement: Placement): void;
  /** Transfers leadership to another member, if this one is leader. Resolves when that is done or times out. */
  resign(): Promise<void>;
  /** Stops the replica and makes its data durable. Idempotent. */
  stop(): Promise<void>;
}
