// Prepares a clone for running the programs: installs the dependencies in the lock file and compiles the sources. Does
// nothing (in a few milliseconds) if neither has changed since the last run. Set-ups that start together wait for each other.
// It skips the type check, which takes half of the compiler's time, unless it is given --check.
import '../packages/cli/bin/check-node.mjs';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const { lockUntilExit } = await import('./folder-lock.mjs');
const { runNpm } = await import('./run-npm.mjs');

const root = dirname(import.meta.dirname);
const stampFile = join(root, 'node_modules', '.ledgermq-setup.json');
const checks = process.argv.includes('--check');

async function run(command, args) {
  // The output of the tools goes to stderr, so that a program's own stdout stays clean.
  const options = { cwd: root, stdio: ['ignore', 2, 2] };
  const child = command === 'npm' ? runNpm(args, options, spawn) : spawn(command, args, options);
  // A tool that outlived this process would work without the lock.
  const passOn = (signal) => child.kill(signal);
  process.on('SIGTERM', passOn);
  const [status] = await once(child, 'exit').catch(() => [null]);
  process.off('SIGTERM', passOn);
  if (status !== 0) {
    console.error(`setup: "${command} ${args.join(' ')}" failed`);
    process.exit(status ?? 1);
  }
}

function digest(text) {
  return createHash('sha256').update(text).digest('hex');
}

const SOURCE = /(\.tsx?|\.proto|\.peggy|\.js|\.json)$/;
/** Chaos runs write here, and nothing of it is compiled. */
const RESULTS = join(root, 'jepsen-tests', 'results');
function sourceState(directory, lines) {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (
      entry.name === 'node_modules' ||
      entry.name === 'dist' ||
      entry.name === 'generated' ||
      entry.name.startsWith('.')
    )
      continue;
    const path = join(directory, entry.name);
    if (path === RESULTS) continue;
    if (entry.isDirectory()) sourceState(path, lines);
    else if (SOURCE.test(entry.name)) {
      const { mtimeMs, size } = statSync(path);
      lines.push(`${path} ${mtimeMs} ${size}`);
    }
  }
}

/** The page of the console, and the declarations that checking its types leaves behind. */
const NOT_COMPILED = ['page', 'web'].map((name) => join(root, 'packages', 'console', 'dist', name));
/** `bundle.mjs` replaces these in place, so a running cluster can restart a node while the sources are compiled. */
const BUNDLES = /[\\/]dist[\\/](program|commonjs)$/;

/** Deletes compiled modules without a source: `tsc -b` keeps them, and test runners would still run them. */
function removeStale(output, source) {
  if (!existsSync(output)) return;
  for (const entry of readdirSync(output, { withFileTypes: true })) {
    const path = join(output, entry.name);
    if (NOT_COMPILED.includes(path) || BUNDLES.test(path)) continue;
    const origin = join(source, entry.name.replace(/(\.d\.ts|\.js)(\.map)?$/, ''));
    if (entry.isDirectory()) {
      if (existsSync(origin)) removeStale(path, origin);
      else rmSync(path, { recursive: true });
    } else if (origin !== join(source, entry.name) && !existsSync(`${origin}.ts`)) rmSync(path);
  }
}

function readStamp() {
  try {
    return JSON.parse(readFileSync(stampFile, 'utf8'));
  } catch {
    return {};
  }
}

await lockUntilExit(join(root, '.setup-lock'), (pid) =>
  console.error(`setup: waiting for another set-up (pid ${pid})`),
);
const stamp = readStamp();
const lock = digest(readFileSync(join(root, 'package-lock.json')) + process.versions.modules);
if (stamp.lock !== lock || !existsSync(join(root, 'node_modules', 'typescript-compiler'))) {
  console.error('setup: installing dependencies (npm ci)');
  await run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error']);
}

await import('./generate.mjs');

const lines = [
  readFileSync(join(root, 'tsconfig.base.json'), 'utf8'),
  readFileSync(join(root, 'tsconfig.json'), 'utf8'),
];
for (const directory of ['packages', 'examples', 'jepsen-tests', 'bench'])
  sourceState(join(root, directory), lines);
const sources = digest(lines.sort().join('\n'));
const isCurrent =
  stamp.lock === lock &&
  stamp.sources === sources &&
  (stamp.checked === true || !checks) &&
  existsSync(join(root, 'packages', 'cli', 'dist', 'src', 'main.js'));
if (!isCurrent) {
  console.error(checks ? 'setup: compiling and checking types' : 'setup: compiling');
  const workspaces = [
    'examples/typescript',
    'jepsen-tests',
    'bench',
    ...readdirSync(join(root, 'packages')).map((name) => join('packages', name)),
  ];
  for (const workspace of workspaces) removeStale(join(root, workspace, 'dist'), join(root, workspace));
  const compiler = join(root, 'node_modules', 'typescript-compiler', 'bin', 'tsc');
  await run(process.execPath, [compiler, '-b', ...(checks ? [] : ['--noCheck'])]);
}
await import('./build-console.mjs');
await import('./bundle.mjs');
if (!isCurrent) {
  mkdirSync(dirname(stampFile), { recursive: true });
  writeFileSync(stampFile, JSON.stringify({ lock, sources, checked: checks }));
}
