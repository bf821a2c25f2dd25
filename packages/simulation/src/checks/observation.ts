import type { ReplicaInspection } from '@ledgermq/broker';
import type { ConfigurationState, LogPosition, Role } from '@ledgermq/raft';

/** The part of a log interface needed by the checks. */
export interface LogView {
  firstIndex(): number;
  lastPosition(): LogPosition;
  positionAt(index: number): LogPosition | null;
}

/** The state of a member after a step. */
export interface Observation {
  readonly id: string;
  readonly life: number;
  readonly role: Role;
  readonly term: number;
  readonly commit: number;
  /** Last entry of the member, possibly not durable yet. */
  readonly lastIndex: number;
  /** Passed to the state machine, and applied by it. */
  readonly applied: number;
  readonly machineIndex: number;
  /** As of `applied`. */
  readonly configuration: ConfigurationState;
  /** It has entered a later term than `term`, and is saving that. */
  readonly hasUnsavedTerm?: boolean;
  readonly savedTerm: number;
  readonly savedVote: string | null;
  readonly log: LogView;
  /** Index of the durable mark and of the last synced entry, according to the log. */
  readonly marked: number;
  readonly durable: number;
}

export function observe(id: string, life: number, inspection: ReplicaInspection): Observation {
  const { log } = inspection;
  const { role, term, commitIndex, appliedIndex, lastIndex, configuration } = inspection.consensus;
  const hardState = inspection.hardState();
  return {
    id,
    life,
    role,
    term,
    commit: commitIndex,
    lastIndex,
    applied: appliedIndex,
    configuration,
    machineIndex: inspection.machineIndex(),
    hasUnsavedTerm: inspection.consensus.hasUnsavedTerm === true,
    savedTerm: hardState.term,
    savedVote: hardState.votedFor,
    log,
    marked: log.markedIndex,
    durable: log.durableIndex,
  };
}
