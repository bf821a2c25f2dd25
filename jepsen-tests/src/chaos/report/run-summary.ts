import { RUN_FILES } from '@ledgermq/checker';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** What the checker writes about a run: the part of summary.json that is used here. */
export interface RunSummary {
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  readonly cases: readonly { readonly name: string; readonly passed: boolean; readonly detail: string }[];
  readonly durationMs: number;
  readonly operations: number;
  readonly anomalies: Readonly<
    Record<string, { readonly count: number; readonly allowed: boolean; readonly reasons: readonly string[] }>
  >;
  /** Sends during which their group had a majority, or its fixed master. */
  readonly availability: { readonly sends: number; readonly failed: number; readonly slowestMs: number };
  readonly faults: readonly {
    readonly kind: string;
    readonly effective: boolean;
    readonly lengthMs: number;
    /** Longest time without an acknowledgement. */
    readonly pauseMs: number | null;
    /** Time from a restart until sends were acknowledged. */
    readonly restartPauseMs: number | null;
    /** Time from its end until all replicas had caught up. */
    readonly convergenceMs: number | null;
    readonly neverConverged: boolean;
  }[];
  readonly run: {
    readonly commit: string;
    readonly command: string;
    readonly startedAt: number;
    readonly clients: readonly string[];
    readonly machine: { readonly cpus: number; readonly model: string; readonly node: string };
  };
}

const LOST = ['lost-prefix', 'lost-middle', 'lost-suffix', 'lost-transaction', 'lost-timer'];
const REPEATED = ['duplicate', 'duplicate-across-groups', 'duplicate-unread-response'];

export function readSummary(directory: string): RunSummary {
  return JSON.parse(readFileSync(join(directory, RUN_FILES.summary), 'utf8')) as RunSummary;
}

/** Number of acknowledged messages that no replica has. */
export function lostIn({ anomalies }: Pick<RunSummary, 'anomalies'>): number {
  return sumOf(anomalies, LOST);
}

/** Number of messages that are stored more often than they were sent. */
export function repeatedIn({ anomalies }: Pick<RunSummary, 'anomalies'>): number {
  return sumOf(anomalies, REPEATED);
}

/** Why the checker allowed messages that were lost or stored twice. */
export function allowancesIn({ anomalies }: Pick<RunSummary, 'anomalies'>): string[] {
  return [...LOST, ...REPEATED].flatMap((type) => {
    const { count = 0, reasons = [] } = anomalies[type] ?? {};
    return reasons.length === 0 ? [] : [`${count} × \`${type}\`, allowed with ${reasons.join('; ')}`];
  });
}

/** The cases that did not pass. */
export function problemsIn({ cases }: Pick<RunSummary, 'cases'>): string[] {
  return cases.flatMap(({ name, passed, detail }) => (passed ? [] : [`${name}: ${detail}`]));
}

/** Longest time from the end of a fault until all replicas had caught up; null if one never did. */
export function convergenceIn({ faults }: Pick<RunSummary, 'faults'>): number | null {
  if (faults.some(({ neverConverged }) => neverConverged)) return null;
  return faults.reduce((longest, { convergenceMs }) => Math.max(longest, convergenceMs ?? 0), 0);
}

function sumOf(anomalies: RunSummary['anomalies'], types: readonly string[]): number {
  return types.reduce((sum, type) => sum + (anomalies[type]?.count ?? 0), 0);
}
