// Installs LedgerMQ in a copy of ../node-project, and runs that project's tools with their defaults.
import { cpSync, existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runProgram } from '@ledgermq/harness';
import type { ExecutionContext } from 'ava';

const SOURCE = fileURLToPath(new URL('../../node-project', import.meta.url));
/** The command of each runner, by the folder of its tests. */
const RUNNERS: Readonly<Record<string, readonly string[]>> = {
  jest: ['jest', '--runInBand'],
  'ts-jest': ['jest', '--runInBand', '--preset', 'ts-jest', '--runTestsByPath'],
  vitest: ['vitest', 'run'],
  node: ['node', '--test'],
};
/** These promise `require`, with types. */
const WITH_COMMONJS = /^ledgermq-(client|testing)-/;

/** Returns the folder of the project. */
export async function installProject(scratch: string, packages: readonly string[]): Promise<string> {
  const project = join(scratch, 'node-project');
  cpSync(SOURCE, project, { recursive: true });
  const options = ['--prefer-offline', '--no-audit', '--no-fund', '--engine-strict'];
  const { code, stderr } = await runProgram('npm', ['install', ...options, ...packages], { cwd: project });
  if (code !== 0) throw new Error(`npm install failed:\n${stderr}`);
  return project;
}

/** Tests with the name `cluster` start their own. They need `@ledgermq/testing`, which an installation from git does not have. */
export async function runTests(t: ExecutionContext, project: string, namesrvAddr: string): Promise<void> {
  const hasTesting = existsSync(join(project, 'node_modules', '@ledgermq', 'testing'));
  const filesIn = (folder: string): string[] =>
    readdirSync(join(project, folder))
      .filter((name) => hasTesting || !name.startsWith('cluster.'))
      .map((name) => `./${folder}/${name}`);
  for (const [folder, command] of Object.entries(RUNNERS))
    await succeeds(t, project, [...command, ...filesIn(folder)], { NAMESRV_ADDR: namesrvAddr });
}

/** Runs publint on each tarball, and Are the Types Wrong on those that applications import. */
export async function checkTarballs(
  t: ExecutionContext,
  project: string,
  tarballs: readonly string[],
): Promise<void> {
  for (const tarball of tarballs) await succeeds(t, project, ['publint', '--strict', tarball]);
  const imported = tarballs.filter((tarball) => WITH_COMMONJS.test(basename(tarball)));
  t.is(imported.length, 2);
  for (const tarball of imported) await succeeds(t, project, ['attw', tarball]);
}

async function succeeds(
  t: ExecutionContext,
  cwd: string,
  [name = '', ...args]: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  const program = name === 'node' ? process.execPath : join(cwd, 'node_modules', '.bin', name);
  const { code, stdout, stderr } = await runProgram(program, args, { cwd, env });
  t.is(code, 0, `${name} ${args.join(' ')}\n${stdout}${stderr}`);
}
