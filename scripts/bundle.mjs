// Bundles each program into `<package>/dist/program/main.js`, unless that is newer than the compiled sources: a bundled server starts in
// half the time that it needs to load its 900 modules. Importing a package uses its modules, not the bundle.
// Also writes the CommonJS form of the packages that have one to `<package>/dist/commonjs`.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { decode, encode } from '@jridgewell/sourcemap-codec';
import { buildCommonJs, BUNDLED_FORMS, COMMONJS_PACKAGES } from './commonjs.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/**
 * What is not bundled: LevelDB and the checksum load native libraries, the checker reads files beside it, and Fastify's compilers of
 * schemas are not used. The package of a program must list the native libraries.
 */
const NATIVE = ['level', '@node-rs/crc32'];
const NOT_IN_BROKER = [...NATIVE, '@fastify/ajv-compiler', '@fastify/fast-json-stringify-compiler'];
const PROGRAMS = [
  { folder: 'packages/broker', external: NOT_IN_BROKER },
  { folder: 'packages/namesrv', external: NATIVE },
  { folder: 'packages/gateway', external: [] },
  { folder: 'packages/cli', external: ['@ledgermq/broker', '@ledgermq/checker'] },
  { folder: 'jepsen-tests', main: 'chaos/nodes/faulty-node.js', external: NOT_IN_BROKER },
];
/** Bundled CommonJS modules call `require` for the modules of Node. esbuild does not know this import, so its name must be unique. */
const BANNER = `import { createRequire as createBundleRequire } from 'node:module'; const require = createBundleRequire(import.meta.url);`;

const outputOf = (folder) => join(root, folder, 'dist', 'program');
const commonJsOf = (folder) => join(root, folder, 'dist', 'commonjs');

function changedAt(file) {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** `tsc -b` writes the build information of a package whenever it has compiled it. */
function isCurrent() {
  const bundled = Math.min(
    ...PROGRAMS.map(({ folder }) => changedAt(join(outputOf(folder), 'main.js'))),
    ...COMMONJS_PACKAGES.map((folder) => changedAt(join(commonJsOf(folder), 'index.cjs'))),
  );
  const sources = [
    fileURLToPath(import.meta.url),
    join(root, 'scripts', 'commonjs.mjs'),
    join(root, 'package-lock.json'),
    join(root, 'jepsen-tests', 'dist', 'tsconfig.tsbuildinfo'),
    ...readdirSync(join(root, 'packages')).map((name) =>
      join(root, 'packages', name, 'dist', 'tsconfig.tsbuildinfo'),
    ),
  ];
  return sources.every((file) => changedAt(file) < bundled);
}

/** The licences of the bundled third-party packages. */
function licencesOf(inputs) {
  const folders = new Set(inputs.map((input) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? ''));
  folders.delete('');
  const texts = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
    const file = readdirSync(join(root, folder)).find((one) => /^licen[cs]e/i.test(one));
    const text = file === undefined ? '' : readFileSync(join(root, folder, file), 'utf8').trim();
    return `${name} ${version}: ${license}\n\n${text}\n`;
  });
  return texts.join(`\n${'-'.repeat(80)}\n\n`);
}

/**
 * Keeps one position for each line of our own code. Node parses the whole map when it first prints a stack; with all positions this
 * stops a broker for 0.3 s.
 */
function thinned(text) {
  const map = JSON.parse(text);
  const isOurs = map.sources.map((source) => !source.includes('node_modules/'));
  let line = '';
  const mappings = decode(map.mappings).map((positions) => {
    // Third-party code has no source; a single position marks this for all lines up to the next position.
    if (isOurs[positions[0]?.[1]]) line = '';
    return positions.flatMap(([column, source, sourceLine, sourceColumn]) => {
      const before = line;
      line = isOurs[source] ? `${source}:${sourceLine}` : 'not ours';
      if (line === before) return [];
      return [isOurs[source] ? [column, source, sourceLine, sourceColumn] : [column]];
    });
  });
  return JSON.stringify({ ...map, names: [], mappings: encode(mappings) });
}

/**
 * V8 keeps the source in memory, with two bytes for each character if a single one needs that. esbuild escapes such characters
 * everywhere but in comments and regular expressions; ours have escapes in their source.
 */
function withAsciiComments(text) {
  const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(/^ *(\/?\*|\/\/).*/gm, (line) => line.replaceAll(/[\u0080-\uffff]/g, escaped));
}

async function bundle({ folder: source, main = 'main.js', external }) {
  const { build } = await import('esbuild');
  const folder = outputOf(source);
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { main: join(root, source, 'dist', 'src', main) },
    outdir: folder,
    bundle: true,
    splitting: true,
    chunkNames: '[name]-[hash]',
    external,
    alias: BUNDLED_FORMS,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    banner: { js: BANNER },
    sourcemap: 'linked',
    sourcesContent: false,
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
    write: false,
  });
  write(folder, 'main.js', { outputFiles, metafile });
}

function write(folder, main, { outputFiles, metafile }) {
  const files = [
    ...outputFiles,
    { path: join(folder, 'LICENSES.txt'), contents: licencesOf(Object.keys(metafile.inputs)) },
  ];
  // Written elsewhere and renamed: a program that starts now finds whole files, and several tests may do this at once. The main
  // module is last, see `isCurrent`.
  mkdirSync(folder, { recursive: true });
  const fresh = mkdtempSync(`${folder}-`);
  const isMain = ({ path }) => Number(basename(path) === main);
  for (const { path, contents } of files.sort((a, b) => isMain(a) - isMain(b))) {
    const file = join(fresh, basename(path));
    const rewrite = { '.map': thinned, '.js': withAsciiComments }[extname(path)];
    writeFileSync(file, rewrite?.(Buffer.from(contents).toString()) ?? contents);
    renameSync(file, path);
  }
  rmSync(fresh, { recursive: true });
  const written = new Set(files.map(({ path }) => basename(path)));
  for (const old of readdirSync(folder)) if (!written.has(old)) rmSync(join(folder, old), { force: true });
}

if (!isCurrent()) {
  await Promise.all([
    ...PROGRAMS.map(bundle),
    ...COMMONJS_PACKAGES.map(async (source) => {
      const folder = commonJsOf(source);
      write(folder, 'index.cjs', await buildCommonJs(root, source, folder));
    }),
  ]);
}
