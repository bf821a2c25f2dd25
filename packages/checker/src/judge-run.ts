import { createReadStream, readFileSync } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { decodeText } from '@ledgermq/platform';
import { checkHistory } from './checks/check-history.ts';
import { findingsOf, type Finding } from './checks/findings.ts';
import { CheckerError } from './errors.ts';
import { readHistory } from './history/history-file.ts';
import type { History } from './history/history.ts';
import type { AnomalyType } from './log/anomaly.ts';
import { LogParser, LogSelection, type Moments } from './report/log-lines.ts';
import { renderPage, type PageAssets } from './report/page.ts';
import { createReport, forbiddenAnomalies, momentsOf } from './report/report.ts';
import { allowedAnomalies } from './rules/anomaly-table.ts';
import { faultsOf, outagesOf } from './verdict/faults.ts';
import { conditionsOf, judge, type Case, type Judgement, type Verdict } from './verdict/judge.ts';
import { parseRunDescription, type RunDescription } from './verdict/run-description.ts';

export interface JudgeOptions {
  /** Anomalies to allow in addition to those of docs/internals/checker.md. */
  readonly allowed?: readonly AnomalyType[];
  /** Old messages may have been deleted. */
  readonly retention?: boolean;
  /** Time limit for each search for a valid order. */
  readonly searchTimeoutMs?: number;
}

export interface JudgedHistory {
  readonly judgement: Judgement;
  readonly findings: readonly Finding[];
  readonly history: History;
  /** summary.json. */
  readonly summary: unknown;
  /** The HTML page. */
  readonly page: string;
}

export interface RunVerdict {
  readonly verdict: Verdict;
  readonly cases: readonly Case[];
}

/** The files of a run. */
export const RUN_FILES = {
  run: 'run.json',
  history: 'history.ndjson',
  logs: 'logs',
  summary: 'summary.json',
  report: 'report.html',
} as const;

const SEARCH_TIMEOUT_MS = 60_000;

/**
 * Judges a run from its directory, and writes summary.json and report.html there. A history that cannot be read makes the
 * verdict unknown, and leaves neither file.
 */
export async function judgeRun(directory: string, options: JudgeOptions = {}): Promise<RunVerdict> {
  for (const file of [RUN_FILES.summary, RUN_FILES.report]) await rm(join(directory, file), { force: true });
  try {
    const judged = await judgeFile(join(directory, RUN_FILES.history), options);
    await writeFile(join(directory, RUN_FILES.summary), `${JSON.stringify(judged.summary, null, 2)}\n`);
    await writeFile(join(directory, RUN_FILES.report), judged.page);
    const { verdict, cases } = judged.judgement;
    return { verdict, cases };
  } catch (error) {
    if (!(error instanceof CheckerError)) throw error;
    const detail = `${error.code}: ${error.message}`;
    return { verdict: 'unknown', cases: [{ name: 'history', verdict: 'unknown', passed: false, detail }] };
  }
}

/**
 * Judges a history. If run.json and logs are in the same directory, they are used too.
 *
 * @throws CheckerError HISTORY_*, OPERATION_INVALID, RUN_DESCRIPTION_INVALID, LIMIT_EXCEEDED
 */
export async function judgeFile(path: string, options: JudgeOptions = {}): Promise<JudgedHistory> {
  const directory = resolve(path, '..');
  const run = await readRun(join(directory, RUN_FILES.run));
  const history = await readHistory(path);
  const faults = faultsOf(history);
  const allowed = [...allowedAnomalies(conditionsOf(run, history, faults)), ...(options.allowed ?? [])];
  const findings = findingsOf(
    checkHistory(history, {
      allowed,
      outages: outagesOf(faults),
      log: { retention: options.retention ?? false, sessions: false },
      search: {
        timeoutMs: options.searchTimeoutMs ?? SEARCH_TIMEOUT_MS,
        clock: { monotonic: () => performance.now() },
      },
      ...(run === null ? {} : { startedAt: run.startedAt }),
    }),
  );
  const moments = momentsOf(history, forbiddenAnomalies(findings, allowed));
  const log = await readLogs(join(directory, RUN_FILES.logs), run, moments);
  const judgement = judge({ history, findings, run, faults, allowed, fatalLines: log.fatal });
  const { page, summary } = createReport({
    title: basename(directory),
    run,
    history,
    judgement,
    findings,
    log,
  });
  return { judgement, findings, history, summary, page: renderPage(page, readAssets()) };
}

async function readRun(path: string): Promise<RunDescription | null> {
  const bytes = await readFile(path).catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  });
  if (bytes === null) return null;
  const reading = decodeText(bytes);
  if (reading.type === 'text') return parseRunDescription(reading.text);
  throw new CheckerError('RUN_DESCRIPTION_INVALID', `line ${reading.line} of run.json ${reading.problem}`);
}

/** The logs of all processes. Without a description, their times cannot be compared with those of the history. */
async function readLogs(
  directory: string,
  run: RunDescription | null,
  moments: Moments,
): Promise<LogSelection> {
  const selection = new LogSelection(moments);
  if (run === null) return selection;
  const files = await readdir(directory).catch(() => []);
  for (const file of files.filter((name) => name.endsWith('.log')).sort()) {
    const parser = new LogParser(basename(file, '.log'), run.startedAt);
    const lines = createInterface({ input: createReadStream(join(directory, file)), crlfDelay: Infinity });
    for await (const line of lines) {
      const parsed = parser.parse(line);
      if (parsed !== null) selection.add(parsed);
    }
  }
  return selection;
}

const MODULES = ['page', 'charts', 'lanes', 'log'] as const;

function readAssets(): PageAssets {
  const require = createRequire(import.meta.url);
  const chart = (name: string): string => readFileSync(require.resolve(`uplot/dist/${name}`), 'utf8');
  const module = (name: string): string =>
    readFileSync(new URL(`../browser/${name}.js`, import.meta.url), 'utf8');
  return {
    chartStyle: chart('uPlot.min.css'),
    chartScript: chart('uPlot.iife.min.js'),
    modules: MODULES.map(module),
  };
}
