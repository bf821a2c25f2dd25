import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const benchRoot = resolve(dirname(fileURLToPath(import.meta.url)), '..', '..', '..');
const ownRoot = dirname(benchRoot);
const OWN_SCOPE = '@ledgermq';

/** Path of the load program in a compiled `bench`. */
const LOAD_PROGRAM = join('dist', 'src', 'compare', 'load-program.js');
export const ownLoadProgram: string = join(benchRoot, LOAD_PROGRAM);

/**
 * Checks out a revision into `directory` and builds it there. `signal` aborts the running program.
 *
 * @returns the load program of this tree, placed so that it uses the packages of the other one.
 */
export async function buildRevision(
  revision: string,
  directory: string,
  signal: AbortSignal,
): Promise<string> {
  const tree = join(directory, 'tree');
  await run('git', ['worktree', 'add', '--detach', '--quiet', tree, revision], ownRoot, signal);
  if (dependenciesOf(tree) === dependenciesOf(ownRoot)) shareDependencies(tree);
  else await run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], tree, signal);
  const generate = join(tree, 'scripts', 'generate.mjs');
  if (existsSync(generate)) await run(process.execPath, [generate], tree, signal);
  // Later revisions build only with `typescript-compiler`.
  const compiler = existsSync(join(tree, 'node_modules', 'typescript-compiler'))
    ? 'typescript-compiler'
    : 'typescript';
  await run(process.execPath, [join(tree, 'node_modules', compiler, 'bin', 'tsc'), '-b'], tree, signal);
  const bundle = join(tree, 'scripts', 'bundle.mjs');
  if (existsSync(bundle)) await run(process.execPath, [bundle], tree, signal);
  return placeProgram(tree, directory, LOAD_PROGRAM);
}

/** As `buildRevision`, which a checkout that is built already does not need. */
export async function loadProgramOf(
  revision: string,
  directory: string,
  signal: AbortSignal,
): Promise<string> {
  return existsSync(join(revision, 'node_modules', OWN_SCOPE))
    ? placeProgram(resolve(revision), directory, LOAD_PROGRAM)
    : buildRevision(revision, directory, signal);
}

/** Removes the worktree that `buildRevision` created. */
export async function forgetRevision(directory: string): Promise<void> {
  const tree = join(directory, 'tree');
  if (existsSync(tree)) await run('git', ['worktree', 'remove', '--force', tree], ownRoot, null);
}

interface InstalledPackage {
  /** Target of a link. */
  readonly resolved?: string;
  readonly link?: boolean;
}

/** The installed packages by path: third-party packages, or links to packages of the project. */
function installedIn(root: string, links: boolean): (readonly [path: string, installed: InstalledPackage])[] {
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, InstalledPackage>>;
  };
  return Object.entries(lock.packages).filter(
    ([path, { link = false }]) => path.includes('node_modules/') && link === links,
  );
}

function dependenciesOf(root: string): string {
  return JSON.stringify(installedIn(root, false));
}

/** Links the third-party packages installed in this tree; links to packages of the project stay within the other tree. */
function shareDependencies(tree: string): void {
  const folders = ['.', ...readdirSync(join(tree, 'packages')).map((name) => join('packages', name))];
  const links = new Set(installedIn(tree, true).map(([path]) => path));
  for (const folder of folders) {
    const from = join(ownRoot, folder, 'node_modules');
    const to = join(tree, folder, 'node_modules');
    if (!existsSync(from)) continue;
    mkdirSync(to);
    for (const name of readdirSync(from)) {
      if (name !== OWN_SCOPE && !links.has(join(folder, 'node_modules', name)))
        symlinkSync(join(from, name), join(to, name));
    }
  }
  mkdirSync(join(tree, 'node_modules', OWN_SCOPE));
  for (const [path, { resolved = '' }] of installedIn(tree, true)) {
    symlinkSync(join(tree, resolved), join(tree, path));
  }
}

/** Node resolves packages relative to a module, so the program must be in the other tree. */
export function placeProgram(tree: string, directory: string, path: string): string {
  const program = join(directory, 'bench');
  cpSync(join(benchRoot, 'dist', 'src'), join(program, 'dist', 'src'), { recursive: true });
  cpSync(join(benchRoot, 'package.json'), join(program, 'package.json'));
  symlinkSync(join(tree, 'node_modules'), join(program, 'node_modules'));
  return join(program, path);
}

function run(
  command: string,
  args: readonly string[],
  cwd: string,
  signal: AbortSignal | null,
): Promise<void> {
  return new Promise((done, reject) => {
    const child = spawn(command, args, {
      cwd,
      stdio: ['ignore', 2, 2],
      ...(signal === null ? {} : { signal }),
    });
    child.once('error', reject);
    child.once('exit', (code) => {
      if (code === 0) done();
      else reject(new Error(`"${command} ${args.join(' ')}" failed`));
    });
  });
}
