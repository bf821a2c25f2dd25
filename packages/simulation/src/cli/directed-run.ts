import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { DirectedTest } from '../mutants/directed-tests.ts';
import { moduleUrl } from '../mutants/plant.ts';

const ROOT = fileURLToPath(moduleUrl({ module: '.' }));
const AVA = 'node_modules/ava/entrypoints/cli.js';
const PRELOAD = new URL('../mutants/preload.js', import.meta.url);

interface TestRun {
  readonly passed: boolean;
  /** The title of the first test that failed. A file that cannot be loaded has none. */
  readonly failure: string | null;
}

/** The title of a test that fails with the bug and passes without it; null if there is none. */
export async function findByTest(test: DirectedTest, mutant: string): Promise<string | null> {
  const { failure } = await runTest(test, [`--node-arguments=--import=${PRELOAD.href}?${mutant}`]);
  return failure !== null && (await runTest(test, [])).passed ? failure : null;
}

async function runTest({ module, title }: DirectedTest, flags: readonly string[]): Promise<TestRun> {
  const args = [AVA, '--tap', '--serial', '--no-worker-threads', `--match=${title}`, ...flags, module];
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ['ignore', 'pipe', 'ignore'] });
  const lines = createInterface({ input: child.stdout });
  let failure: string | null = null;
  const totals = new Map<string, number>();
  lines.on('line', (line) => {
    const [, outcome, count] = /^# (pass|fail) (\d+)$/.exec(line) ?? [];
    if (outcome !== undefined) totals.set(outcome, Number(count));
    // This is the last line, and the worker has ended. Node.js can deadlock when it exits (nodejs/node#54918).
    if (outcome === 'fail') child.kill('SIGKILL');
    const failed = /^not ok \d+ - (.*)/.exec(line)?.[1];
    if (failure !== null || failed === undefined || !title.split('*').every((part) => failed.includes(part)))
      return;
    failure = failed;
    // A failed test may leave sockets open. On this signal AVA ends its worker too.
    child.kill('SIGINT');
  });
  await once(child, 'close');
  return { passed: totals.get('fail') === 0 && (totals.get('pass') ?? 0) > 0, failure };
}
