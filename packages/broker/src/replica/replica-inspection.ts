import type { HardState, RaftStatus, RaftView, SnapshotMeta } from '@ledgermq/raft';
import type { DerivedState, SegmentLog } from '@ledgermq/store';
import type { BrokerMachine } from '../machine/machine.ts';

/** Read-only access to the parts of a replica, for verification. */
export interface ReplicaInspection {
  readonly log: SegmentLog;
  /** The current derived state. Installing a snapshot replaces the object. */
  readonly derived: DerivedState;
  readonly machine: BrokerMachine;
  /** The last saved hard state. */
  readonly hardState: () => HardState;
  readonly status: () => RaftStatus;
  /** Like `status`, but cheaper for frequent calls. */
  readonly consensus: RaftView & { readonly hasUnsavedTerm?: boolean };
  /** Index of the last applied entry. */
  readonly machineIndex: () => number;
  /** Whether this replica, as master, determined the time from wall clocks; see `GroupClock`. */
  readonly timeByWallClocks: () => boolean;
  /** Number of driver cycles since the start. The Raft state changes only within a cycle. */
  readonly turns: () => number;
  /** Complete snapshots, oldest first. */
  readonly snapshots: () => readonly SnapshotMeta[];
}
