import { CommandError } from '@ledgermq/admin';
import {
  ANOMALY_TYPES,
  CheckerError,
  describeFinding,
  jepsenHistory,
  judgeFile,
  readHistory,
  RUN_FILES,
  type AnomalyType,
  type JudgedHistory,
} from '@ledgermq/checker';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { print, printLines, warn } from '../screen/output.ts';
import { removeResult, writeResult } from '../screen/result-file.ts';
import { printJson } from '../screen/results.ts';

export interface CheckOptions {
  /** Output files; for a run directory, both are written there by default. */
  readonly report?: string;
  readonly summary?: string;
  /** Prints the summary in place of the findings. */
  readonly json: boolean;
  /** File for the history in the format of Jepsen's kafka workload. */
  readonly jepsen?: string;
  readonly allow: string;
  readonly retention: boolean;
  /** Time limit for each search, in seconds. */
  readonly timeout: number;
}

const EXIT = { valid: 0, failed: 1, unreadable: 2 } as const;

/**
 * `ledgermq check`: judges the history of a run again. Returns the exit code: 0 if it is valid, 1 if it is invalid or
 * unknown, 2 if it cannot be read.
 */
export async function check(path: string, options: CheckOptions): Promise<number> {
  try {
    const allowed = options.allow.split(',').filter((type) => type !== '');
    const wrong = allowed.find((type) => !isAnomaly(type));
    if (wrong !== undefined) {
      warn(`ledgermq: unknown anomaly "${wrong}"; docs/internals/checker.md lists them`);
      return EXIT.unreadable;
    }
    // An earlier result must not outlast a check that fails.
    for (const result of [options.report, options.summary, options.jepsen]) {
      if (result !== undefined) await removeResult(result);
    }
    const isRun = (await stat(path)).isDirectory();
    const file = isRun ? join(path, RUN_FILES.history) : path;
    const report = options.report ?? (isRun ? join(path, RUN_FILES.report) : null);
    const summary = options.summary ?? (isRun ? join(path, RUN_FILES.summary) : null);
    for (const result of [report, summary]) if (result !== null) await removeResult(result);
    const judged = await judgeFile(file, {
      allowed: allowed.filter(isAnomaly),
      retention: options.retention,
      searchTimeoutMs: options.timeout * 1000,
    });
    if (report !== null) await writeResult(report, judged.page);
    if (summary !== null) await writeResult(summary, `${JSON.stringify(judged.summary, null, 2)}\n`);
    if (options.jepsen !== undefined)
      await writeResult(options.jepsen, jepsenHistory(await readHistory(file)));
    if (options.json) printJson(judged.summary);
    else printVerdict(judged, report);
    return judged.judgement.verdict === 'valid' ? EXIT.valid : EXIT.failed;
  } catch (error) {
    if (!(error instanceof CommandError || (error instanceof Error && 'code' in error))) throw error;
    const code = error instanceof CheckerError ? `${error.code}\n` : '';
    warn(`ledgermq: ${code}${error.message}`);
    return EXIT.unreadable;
  }
}

function isAnomaly(type: string): type is AnomalyType {
  return (ANOMALY_TYPES as readonly string[]).includes(type);
}

function printVerdict({ judgement, findings }: JudgedHistory, report: string | null): void {
  const { verdict, cases, allowed } = judgement;
  for (const finding of findings) {
    const anomalies = finding.anomalies.filter(({ type }) => !allowed.includes(type));
    printLines(describeFinding({ ...finding, anomalies }));
  }
  for (const { name, verdict: result, detail } of cases) print(`${result.padEnd(8)}${name}: ${detail}`);
  if (report !== null) print(`report: ${report}`);
  print(verdict.toUpperCase());
}
