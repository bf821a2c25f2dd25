import type { Clock, Logger, Random } from '@ledgermq/platform';
import type { LogIndex, RaftConfig, Transport } from '@ledgermq/raft';
import type { DerivedStateConfig, Disk, ReadTurns, SegmentLogConfig, StateLevel } from '@ledgermq/store';
import type { BootstrapOptions } from '../machine/bootstrap.ts';
import type { ReplicaEvents } from './hosted-replica.ts';
import type { KnownPast } from './known-past.ts';
import type { DiskGuardConfig } from './storage/disk-guard.ts';
import type { ApplierConfig } from './apply/applier.ts';
import type { KeyIndexerConfig } from './read/key-indexer.ts';
import type { LogRetentionConfig } from './retention/log-retention.ts';
import type { PeerEvents } from './peers/peer-transport.ts';
import type { MembershipPolicy } from './membership/membership-policy.ts';
import type { ProgressWatchConfig } from './progress-watch.ts';
import type { ProposerConfig } from './propose/proposer.ts';
import type { SnapshotScheduleConfig } from './apply/snapshot-schedule.ts';
import type { VersionUpgradeConfig } from './membership/version-upgrade.ts';

/** The disk ratio is part of the retention settings. */
export type DiskSpaceConfig = Omit<DiskGuardConfig, 'diskSpaceWarningLevelRatio'>;

export interface ReplicaConfig {
  readonly raft: RaftConfig;
  readonly log: SegmentLogConfig;
  readonly derived: Partial<DerivedStateConfig>;
  readonly applier?: ApplierConfig;
  readonly proposer?: ProposerConfig;
  readonly snapshots?: SnapshotScheduleConfig;
  readonly retention?: LogRetentionConfig;
  readonly keyIndex?: KeyIndexerConfig;
  readonly progress?: ProgressWatchConfig;
  readonly diskSpace?: DiskSpaceConfig;
  readonly upgrade?: VersionUpgradeConfig;
  readonly bootstrap: BootstrapOptions;
}

export interface ReplicaOptions {
  readonly brokerName: string;
  readonly memberId: string;
  readonly membership: MembershipPolicy;
  /** The members as far as they are known before the log is open; asked for damaged entries. Default: the initial ones. */
  readonly members?: readonly string[] | null;
  /** Default: the replica knows only its files. */
  readonly past?: KnownPast | undefined;
  /** Directory of this replica. */
  readonly directory: string;
  readonly config: ReplicaConfig;
  readonly disk: Disk;
  /** Shared by the replicas of a thread. Default: reads of old data never wait. */
  readonly reads?: ReadTurns | undefined;
  readonly level: (directory: string) => StateLevel;
  readonly clock: Clock;
  readonly random: Random;
  /** Converts a time to the local hour, 0 to 23. Default: UTC. */
  readonly localHour?: (now: number) => number;
  readonly logger: Logger;
  /** Registers the group with the peer transport. Received messages go to `events`; the returned transport sends messages. */
  readonly join: (events: PeerEvents) => Transport;
  /** The highest cluster version that a node named in its last handshake; null if there was none. */
  readonly peerVersion?: (nodeId: string) => number | null;
  readonly events: ReplicaEvents;
  /** Quarantines the log from this entry on; see `ReplicaEvents.onSurplus`. Default: null. */
  readonly surplusFrom?: LogIndex | null;
  /** Aborts an `open` that waits for other nodes. Has no effect afterwards. */
  readonly stopped: AbortSignal;
  /** Sends the responses written so far, without waiting for the end of the event-loop iteration. */
  readonly flushAnswers: () => void;
}
