// Decides from the path of a compiled test file when and how it runs. The words before `.test` are tags:
//
//   when  (none)   in `npm test`
//         slow     also in `.ci/run`
//         nightly  only in `.ci/run --all`
//   how   (none)   in virtual time, in one worker with the other files of its workspace
//         io       the same, but with sockets, timers or processes
//         alone    measures time or memory, or has deadlines, so no other test runs meanwhile; implies `slow`
//         own      in a worker of its own, because it has hooks or a top-level await
//
// Files share workers because each worker loads and optimises all code again, which takes longer than most tests.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const REFUSE_HOOKS = fileURLToPath(new URL('refuse-hooks.mjs', import.meta.url));
/** All tests of these workspaces count as `io`. */
const WITH_PROCESSES = ['cli', 'jepsen-tests', 'typescript', 'console', 'cluster', 'testing', 'harness'];
/** Started first, so that none of them runs alone at the end. */
const LONGEST = ['simulation', 'broker', 'store', 'jepsen-tests', 'cli'];
/** The number of runs into which these are divided. A single one would go on for minutes after all others, on one processor. */
const PARTS = { 'simulation slow': 3 };

/** The words of the command line that select other tests than those of a workspace. */
export const SELECTORS = {
  slow: (test) => test.tier === 'slow',
  nightly: (test) => test.tier === 'nightly',
  long: (test) => test.tier === 'slow' && test.lane === 'computing',
  clusters: (test) => test.tier === 'slow' && test.lane === 'waiting',
  alone: (test) => test.tier === 'slow' && test.lane === 'alone',
  operations: (test) => test.name.startsWith(`operations${sep}`),
  installation: (test) => basename(test.name).startsWith('installed-'),
};

export function findTests(root) {
  const { workspaces } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return workspaces.flatMap((path) => {
    const folder = join(root, path, 'dist', 'test');
    const names = existsSync(folder) ? readdirSync(folder, { recursive: true }).sort() : [];
    const workspace = basename(path);
    const startsProcesses = WITH_PROCESSES.includes(workspace);
    const describe = (name) => {
      const tags = basename(name).split('.').slice(1, -2);
      const tier =
        tags.find((tag) => tag === 'slow' || tag === 'nightly') ??
        (tags.includes('alone') ? 'slow' : 'quick');
      const waits = startsProcesses || tags.includes('io');
      const lane = tags.includes('alone') ? 'alone' : waits ? 'waiting' : 'computing';
      const isShared = !tags.includes('own') && lane !== 'alone' && !(startsProcesses && tier !== 'quick');
      return { file: join(folder, name), folder, name, workspace, tier, lane, isShared, startsProcesses };
    };
    return names.filter((name) => name.endsWith('.test.js')).map(describe);
  });
}

/** Divides tests into runs of ava, each with a `title`, a `lane` and `files`. */
export function planRuns(tests) {
  const rank = ({ workspace }) => (LONGEST.includes(workspace) ? LONGEST.indexOf(workspace) : LONGEST.length);
  const runs = new Map();
  for (const test of tests.toSorted((one, other) => rank(one) - rank(other))) {
    const title = titleOf(test);
    runs.set(title, [...(runs.get(title) ?? []), test]);
  }
  return [...runs].flatMap(divide).map(([title, members]) => {
    const shared = members.filter((test) => test.isShared);
    const own = members.filter((test) => !test.isShared).map((test) => test.file);
    const files = shared.length === 0 ? own : [combine(title, shared), ...own];
    return { title, lane: members[0].lane, files, usesRegistry: members.some(mayInstall) };
  });
}

function divide([title, members]) {
  const parts = Math.min(PARTS[title] ?? 1, members.length);
  if (parts === 1) return [[title, members]];
  const part = (at) => members.filter((_, index) => index % parts === at);
  return Array.from({ length: parts }, (_, at) => [`${title} ${at + 1}`, part(at)]);
}

const mayInstall = (test) => SELECTORS.nightly(test) || SELECTORS.installation(test);

function titleOf({ workspace, name, tier, lane, startsProcesses }) {
  if (startsProcesses && tier !== 'quick') return `${workspace} ${name.slice(0, -'.test.js'.length)}`;
  const how = startsProcesses ? '' : { computing: '', waiting: ' io', alone: ' alone' }[lane];
  return `${workspace}${tier === 'quick' ? '' : ` ${tier}`}${how}`;
}

/** Writes a test file that imports these. */
function combine(title, tests) {
  const file = join(tests[0].folder, '..', 'test-groups', `${title.replaceAll(' ', '-')}.test.js`);
  const modules = [REFUSE_HOOKS, ...tests.map((test) => test.file)];
  const imports = modules.map((one) => `import '${relative(dirname(file), one).replaceAll(sep, '/')}';\n`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, imports.join(''));
  return file;
}
