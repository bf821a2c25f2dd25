import type { Labels, Samples } from '@ledgermq/metrics';
import type { MasterFigures } from './master-figures.ts';
import type { MessageCounters } from './message-counters.ts';

export const ROLES = ['leader', 'follower', 'candidate', 'learner'] as const;

/** Another member, as the leader sees it. */
export interface FollowerFigures {
  readonly id: string;
  readonly lagEntries: number;
  readonly lagBytes: number;
  readonly inSync: boolean;
}

/** The disk of a replica. */
export interface DiskFigures {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The setting of this name; 0 or missing if ratios apply. */
  readonly cleanBelowBytes?: number;
}

/** The current state of a replica in its broker group. */
export interface MeasuredGroup {
  readonly brokerName: string;
  readonly role: (typeof ROLES)[number];
  readonly term: number;
  readonly isMaster: boolean;
  readonly voters: number;
  /** Empty unless it is master. */
  readonly followers: readonly FollowerFigures[];
  readonly isStalled: boolean;
  readonly connections: number;
  /** Deduplication keys that this replica has dropped before their time, since its start. */
  readonly keysForgottenEarly: number;
  readonly counters: MessageCounters;
  /** See `MasterSurvey.figures`. */
  survey(): Generator<void, MasterFigures | null>;
}

/** Samples with the label of their broker group. `valuesOf` returns the further labels and the values of one source. */
export function byGroup<Source extends { readonly brokerName: string }, Value>(
  sources: (() => readonly Source[]) | undefined,
  valuesOf: (source: Source) => Iterable<readonly [Labels, Value]>,
): Samples<Value> {
  return function* () {
    for (const source of sources?.() ?? []) {
      for (const [labels, value] of valuesOf(source))
        yield [{ broker_name: source.brokerName, ...labels }, value];
    }
  };
}
