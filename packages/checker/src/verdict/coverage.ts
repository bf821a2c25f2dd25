import type { History } from '../history/history.ts';
import type { Fault, FaultHistory } from './faults.ts';
import type { RunDescription } from './run-description.ts';

/** One fault per this many of a kind (rounded up) may miss: on a busy machine a role can change just before a fault is injected. */
const FAULTS_PER_MISS = 10;

/** Whether a fault took effect and hit operations. */
export function hasHit({ effective, operationsHit }: Fault): boolean {
  return effective && operationsHit > 0;
}

/** The cases that a run should have exercised but did not. */
export function coverageGaps(
  { operations, marks }: History,
  faults: FaultHistory,
  run: RunDescription,
): string[] {
  const functions = run.expected.functions.filter(
    (name) =>
      !operations.some(({ f, outcome }) => f === name && outcome === 'ok') &&
      !marks.some(({ f }) => f === name),
  );
  const retries = marks.flatMap(({ process, value }) => {
    const { kind, retry } = (value ?? {}) as Readonly<Record<string, unknown>>;
    return process === 'nemesis' && retry === true ? [kind] : [];
  });
  const retriesOf = (kind: string): number => retries.filter((one) => one === kind).length;
  const unread = marks.filter(({ f }) => f === 'final-offset-failed').length;
  return [
    ...functions.map((name) => `no successful ${name}`),
    ...(unread === 0 ? [] : [`${unread} final offsets could not be read`]),
    ...run.faults.flatMap((kind) => gapOf(kind, faults, run.expected.faultsPerKind, retriesOf(kind)) ?? []),
  ];
}

/** @param retries the number of attempts that only repeat a fault without an effect */
function gapOf(
  kind: string,
  { faults, skipped }: FaultHistory,
  fewest: number,
  retries: number,
): string | null {
  const own = faults.filter((fault) => fault.kind === kind);
  const effective = own.filter((fault) => fault.effective).length;
  const hit = own.filter(hasHit).length;
  const left = skipped.filter((fault) => fault.kind === kind).length;
  // One fault of a combination can undo the other, and the runs of release 0.2.0 do not try it again.
  const undone = own.filter(
    (fault) => !fault.effective && faults.some((other) => overlap(fault, other)),
  ).length;
  const planned = own.length + left - (retries > 0 ? retries : undone);
  const needed = Math.max(fewest, planned - Math.ceil(planned / FAULTS_PER_MISS));
  if (hit >= needed) return null;
  const why = [
    own.length > effective ? `${own.length - effective} without effect` : '',
    effective > hit ? `${effective - hit} without operations` : '',
    left > 0 ? `${left} skipped` : '',
  ].filter((text) => text !== '');
  return `${kind} ${hit} of ${needed}${why.length === 0 ? '' : ` (${why.join(', ')})`}`;
}

function overlap(one: Fault, other: Fault): boolean {
  return one !== other && one.startedAt < other.endedAt && other.startedAt < one.endedAt;
}
