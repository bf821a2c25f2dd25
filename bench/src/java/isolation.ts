import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';

/** Names the data directory for the process that has a network of its own. */
const INSIDE = 'LEDGERMQ_BENCH_DIRECTORY';

/**
 * RocketMQ listens on all addresses, so after `prepare` the program runs again, in a network that has only the loopback interface, and
 * there calls `run` with a temporary directory. No process outlives it.
 */
export async function isolated(
  prepare: () => void,
  run: (directory: string) => Promise<void>,
): Promise<void> {
  const inside = process.env[INSIDE];
  if (inside !== undefined) {
    if (Object.keys(networkInterfaces()).some((device) => device !== 'lo'))
      throw new Error(`${INSIDE} must not be set`);
    return run(inside);
  }
  prepare();
  // The signal ends the other process, and this one then deletes the data.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
  await inTemporaryDirectory((directory) => void (process.exitCode = runAgain(directory)));
}

export async function inTemporaryDirectory(use: (directory: string) => Promise<void> | void): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'ledgermq-bench-'));
  try {
    await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function runAgain(directory: string): number {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const namespaces = ['--net', '--pid', '--kill-child', '--mount-proc'];
  const enter = ['sh', '-c', 'ip link set lo up && "$@"', 'sh', process.execPath, ...process.argv.slice(1)];
  const env = { ...process.env, [INSIDE]: directory };
  const { status, error } = spawnSync('unshare', [...user, ...namespaces, ...enter], {
    env,
    stdio: 'inherit',
  });
  if (error !== undefined) throw error;
  return status ?? 1;
}
