import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClientProgram } from './client-program.ts';

const PROJECT = fileURLToPath(new URL('../../../interop-go', import.meta.url));

export function isGoInstalled(): boolean {
  return spawnSync('go', ['version'], { stdio: 'ignore' }).status === 0;
}

/**
 * Compiles a program with the client version in its go.mod.
 *
 * @param name of its folder; default: the root of the project. A folder may have a go.mod of its own.
 *
 * @throws Error if the client cannot be downloaded or the program does not compile.
 */
export function buildGo(name = ''): ClientProgram {
  const target = `target/${name === '' ? 'interop-go' : name}`;
  const folder = join(PROJECT, name);
  const build = ['build', '-o', join(PROJECT, target), '.'];
  // The compiler is faster with fewer garbage collections.
  const env = { GOGC: '400', ...process.env };
  const { status } = spawnSync('go', build, { cwd: folder, env, stdio: 'inherit' });
  if (status !== 0) throw new Error('rocketmq-client-go could not be downloaded or compiled');
  const modules = readFileSync(join(existsSync(join(folder, 'go.mod')) ? folder : PROJECT, 'go.mod'), 'utf8');
  const version = /rocketmq-client-go\/v2 v([0-9.]+)/.exec(modules)?.[1] ?? '';
  return { client: `Go ${version}`, command: join(PROJECT, target), args: [], cwd: PROJECT };
}
