// Makes the repository installable from a git URL. npm clones it, installs its dependencies, runs this script, and packs `install/`
// alone: it cannot install a workspace from git, or find the others that this one depends on. So the command, the client and all that
// they need are copied to `install/node_modules`, in the versions of the lock file.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** Dependencies are copied one by one, and npm would apply an ignore file again when it packs the copy. */
const NOT_COPIED = new Set(['node_modules', '.npmignore', '.gitignore']);
/** Paths in a package that a program does not load. They are most of the files, and npm takes milliseconds to pack each. */
const NOT_LOADED = /\.[cm]?ts(\.map)?$|^(tests?|docs|benchmarks?|examples?|\.github)$/;

const readManifest = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));

/** The folder that Node loads `name` from. The links to workspaces are not followed, so it is always below `node_modules`. */
function locate(name, from) {
  const folder = join(from, 'node_modules', name);
  if (existsSync(folder)) return folder;
  return from === root ? null : locate(name, dirname(from));
}

/** The folders of a package and of all that it needs at run time. */
function withDependencies(first) {
  // The project that installs the repository provides these: a second copy of Node's types would conflict with its own.
  const { peerDependencies: provided } = readManifest(root);
  const folders = new Set([locate(first, root)]);
  for (const folder of folders) {
    const {
      dependencies,
      optionalDependencies = {},
      peerDependencies,
      peerDependenciesMeta,
    } = readManifest(folder);
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      if (name in provided || peerDependenciesMeta?.[name]?.optional) continue;
      const found = locate(name, folder);
      if (found !== null) folders.add(found);
      else if (!(name in optionalDependencies))
        throw new Error(`${folder} needs ${name}, which is not installed`);
    }
  }
  return folders;
}

/** Copies a package to the same place below `install/`; of a workspace, what `npm pack` would take. */
function copy(folder, { whole }) {
  const isWorkspace = lstatSync(folder).isSymbolicLink();
  for (const part of isWorkspace ? ['package.json', ...readManifest(folder).files] : ['.']) {
    const source = join(folder, part);
    cpSync(source, join(root, 'install', relative(root, source)), {
      recursive: true,
      filter: (path) =>
        !NOT_COPIED.has(basename(path)) && (whole || !NOT_LOADED.test(relative(folder, path))),
    });
  }
}

/** As `npm run build`, without the type check, which takes most of its time. */
async function build() {
  await import('./generate.mjs');
  const compiler = join(root, 'node_modules', 'typescript-compiler', 'bin', 'tsc');
  execFileSync(process.execPath, [compiler, '-b', '--noCheck'], { cwd: root, stdio: 'inherit' });
  await import('./build-console.mjs');
  await import('./bundle.mjs');
}

// npm also runs `prepare` for `npm ci` and `npx` in a clone, and a second time before it packs. It sets this variable only while it
// installs the dependencies of a git dependency.
if (process.env._PACOTE_NO_PREPARE_) {
  await import('../packages/cli/bin/check-node.mjs');
  if (process.env.npm_config_global === 'true') {
    // The option reaches the npm that should install the dependencies, which links the temporary clone instead.
    console.error(
      'npm cannot build a git dependency with --global. Install LedgerMQ in a project, or run it with npx.',
    );
    process.exit(1);
  }
  await build();
  const ofClient = withDependencies('@ledgermq/client');
  for (const folder of new Set([...ofClient, ...withDependencies('ledgermq')]))
    copy(folder, { whole: ofClient.has(folder) });
}
