import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { runSeed } from '../src/scenarios/elected.ts';
import { runSeed as runLasting } from '../src/scenarios/lasting.ts';

const OPTIONS = { virtualMs: 12_000, parameters: { liveness: null } };
const SEEDS = [1, 9];

test('a seed gives the same run twice in one process, and in another process', async (t) => {
  const scenario = fileURLToPath(new URL('../src/scenarios/elected.js', import.meta.url));
  const program =
    `const { runSeed } = await import(${JSON.stringify(scenario)});` +
    `for (const seed of ${JSON.stringify(SEEDS)})` +
    `  console.log((await runSeed(seed, ${JSON.stringify(OPTIONS)})).traceHash);`;
  const elsewhere = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  const hashes: string[] = [];
  for (const seed of SEEDS) {
    const first = await runSeed(seed, OPTIONS);
    const second = await runSeed(seed, OPTIONS);
    t.deepEqual(first.violations, []);
    t.is(second.traceHash, first.traceHash);
    t.is(second.events, first.events);
    t.deepEqual(second.coverage, first.coverage);
    t.true(first.acked > 0);
    hashes.push(first.traceHash);
  }
  t.deepEqual((await elsewhere).stdout.trim().split('\n'), hashes);
});

test('a seed gives the same liveness phase twice', async (t) => {
  const [first, second] = await Promise.all([runLasting(2), runLasting(2)]);
  t.is(first.traceHash, second.traceHash);
});

test('different seeds give different runs', async (t) => {
  const [one, other] = await Promise.all(
    SEEDS.map((seed) => runSeed(seed, { ...OPTIONS, virtualMs: 3_000 })),
  );
  t.not(one?.traceHash, other?.traceHash);
});
