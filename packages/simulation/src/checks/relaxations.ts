import type { HistoryRecord } from '@ledgermq/checker';

/** The only ways in which a scenario can weaken the invariants. Without any, all of them hold. */
export interface Relaxations {
  /**
   * An operator may promote a member that lacks committed entries. Those entries then no longer count as committed, and neither
   * does what other members commit before they have an entry of the promoted one.
   */
  readonly commitsAcrossPromotions?: boolean;
  /** Selects the acknowledgements that a promotion may have undone. The history treats their outcome as unknown. */
  readonly acknowledgements?: (event: HistoryRecord) => boolean;
  /** The workload leaves delayed messages and undecided transactions behind. */
  readonly nothingPendingAtEnd?: boolean;
  /** Topics whose sends are not in the history. The scenario checks their contents itself. */
  readonly historyOfTopics?: readonly string[];
}
