import { writeFileSync } from 'node:fs';
import { mastersKinds } from '../mutants/mutant.ts';
import type { Finding } from './finding.ts';
import { REQUIRED_FROM_SEEDS, requiredMarks } from './required-marks.ts';
import { runnerOf } from './runners.ts';
import { RunSet, type RunSetOptions } from './run-set.ts';
import { StatusLine } from './status-line.ts';

export interface RunManyOptions extends Omit<RunSetOptions, 'onSeed' | 'onFailure'> {
  /** File for the result as JSON. */
  readonly json?: string;
  /** Marks that a large set must reach; tests can replace the list. */
  readonly required?: readonly string[];
  /** Prints the output; default standard output. */
  readonly print?: (text: string) => void;
}

/**
 * `npm run sim` with several seeds: prints progress, failures, coverage and speed. Resolves to whether everything passed.
 */
export async function runMany(options: RunManyOptions): Promise<boolean> {
  const { required = requiredMarks, print = (text) => process.stdout.write(`${text}\n`) } = options;
  const status = new StatusLine(process.stderr);
  const set = new RunSet({
    ...options,
    onSeed: ({ seeds, failures, seedsPerMinuteAndCore: speed }) => {
      const of = Number.isFinite(options.count) ? ` of ${options.count}` : '';
      status.show(`${seeds}${of} seeds, ${failures.length} failures, ${speed.toFixed(0)} seeds/min/core`);
    },
    onFailure: (failure) => {
      status.clear();
      print(failureText(failure, options));
    },
  });
  await set.run();
  status.clear();
  const large = set.seeds >= REQUIRED_FROM_SEEDS;
  const missing = large ? set.coverage.missing(required) : [];
  print(`\n${set.coverage.toText(required)}\n`);
  print(summary(set, options.parallel));
  if (!large) print(`Required marks are not enforced: this needs a set of ${REQUIRED_FROM_SEEDS} seeds.`);
  for (const mark of missing) print(`MISSING MARK: "${mark}" was never reached`);
  if (options.json !== undefined)
    writeFileSync(options.json, `${JSON.stringify(report(set, missing), null, 2)}\n`);
  const failed = new Set(set.failures.map(({ seed }) => seed)).size;
  const passed = set.seeds - failed + (large ? required.length - missing.length : 0);
  // The format of test suites; each required mark counts as a test.
  print(`${passed} passed, ${failed + missing.length} failed`);
  return failed === 0 && missing.length === 0 && set.seeds > 0;
}

/** Describes a failure and how to reproduce it. */
function failureText(failure: Finding, { virtualMs, mutant, runner }: RunManyOptions): string {
  const time = virtualMs === undefined ? '' : ` --virtual-seconds ${virtualMs / 1000}`;
  const bug = mutant === undefined || mutant === null ? '' : ` --mutant ${mutant}`;
  const kind = mastersKinds.find((one) => runnerOf(one).href === runner?.href) ?? 'elected';
  const masters = kind === 'elected' ? '' : ` --masters ${kind}`;
  return [
    `FAILED seed ${failure.seed}: ${failure.checkers.join(', ')}: ${failure.message}`,
    `  replay: npm run sim -- --seed ${failure.seed}${masters}${time}${bug}`,
  ].join('\n');
}

function summary(set: RunSet, parallel: number): string {
  const seconds = set.elapsedMs / 1000;
  const hours = set.virtualMs / 3_600_000;
  const ratio = set.cpuMs === 0 ? 0 : set.virtualMs / set.cpuMs;
  return [
    `${set.seeds} seeds in ${seconds.toFixed(1)} s on ${parallel} processes: ` +
      `${set.seedsPerMinuteAndCore.toFixed(1)} seeds per minute of CPU time`,
    `${hours.toFixed(2)} virtual hours, ${ratio.toFixed(0)} times as fast as real time; ${set.events} events, ` +
      `${set.acked} acknowledged messages, ${set.faults} faults (${(set.faults / Math.max(1, set.seeds)).toFixed(1)} per seed)`,
    `${set.repeated} seeds were run twice, in different processes, and their traces compared`,
  ].join('\n');
}

function report(set: RunSet, missing: readonly string[]): unknown {
  const { seeds, repeated, virtualMs, events, acked, faults, cpuMs, elapsedMs, failures, coverage } = set;
  const { seedsPerMinuteAndCore } = set;
  const sums = {
    seeds,
    repeated,
    virtualMs,
    events,
    acked,
    faults,
    cpuMs,
    elapsedMs,
    seedsPerMinuteAndCore,
  };
  return { ...sums, failures, coverage, missing };
}
