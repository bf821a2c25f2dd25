// Runs ava once and counts its tests. What tests print goes to a file, and its last lines are shown with a failure.
// Lines that begin with NOTE are always shown.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { createInterface } from 'node:readline';
import { sourceStack } from '@ledgermq/platform/program';
import { failureLine } from './failure-line.mjs';
import { SupervisedRun } from './supervised-run.mjs';

const AVA = [join('node_modules', 'ava', 'entrypoints', 'cli.js'), '--tap', '--serial', '--concurrency=1'];
const LOGS = join('node_modules', '.test-logs');
const RECENT_LINES_MAX = 30;
/** Longer than any `t.timeout`. If ava's own timeout passes during a longer `t.timeout`, only the next test starts it again. */
const SILENCE_MS_MAX = 1_500_000;

/**
 * The tests of a file run one after the other, so that fewer objects and processes are alive at a time.
 *
 * @param onTest called whenever a test has ended
 * @returns the number of tests that `passed`, one line for each that `failed` or was `skipped`, and the `cpuSeconds`
 */
export async function runAva({ title, files }, env, priority, onTest) {
  const TEST_FILES = JSON.stringify(files.map((file) => relative('', file).replaceAll(sep, '/')));
  const run = new SupervisedRun([process.execPath, ...AVA, '--config', join('scripts', 'ava.config.mjs')], {
    title,
    deadlineMs: SILENCE_MS_MAX,
    niceness: priority,
    env: { ...env, TEST_FILES, FORCE_COLOR: '0' },
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  const { child } = run;

  const log = join(LOGS, `${title.replaceAll(/\W+/g, '-')}.log`);
  mkdirSync(LOGS, { recursive: true });
  writeFileSync(log, '');
  let last = 'no test';
  const recent = [];
  const takeRecent = () =>
    recent.length === 0
      ? []
      : [`  The last output of this run (all of it is in ${log}):`, ...recent.splice(0)];
  // Ava passes on both output streams of its workers here.
  createInterface({ input: child.stderr }).on('line', (line) => {
    appendFileSync(log, `${line}\n`);
    if (line.startsWith('NOTE ')) console.log(`${line} (${title}, near ${last})`);
    if (recent.push(`  | ${line}`) > RECENT_LINES_MAX) recent.shift();
  });

  const result = { passed: 0, failed: [], skipped: [], cpuSeconds: 0 };
  child.stdio[3].on('data', (seconds) => (result.cpuSeconds = Number(seconds.toString())));
  let failure;
  // A failure is printed as a whole, because several runs print at the same time.
  const endFailure = () => {
    if (failure === undefined) return;
    console.log(sourceStack([...failure.lines, ...failure.output].join('\n')));
    result.failed.push(failureLine(title, failure.lines));
    failure = undefined;
  };
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [, outcome, name, skipped] = /^(ok|not ok) \d+ - (.*?)( # (?:SKIP|TODO))?$/.exec(line) ?? [];
    if (outcome === undefined) return failure?.lines.push(line);
    endFailure();
    last = line;
    run.renewDeadline();
    onTest();
    if (skipped) result.skipped.push(`SKIPPED ${title}: ${name}`);
    else if (outcome === 'ok') result.passed++;
    else failure = { lines: [line], output: takeRecent() };
  });
  const { code, problem } = await run.ended;
  endFailure();
  if (code !== 0 && result.failed.length === 0) {
    // This also happens when a test times out.
    for (const line of takeRecent()) console.log(line);
    result.failed.push(`FAILED ${title}: ava ended with exit code ${code} after: ${last}`);
  }
  if (problem !== null) result.failed.push(`FAILED ${title}: ${problem}`);
  return result;
}
