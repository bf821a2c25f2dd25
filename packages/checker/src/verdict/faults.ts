import type { Period } from '../history/period.ts';
import { CheckerError } from '../errors.ts';
import type { History } from '../history/history.ts';
import { isCount, type HistoryRecord } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { RunConditions } from '../rules/conditions.ts';
import { requiresProgress } from '../rules/fault-table.ts';
import { acknowledgementsOf, longestPauseDuring, timeToAcknowledge } from './progress.ts';
import { countBefore } from '../history/count-before.ts';
import { knownEndOf } from '../history/operation.ts';

/** A fault that was injected, with times in nanoseconds of the history. */
export interface Fault {
  readonly number: number;
  readonly kind: string;
  /** Nodes, name servers, `clients`, or links such as `n1>n2`. */
  readonly targets: readonly string[];
  readonly startedAt: number;
  /** The end of the history if it was not ended. */
  readonly endedAt: number;
  /** Whether the harness saw that it took effect. */
  readonly effective: boolean;
  /** What was seen. */
  readonly effect: string;
  /** Whether a majority of each group could work meanwhile; null if that follows from the kind. */
  readonly quorum: boolean | null;
  /** Client operations that were pending at some time during the fault. */
  readonly operationsHit: number;
  /** See `longestPauseDuring`. */
  readonly pause: number | null;
  /** Time from the restart of its targets until all groups acknowledged sends; null if none was restarted. */
  readonly restartPause: number | null;
  /** Time from its end until all replicas had caught up; Infinity if the harness gave up, null if it did not check. */
  readonly convergence: number | null;
}

export interface SkippedFault {
  readonly kind: string;
  readonly at: number;
  readonly reason: string;
}

export interface FaultHistory {
  readonly faults: readonly Fault[];
  readonly skipped: readonly SkippedFault[];
}

type Ended = Omit<Fault, 'operationsHit' | 'pause' | 'restartPause' | 'convergence'>;
type Open = Omit<Ended, 'endedAt' | 'effective' | 'effect'>;

/**
 * Reads the marks of the process `nemesis`: `fault-start` `{fault, kind, targets, detail?}`, `fault-end`
 * `{fault, effective, effect}`, `fault-skipped` `{kind, reason}`, `converged` and `not-converged` `{fault}`. The start or skip
 * of a fault that is tried again has `retry: true`.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function faultsOf({ marks, operations, endedAt }: History): FaultHistory {
  const open = new Map<number, Open>();
  const ended: Ended[] = [];
  const skipped: SkippedFault[] = [];
  for (const mark of marks) {
    if (mark.process !== 'nemesis') continue;
    const value = (mark.value ?? {}) as Record<string, unknown>;
    if (mark.f === 'fault-start') {
      const fault = startOf(mark, value);
      open.set(fault.number, fault);
    } else if (mark.f === 'fault-end') {
      const started = open.get(Number(value['fault']));
      if (started === undefined) throw invalid(mark, 'ends a fault that has not started');
      open.delete(started.number);
      const effect = typeof value['effect'] === 'string' ? value['effect'] : '';
      ended.push({ ...started, endedAt: mark.time, effective: value['effective'] === true, effect });
    } else if (mark.f === 'fault-skipped') {
      const { kind, reason } = value;
      if (typeof kind !== 'string') throw invalid(mark, 'has no kind');
      skipped.push({ kind, at: mark.time, reason: typeof reason === 'string' ? reason : '' });
    }
  }
  for (const fault of open.values())
    ended.push({ ...fault, endedAt, effective: false, effect: 'was not ended' });
  ended.sort((a, b) => a.startedAt - b.startedAt);
  const pendingDuring = pendingCounter(operations);
  const acknowledgements = acknowledgementsOf(operations);
  const faults = ended.map((fault) => ({
    ...fault,
    operationsHit: pendingDuring(fault.startedAt, fault.endedAt),
    pause: longestPauseDuring(acknowledgements, fault),
    restartPause: pauseAfterRestart(marks, acknowledgements, fault),
    convergence: convergenceAfter(marks, fault),
  }));
  return { faults, skipped };
}

/** The faults during which groups of this cluster need not acknowledge sends. */
export function disruptiveFaults(faults: readonly Fault[], cluster: Pick<RunConditions, 'roles'>): Fault[] {
  return faults.filter(({ kind, quorum }) => !(quorum ?? requiresProgress(kind, cluster)));
}

/** How long `fault` lasted while none of `others` did, in nanoseconds. `others` are in the order of their starts. */
export function timeOutside(fault: Fault, others: readonly Fault[]): number {
  let total = 0;
  let from = fault.startedAt;
  for (const { startedAt, endedAt } of others) {
    if (startedAt >= fault.endedAt) break;
    total += Math.max(0, startedAt - from);
    from = Math.max(from, endedAt);
  }
  return total + Math.max(0, fault.endedAt - from);
}

/** From the start of each fault until the replicas have caught up, in milliseconds. */
export function outagesOf({ faults }: FaultHistory): Period[] {
  return faults.map(({ startedAt, endedAt, convergence }) => ({
    from: startedAt / NS_PER_MS,
    to: (endedAt + (convergence ?? 0)) / NS_PER_MS,
  }));
}

function convergenceAfter(marks: History['marks'], { number, endedAt }: Ended): number | null {
  const mark = marks.find(
    ({ f, value }) =>
      (f === 'converged' || f === 'not-converged') &&
      (value as { readonly fault?: unknown } | null)?.fault === number,
  );
  if (mark === undefined) return null;
  return mark.f === 'converged' ? mark.time - endedAt : Infinity;
}

/** All targets are started at the same time, or one after the other; the last one counts. */
function pauseAfterRestart(
  marks: History['marks'],
  acknowledgements: ReadonlyMap<string, readonly number[]>,
  { targets, startedAt, endedAt }: Ended,
): number | null {
  const isRestart = ({ f, node = '', time }: HistoryRecord): boolean =>
    f === 'starting' && targets.includes(node) && time >= startedAt && time <= endedAt;
  const restartedAt = marks.findLast(isRestart)?.time;
  return restartedAt === undefined ? null : timeToAcknowledge(acknowledgements, restartedAt);
}

function startOf(mark: HistoryRecord, value: Readonly<Record<string, unknown>>): Open {
  const { fault, kind, targets, detail } = value;
  if (!isCount(fault) || typeof kind !== 'string' || !Array.isArray(targets))
    throw invalid(mark, 'must have the value {fault, kind, targets}');
  const { quorum } = (detail ?? {}) as Record<string, unknown>;
  return {
    number: fault,
    kind,
    targets: targets.map(String),
    startedAt: mark.time,
    quorum: typeof quorum === 'boolean' ? quorum : null,
  };
}

/** Counts the operations that were pending at some time in a period. */
function pendingCounter(operations: History['operations']): (from: number, to: number) => number {
  const invoked = Float64Array.from(operations, ({ invokedAt }) => invokedAt).sort();
  const returned = Float64Array.from(operations, knownEndOf).sort();
  return (from, to) => countBefore(invoked, (at) => at <= to) - countBefore(returned, (at) => at <= from);
}

function invalid({ index, f }: HistoryRecord, what: string): CheckerError {
  return new CheckerError('OPERATION_INVALID', `record ${index}: ${f} ${what}`, { at: index });
}
