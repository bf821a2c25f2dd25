import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { verifyFolder, type VerifyReport } from '@ledgermq/broker';
import { print, warn } from '../screen/output.ts';
import { ProgressLine } from '../screen/progress-line.ts';
import { printJson } from '../screen/results.ts';

export interface VerifyStoreOptions {
  readonly repair: boolean;
  readonly json: boolean;
  /** Directory for temporary data. */
  readonly scratch?: string;
}

const WHAT = 'log, term and vote, snapshots, derived state, key index';

/**
 * `ledgermq store verify`: checks all files of a stopped node and reports damage. Returns the exit code: 0 if there is no
 * damage or it was repaired, 1 for damage, 2 if the directory cannot be verified, because it contains no replica or is in
 * use.
 */
export async function verifyStore(directory: string, options: VerifyStoreOptions): Promise<number> {
  try {
    return (await verifyAll(directory, options)) ? 0 : 1;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error;
    const advice = error.code === 'DIRECTORY_LOCKED' ? '; stop the node first' : '';
    warn(`ledgermq: ${error.message}${advice}`);
    return 2;
  }
}

/** Whether all replicas are free of damage. */
async function verifyAll(directory: string, options: VerifyStoreOptions): Promise<boolean> {
  const scratch = await mkdtemp(join(options.scratch ?? tmpdir(), 'ledgermq-verify-'));
  let sound = true;
  const progress = new ProgressLine(options.json ? process.stderr : process.stdout, Date.now);
  try {
    await verifyFolder({
      directory,
      scratch,
      repair: options.repair,
      clock: { immediate: (fn) => void setImmediate(fn) },
      onReplica: (replica, number, count) => {
        if (!options.json) print(`verifying replica ${number} of ${count}, ${replica}: ${WHAT}`);
      },
      onProgress: ({ part, done, total }) => progress.show(part, done, total),
      onReport: (replica, report) => {
        progress.clear();
        const damaged = damageLeft(report).length > 0;
        if (options.json) printJson({ replica, damaged, ...report });
        else printReport(report, options.repair);
        sound &&= !damaged;
      },
    });
  } finally {
    progress.clear();
    await rm(scratch, { recursive: true, force: true });
  }
  return sound;
}

function damageLeft({ findings, repaired }: VerifyReport): VerifyReport['findings'] {
  return findings.filter(({ kind, part }) => kind === 'damage' && !repaired.includes(part));
}

function printReport(report: VerifyReport, repair: boolean): void {
  const { findings, repaired, firstIndex, lastIndex, comparedTo } = report;
  const compared =
    comparedTo === null ? 'state not compared' : `state compared with the log up to entry ${comparedTo}`;
  print(`  log: entries ${firstIndex} to ${lastIndex}; ${compared}`);
  for (const { kind, part, text } of findings) print(`  ${kind} ${part}: ${text}`);
  for (const part of repaired) print(`  repaired ${part}: quarantined and rebuilt from the log`);
  const left = damageLeft(report);
  if (left.length === 0) {
    print(findings.some(({ kind }) => kind === 'damage') ? '  no damage left' : '  no damage found');
    return;
  }
  const derived = left.some(({ part }) => part === 'state' || part === 'key-index');
  if (derived && !repair) print('  derived data can be rebuilt: use --repair');
}
