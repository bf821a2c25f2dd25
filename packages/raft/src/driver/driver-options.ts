import type { Clock, Logger, Random } from '@ledgermq/platform';
import type { RaftConfig } from '../ports/config.ts';
import type { ConfigurationState } from '../wire/configuration-state.ts';
import type { LogIndex } from '../wire/entry.ts';
import type { RaftError } from '../errors.ts';
import type { SnapshotStorage } from '../ports/snapshot-storage.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { RaftStatus } from '../core/status.ts';
import type { HardStateStorage, LogStorage, VoteFloor } from '../ports/storage.ts';
import type { Transport } from '../ports/transport.ts';

export interface RaftDriverOptions {
  readonly id: string;
  /** Name of the group, for log lines. */
  readonly group: string;
  /** The configuration as of `appliedIndex`. It need not contain this member. */
  readonly configuration: ConfigurationState;
  readonly config: RaftConfig;
  readonly log: LogStorage;
  readonly hardState: HardStateStorage;
  readonly snapshots: SnapshotStorage;
  /** Highest index that the state machine has applied durably. */
  readonly appliedIndex: number;
  /** See RaftNodeOptions; NO_VOTE_FLOOR for none. */
  readonly voteFloor?: VoteFloor;
  /** See RaftNodeOptions. */
  readonly logsConfiguration?: boolean;
  /** See RaftNodeOptions. */
  readonly appliesInBatches?: boolean;
  readonly machine: StateMachine;
  readonly transport: Transport;
  readonly clock: Clock;
  /**
   * Whether a leader with a slow disk may apply entries that are durable only on a quorum of the others; see RaftNode.applyUnsynced.
   * Default: false.
   */
  readonly appliesUnsynced?: boolean;
  readonly random: Random;
  readonly logger: Logger;
  /** Called when role, term or known leader changed: after the change is durable, and also before that if a slow sync delays it. */
  onRole(status: RaftStatus): void;
  /** Called after each cycle, in which peers may have acknowledged entries. */
  onTurn?(): void;
  /** Called after each tick, because leases can expire and transfers can start as time passes. */
  onTick?(): void;
  /**
   * Called when this leader starts to transfer its leadership. From now on proposals are rejected. The target waits until
   * `RaftDriver.appendLastEntry` is called.
   */
  onTransfer?(): void;
  /**
   * Called once, when the leader turns out to lack entries of this log, starting at `from`; see RaftNode.surplusFrom. The
   * member must be stopped, and started again without these entries.
   */
  onSurplus?(from: LogIndex): void;
  /** Called once, when the driver has stopped because of an error. Callers that wait for an entry are not notified. */
  onFatal(error: RaftError): void;
}

/** Counters since startup, and the state of the disk. */
export interface DriverMetrics {
  readonly turns: number;
  readonly readies: number;
  readonly syncs: number;
  /** Duration of the last sync and of the longest one. */
  readonly syncMsLast: number;
  readonly syncMsMax: number;
  readonly entriesAppended: number;
  readonly entriesApplied: number;
  readonly inboundDropped: number;
  /** True while the log waits for free disk space. */
  readonly diskFull: boolean;
  /** Number of times that the disk became full. */
  readonly diskFullCount: number;
  /** Leadership transfers started because of the disk. */
  readonly leadershipTransfers: number;
  /** Number of event-loop stalls longer than half an election timeout, and the longest one. */
  readonly stalls: number;
  readonly longestStallMs: number;
  readonly snapshotChunksSent: number;
  /** Snapshot chunks received with a wrong checksum. */
  readonly snapshotChunksRefused: number;
  readonly snapshotsInstalled: number;
  readonly repairAnswers: number;
}
