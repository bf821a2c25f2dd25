// Builds the page of the console from `packages/console/web` into `packages/console/dist/page`, unless its inputs are unchanged.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';

const script = fileURLToPath(import.meta.url);
const root = dirname(dirname(script));
const source = join(root, 'packages', 'console', 'web');
const output = join(root, 'packages', 'console', 'dist', 'page');
const stampFile = `${output}.sha256`;

function filesIn(folder) {
  const paths = readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  return paths.filter((path) => statSync(path).isFile()).sort();
}

async function buildPage() {
  const { build } = await import('vite');
  await build({
    configFile: false,
    envDir: false,
    root: source,
    base: './',
    logLevel: 'warn',
    build: {
      outDir: output,
      emptyOutDir: true,
      // The first versions that know `light-dark()`.
      target: ['chrome123', 'firefox124', 'safari17.5'],
      // The content security policy allows no `data:` addresses.
      assetsInlineLimit: 0,
      modulePreload: false,
      license: { fileName: 'LICENSES.txt' },
    },
  });
  for (const file of filesIn(join(output, 'assets')))
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
}

const hash = createHash('sha256');
for (const file of [script, join(root, 'package-lock.json'), ...filesIn(source)])
  hash.update(file).update(readFileSync(file));
const inputs = hash.digest('hex');
const isBuilt = existsSync(join(output, 'index.html')) && existsSync(stampFile);
if (!isBuilt || readFileSync(stampFile, 'utf8') !== inputs) {
  rmSync(stampFile, { force: true });
  mkdirSync(output, { recursive: true });
  await buildPage();
  writeFileSync(stampFile, inputs);
}
