import type { FaultStep } from '../faults/fault.ts';
import type { TimelineEvent } from '../record/timeline-event.ts';
import type { Violation } from '../record/violation.ts';
import type { RunParameters } from '../seed/parameters.ts';
import type { SimWorld } from '../world/sim-world.ts';

export interface RunOptions {
  /** Virtual duration of workload and faults in ms, before the liveness phase (default 120,000). */
  readonly virtualMs?: number;
  /** Overrides the parameters drawn from the seed. */
  readonly parameters?: Partial<RunParameters>;
  /** Replaces the faults drawn from the seed; an empty list for a run without faults. */
  readonly schedule?: readonly FaultStep[];
  /** Ends the run at the first violation. */
  readonly untilViolation?: boolean;
  readonly onEvent?: (event: TimelineEvent) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly parameters: RunParameters;
  /** The faults of this run. Together with the seed they reproduce it. */
  readonly schedule: readonly FaultStep[];
  /** Hash over all events of the run in order; equal for equal runs. */
  readonly traceHash: string;
  /** Virtual duration, including the liveness phase. */
  readonly virtualMs: number;
  readonly events: number;
  /** Real duration of the run. */
  readonly realMs: number;
  readonly violations: readonly Violation[];
  readonly coverage: Readonly<Record<string, number>>;
  /** Messages that were acknowledged. */
  readonly acked: number;
  /** Faults that were applied. */
  readonly faults: number;
}

/** The part of a result that the world knows, in every kind of run. */
export function summaryOf(
  world: SimWorld,
): Pick<RunResult, 'seed' | 'parameters' | 'traceHash' | 'virtualMs' | 'events' | 'coverage'> {
  return {
    seed: world.seed,
    parameters: world.parameters,
    traceHash: world.scheduler.trace.digest(),
    virtualMs: world.now,
    events: world.scheduler.executed,
    coverage: Object.fromEntries([...world.coverage].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}
