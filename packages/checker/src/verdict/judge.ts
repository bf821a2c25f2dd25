import type { Finding } from '../checks/findings.ts';
import type { History } from '../history/history.ts';
import { WORKLOADS, workloadOf, type Workload, workloadsCaughtUp } from '../history/workload.ts';
import { ANOMALY_TYPES, type AnomalyType } from '../log/anomaly.ts';
import { STRICT, type RunConditions } from '../rules/conditions.ts';
import { FAULT_TABLE } from '../rules/fault-table.ts';
import { coverageGaps, hasHit } from './coverage.ts';
import { electionFaults, masterLostFiles } from './elections.ts';
import { disruptiveFaults, type Fault, type FaultHistory, timeOutside } from './faults.ts';
import { acknowledgementsOf, unexplainedPauses, writesOf, writeStreamsOf } from './progress.ts';
import type { RunDescription } from './run-description.ts';
import { NS_PER_MS, NS_PER_S } from '../history/time-units.ts';
import { knownEndOf } from '../history/operation.ts';

/** `unknown`: no anomaly was found, but the run did not meet its requirements. It counts as a failure. */
export type Verdict = 'valid' | 'invalid' | 'unknown';

export interface Case {
  readonly name: string;
  readonly verdict: Verdict;
  readonly passed: boolean;
  /** One line. */
  readonly detail: string;
}

export interface Judgement {
  readonly verdict: Verdict;
  readonly cases: readonly Case[];
  /** Anomalies that the conditions of the run allow. */
  readonly allowed: readonly AnomalyType[];
  readonly faults: FaultHistory;
}

const LEDGERMQ_CLIENT = 'ledgermq';
/** A fault of at least this duration must be detected before it ends. */
const STOP_MS_MIN = 3_000;
/** Fraction of a fault without acknowledgements above which sends count as stopped. */
const STOP_SHARE = 0.9;
/** In a run with sends, other writes may pause this many times longer: they have few clients, which may all be waiting for a timeout. */
const OTHER_WRITES_PATIENCE = 2;
/** Fraction of the expected rate per group that each group, and each other kind of write, must reach on its own. */
const STREAM_RATE_SHARE = 0.2;
/** Time after the end of a fault in which all replicas must catch up. */
const CONVERGENCE_MS_MAX = 10_000;

/** The conditions of a run; without a description, every guarantee must hold. */
export function conditionsOf(
  run: RunDescription | null,
  { marks }: History,
  { faults }: FaultHistory,
): RunConditions {
  if (run === null) return STRICT;
  return {
    roles: run.cluster.roles,
    singleNode: run.cluster.nodes === 1,
    flushDiskType: run.cluster.flushDiskType,
    faults: new Set(faults.map(({ kind }) => kind)),
    masterDamaged: masterLostFiles(marks, faults),
    otherClients: hasOtherClients(run),
  };
}

function hasOtherClients({ clients }: RunDescription): boolean {
  return clients.some((client) => client !== LEDGERMQ_CLIENT);
}

export interface JudgeSources {
  readonly history: History;
  readonly findings: readonly Finding[];
  readonly run: RunDescription | null;
  readonly faults: FaultHistory;
  readonly allowed: readonly AnomalyType[];
  /** Log lines that no process may write. */
  readonly fatalLines: readonly { readonly at: number; readonly node: string; readonly text: string }[];
}

/** Determines the verdict on a run from the results of its checks. */
export function judge({ history, findings, run, faults, allowed, fatalLines }: JudgeSources): Judgement {
  const tolerated = new Set(allowed);
  const cases = [...workloadCases(history, findings, run, tolerated)];
  if (hasQueues(findings, run)) cases.push(replicaCase(findings, run, tolerated));
  if (run !== null) {
    cases.push(
      progressCase(history, faults, run),
      ...convergenceCases(faults),
      throughputCase(history, run, phaseStart(history.marks, 'overtime') ?? workEnd(history)),
      coverageCase(history, faults, run),
      electionCase(history, faults),
      processCase(history, faults, fatalLines),
    );
  }
  const worst = (verdict: Verdict): boolean => cases.some((one) => one.verdict === verdict);
  const verdict = worst('invalid') ? 'invalid' : worst('unknown') ? 'unknown' : 'valid';
  return { verdict, cases, allowed, faults };
}

function caseOf(name: string, verdict: Verdict, detail: string): Case {
  return { name, verdict, passed: verdict === 'valid', detail };
}

/** Means that something could not be checked; it is not a finding about the system. */
const UNDECIDED: AnomalyType = 'final-log-missing';

/** Workloads that end with a mark `caught-up`. */
const CONSUMING: readonly Workload[] = ['push', 'ordered', 'transactions', 'delay', 'leases', 'jobs'];

function workloadCases(
  { operations, marks }: History,
  findings: readonly Finding[],
  run: RunDescription | null,
  allowed: ReadonlySet<AnomalyType>,
): Case[] {
  const counts = new Map<Workload, number>();
  for (const operation of operations) {
    const workload = workloadOf(operation);
    if (workload !== null) counts.set(workload, (counts.get(workload) ?? 0) + 1);
  }
  const caughtUp = workloadsCaughtUp(marks);
  const planned = new Set(run?.workloads);
  const cases: Case[] = [];
  for (const workload of WORKLOADS) {
    const own = findings.filter((finding) => finding.workload === workload);
    if (own.length === 0 && !planned.has(workload)) continue;
    const bad = totalOf(own, (type) => type !== UNDECIDED && !allowed.has(type));
    const undecided = own.map((finding) => finding.undecided).filter((text) => text !== null);
    if (own.some((finding) => finding.counts.has(UNDECIDED)))
      undecided.push('no replica was read in the end');
    if (own.length === 0 || (planned.has(workload) && !counts.has(workload)))
      undecided.push('there were no operations');
    if (workload === 'delay' && run === null)
      undecided.push('delivery times cannot be checked without run.json');
    if (run !== null && CONSUMING.includes(workload) && own.length > 0 && !caughtUp.has(workload))
      undecided.push('the consumers had not received everything when the run ended');
    const tolerated = totalOf(own, (type) => allowed.has(type));
    const summary = `${counts.get(workload) ?? 0} operations${tolerated === '' ? '' : `; allowed: ${tolerated}`}`;
    if (bad !== '') cases.push(caseOf(workload, 'invalid', bad));
    else if (undecided.length > 0) cases.push(caseOf(workload, 'unknown', undecided.join('; ')));
    else cases.push(caseOf(workload, 'valid', summary));
  }
  if (cases.length === 0) cases.push(caseOf('history', 'unknown', 'there is nothing to check'));
  return cases;
}

/** For example `lost-suffix 3, unseen 1`. */
function totalOf(findings: readonly Finding[], counted: (type: AnomalyType) => boolean): string {
  const totals = new Map<AnomalyType, number>();
  for (const { counts } of findings) {
    for (const [type, count] of counts) if (counted(type)) totals.set(type, (totals.get(type) ?? 0) + count);
  }
  return ANOMALY_TYPES.filter((type) => totals.has(type))
    .map((type) => `${type} ${totals.get(type) ?? 0}`)
    .join(', ');
}

/**
 * Differences between replicas. `inconsistent-offsets` can also be between a replica and what clients saw before messages were lost; if
 * it is between replicas, each of them lacks a message of the other one, which is `lost-on-node`.
 */
const DIFFERENCES: ReadonlySet<AnomalyType> = new Set([
  'lost-on-node',
  'inconsistent-offsets',
  'repeated-offset',
  'gap',
]);

/** The workloads `registers` and `jobs` have no final logs that replicas could be compared by. */
function hasQueues(findings: readonly Finding[], run: RunDescription | null): boolean {
  const workloads = [...(run?.workloads ?? []), ...findings.map(({ workload }) => workload)];
  return (
    workloads.length === 0 || workloads.some((workload) => workload !== 'registers' && workload !== 'jobs')
  );
}

function replicaCase(
  findings: readonly Finding[],
  run: RunDescription | null,
  allowed: ReadonlySet<AnomalyType>,
): Case {
  const queues = findings.filter(({ replicas }) => replicas !== null);
  const fewest = queues.reduce((least, { replicas }) => Math.min(least, replicas ?? 0), Infinity);
  const different = totalOf(queues, (type) => DIFFERENCES.has(type) && !allowed.has(type));
  if (different !== '') return caseOf('replicas', 'invalid', different);
  const needed = run?.cluster.nodes ?? 1;
  if (queues.length === 0 || fewest < needed) {
    const read = queues.length === 0 ? 0 : fewest;
    return caseOf('replicas', 'unknown', `only ${read} of ${needed} replicas were read in the end`);
  }
  return caseOf('replicas', 'valid', `${fewest} replicas agree on ${queues.length} queues`);
}

/** The time until which clients write: the last write, or the start of the phase `drain`. */
function workEnd({ operations, marks, endedAt }: History): number {
  const lastWrite = writesOf(operations).reduce((last, write) => Math.max(last, knownEndOf(write)), 0);
  return Math.min(phaseStart(marks, 'drain') ?? endedAt, lastWrite);
}

function phaseStart(marks: History['marks'], name: string): number | undefined {
  return marks.find(
    ({ f, value }) => f === 'phase' && (value as { readonly name?: unknown } | null)?.name === name,
  )?.time;
}

function progressCase(history: History, { faults }: FaultHistory, run: RunDescription): Case {
  const { recoveryMs } = run.expected;
  const streams = writeStreamsOf(history.operations);
  if (streams.every(({ times }) => times.length === 0))
    return caseOf('progress', 'unknown', 'no write was acknowledged');
  const disruptive = disruptiveFaults(faults, run.cluster);
  const until = workEnd(history);
  const otherMs = recoveryMs * (streams.some(({ isGroup }) => isGroup) ? OTHER_WRITES_PATIENCE : 1);
  const [first, ...more] = streams
    .flatMap((stream) => unexplainedPauses(stream, until, disruptive, stream.isGroup ? recoveryMs : otherMs))
    .sort((a, b) => a.from - b.from);
  // Other clients keep sending to a silent master until they refresh their routes, which can take longer than a fault lasts.
  const stopping = hasOtherClients(run) ? [] : stoppingFaults(faults, disruptive);
  if (first === undefined && stopping.length > 0)
    return caseOf('progress', 'invalid', `sends stopped during ${stopping.join(', ')}`);
  if (first === undefined) {
    const limit = seconds(recoveryMs * NS_PER_MS);
    return caseOf('progress', 'valid', `no group with a majority was without acknowledgements for ${limit}`);
  }
  const { stream, from, to } = first;
  const silence = stream.isGroup
    ? `${stream.name} acknowledged nothing`
    : `the cluster acknowledged no ${stream.name}`;
  const cause = faults.filter(({ startedAt, endedAt }) => startedAt < to && endedAt > from);
  const during =
    cause.length === 0 ? 'without any fault' : `during ${cause.map(({ kind }) => kind).join(', ')}`;
  const others = more.length === 0 ? '' : `, and ${more.length} more`;
  return caseOf(
    'progress',
    'invalid',
    `${silence} for ${seconds(to - from)} at ${seconds(from)}, ${during}${others}`,
  );
}

/**
 * Kinds of faults during which a group acknowledged nothing, although it had a majority, for example `disk-full (2 of 5)`. A
 * busy machine can delay one election until a fault is over, so a single one does not count.
 */
function stoppingFaults(faults: readonly Fault[], disruptive: readonly Fault[]): string[] {
  const long = faults.filter((fault) => timeOutside(fault, disruptive) >= STOP_MS_MIN * NS_PER_MS);
  const stopped = long.filter(
    ({ startedAt, endedAt, pause }) => pause !== null && pause >= STOP_SHARE * (endedAt - startedAt),
  );
  return [...new Set(stopped.map(({ kind }) => kind))].flatMap((kind) => {
    const count = (some: readonly Fault[]): number => some.filter((fault) => fault.kind === kind).length;
    return count(stopped) < 2 ? [] : [`${kind} (${count(stopped)} of ${count(long)})`];
  });
}

/** Returns no case if the history does not record when replicas caught up. */
function convergenceCases({ faults }: FaultHistory): Case[] {
  const measured = faults.flatMap(({ kind, convergence }) =>
    convergence === null ? [] : [{ kind, convergence }],
  );
  if (measured.length === 0) return [];
  const { kind, convergence } = measured.reduce((one, other) =>
    other.convergence > one.convergence ? other : one,
  );
  const detail =
    convergence === Infinity
      ? `a replica did not catch up after ${kind}`
      : `all replicas caught up within ${seconds(convergence)}, slowest after ${kind}`;
  return [caseOf('convergence', convergence <= CONVERGENCE_MS_MAX * NS_PER_MS ? 'valid' : 'invalid', detail)];
}

/** The time until `plannedEnd` determines how many writes a run needs. A slow machine may make up for them in the phase `overtime`. */
export function throughputCase(history: History, run: RunDescription, plannedEnd: number): Case {
  let acknowledged = 0;
  for (const times of acknowledgementsOf(history.operations).values()) acknowledged += times.length;
  const streams = writeStreamsOf(history.operations);
  // The time in which the cluster and the clients start does not count.
  const from = Math.min(...streams.map(({ startedAt }) => startedAt));
  const duration = Math.max(1, (plannedEnd - from) / NS_PER_S);
  const rate = acknowledged / duration;
  const expected = run.expected.acknowledgedPerSecond;
  const late = phaseStart(history.marks, 'overtime') === undefined ? '' : ' including those of the overtime';
  const detail = `${rate.toFixed(1)} acknowledged writes per second${late}, at least ${expected} expected`;
  if (rate < expected) return caseOf('throughput', 'unknown', detail);
  const least = (STREAM_RATE_SHARE * expected) / run.cluster.groups;
  const slow = streams
    .filter(({ times }) => times.length / duration < least)
    .map(
      ({ name, times }) =>
        `${name}: ${times.length} writes acknowledged, at least ${Math.ceil(least * duration)} expected`,
    );
  const groups = streams.filter(({ isGroup }) => isGroup).length;
  if (groups > 0 && groups < run.cluster.groups)
    slow.push(`clients sent to ${groups} of ${run.cluster.groups} groups`);
  return slow.length === 0
    ? caseOf('throughput', 'valid', detail)
    : caseOf('throughput', 'unknown', slow.join('; '));
}

function coverageCase(history: History, faults: FaultHistory, run: RunDescription): Case {
  const gaps = coverageGaps(history, faults, run);
  if (gaps.length > 0) return caseOf('coverage', 'unknown', gaps.join('; '));
  const planned = faults.faults.length + faults.skipped.length;
  const hit = faults.faults.filter(hasHit).length;
  return caseOf(
    'coverage',
    'valid',
    `${hit} of ${planned} faults of ${run.faults.length} kinds took effect and hit operations`,
  );
}

function electionCase({ marks }: History, { faults }: FaultHistory): Case {
  const [first, ...more] = electionFaults(marks, faults);
  if (first !== undefined)
    return caseOf('elections', 'invalid', more.length === 0 ? first : `${first}, and ${more.length} more`);
  const terms = new Set<string>();
  for (const { f, value } of marks) {
    const { group, role, term } = (value ?? {}) as Record<string, unknown>;
    if (f === 'role' && role === 'leader') terms.add(`${String(group)} ${String(term)}`);
  }
  return caseOf('elections', 'valid', `one master in each of ${terms.size} terms`);
}

function processCase(
  { marks }: History,
  { faults }: FaultHistory,
  fatalLines: JudgeSources['fatalLines'],
): Case {
  /** Whether a fault of this node explains that its process ends. */
  const isExplained = (node: string, time: number): boolean =>
    faults.some(
      ({ kind, targets, startedAt, endedAt }) =>
        FAULT_TABLE.get(kind)?.nodesMayExit === true &&
        targets.includes(node) &&
        startedAt <= time &&
        endedAt >= time,
    );
  const problems: string[] = [];
  for (const { f, node, process, time } of marks) {
    const name = node ?? String(process);
    if (f === 'exited' && !isExplained(name, time))
      problems.push(`${name} ended by itself at ${seconds(time)}`);
  }
  for (const { at, node, text } of fatalLines) {
    if (!isExplained(node, at * NS_PER_S)) problems.push(`${node} logged at ${at.toFixed(1)} s: ${text}`);
  }
  const [first, ...more] = problems;
  if (first === undefined) return caseOf('processes', 'valid', 'no process ended by itself');
  return caseOf('processes', 'invalid', more.length === 0 ? first : `${first}, and ${more.length} more`);
}

function seconds(nanoseconds: number): string {
  return `${(nanoseconds / NS_PER_S).toFixed(1)} s`;
}
