// Decides which compiled test files run together. Each file that ava runs gets a worker of its own, which loads and
// optimises all code again; this takes longer than most files need for their tests. Files without hooks are therefore
// combined: per package, one file of those that compute and one of those that wait.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

/** These measure event-loop iterations. */
const TURNS = /-turn\.test\.js$/;
/** These measure the memory of the process, which all files of a run share. */
const MEMORY = /memoryUsage\(\)\.rss/;
/** These use sockets, timers or processes. */
const REAL_TIME =
  /networkSuite|SystemClock|socket-(cluster|node)|fake-(cluster|name-server)|consumer-fixture|\/src\/net\/|node:(child_process|http|net|timers)|setTimeout\(/;
/** Everything in these packages runs in virtual time. Some tests start programs that do as well. */
const VIRTUAL_TIME = /packages.(checker|raft|simulation)$/;
/** Hooks would apply to all tests of a combined file. */
const HOOKS = /\btest\.(before|after)/;
/** ava starts the tests of a combined file while a member awaits, and then refuses those of that member. */
const TOP_LEVEL_AWAIT = /^(const .*)?await /m;

/**
 * Writes the combined files of a package to `dist/test-groups`, or with `only` to `dist/long-test-groups`, which another
 * run may use at the same time.
 *
 * @param options `allWait`: all files count as depending on real time; `except`: files to leave out; `only`: the files to take.
 * @returns `computing`: files whose tests need nothing but CPU time; `waiting`: files whose tests depend on real time;
 *   `turns`: files that measure event-loop iterations or memory, and run alone.
 */
export function groupTests(packageRoot, { allWait = false, except = [], only } = {}) {
  const tests = join(packageRoot, 'dist', 'test');
  const groups = join(packageRoot, 'dist', only === undefined ? 'test-groups' : 'long-test-groups');
  rmSync(groups, { recursive: true, force: true });
  const files = { computing: [], waiting: [], turns: [] };
  if (!existsSync(tests)) return files;
  const combined = { computing: [], waiting: [] };
  for (const name of readdirSync(tests, { recursive: true }).sort()) {
    const file = join(tests, name);
    if (!name.endsWith('.test.js') || except.includes(file) || only?.includes(file) === false) continue;
    const source = readFileSync(file, 'utf8');
    if (!allWait && (TURNS.test(name) || MEMORY.test(source))) files.turns.push(file);
    else {
      const waits = allWait || (REAL_TIME.test(source) && !VIRTUAL_TIME.test(packageRoot));
      const kind = waits ? 'waiting' : 'computing';
      (HOOKS.test(source) || TOP_LEVEL_AWAIT.test(source) ? files : combined)[kind].push(file);
    }
  }
  for (const [kind, members] of Object.entries(combined)) {
    if (members.length === 0) continue;
    const file = join(groups, `${kind}.test.js`);
    const imports = members.map((one) => `import '${relative(groups, one).replaceAll(sep, '/')}';\n`);
    mkdirSync(groups, { recursive: true });
    writeFileSync(file, imports.join(''));
    files[kind].unshift(file);
  }
  return files;
}
