import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const SCRIPT = join(ROOT, 'scripts', 'surface-exports.mjs');

interface Manifest {
  readonly private?: boolean;
  readonly files: readonly string[];
  readonly exports?: Record<string, string | { readonly types: string; readonly default: string }>;
}

function surfaceExports(...args: string[]): { status: number | null; output: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [SCRIPT, ...args], { encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

const RELEASE = `shop: entry point
shop Cart: class
shop Cart#add: (item: string) => void
shop Cart.new: () => Cart
`;

/** A repository with one package, which has these declarations, and one release. */
function repository(t: ExecutionContext, declarations: string, release: string): string {
  const root = mkdtempSync(join(tmpdir(), 'exports-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const exports = { '.': './index.js', './internal': './internal.js' };
  for (const [name, content] of Object.entries({
    'packages/shop/package.json': JSON.stringify({ name: 'shop', exports }),
    'packages/shop/index.d.ts': declarations,
    'packages/shop/internal.d.ts': 'export declare const secret: number;',
    'surface/exports/releases': 'first\n',
    'surface/exports/first.txt': release,
    'surface/exports/unreleased.txt': '',
  })) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), content);
  }
  return root;
}

const unreleased = (root: string): string =>
  readFileSync(join(root, 'surface/exports/unreleased.txt'), 'utf8');

test('the packages export what the releases did and what is recorded', (t) => {
  t.deepEqual(surfaceExports(), { status: 0, output: '' });
});

test('the files of every entry point, also of the internal ones, are built and packed', (t) => {
  for (const name of readdirSync(join(ROOT, 'packages'))) {
    const folder = join(ROOT, 'packages', name);
    const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;
    if (manifest.private === true) continue;
    for (const file of Object.values(manifest.exports ?? {}).flatMap((entry) =>
      // A plain pattern exports the files of a page.
      typeof entry === 'string' ? [entry.replace('*', 'index.html')] : [entry.types, entry.default],
    )) {
      const isPacked = manifest.files.some((packed) => file.startsWith(`./${packed}/`));
      t.true(isPacked && existsSync(join(folder, file)), `${name}: ${file}`);
    }
  }
});

test('a removed entry point, name or member cannot be recorded', (t) => {
  const declarations = 'export declare class Cart { private add; clear(): void }';
  const root = repository(t, declarations, `${RELEASE}shop total: () => number\nshop/tax: entry point\n`);
  const { status, output } = surfaceExports('--record', root);
  t.is(status, 1);
  t.deepEqual(output.match(/(?<=a release exported it: ).*/g), ['shop Cart#add', 'shop total', 'shop/tax']);
  t.is(unreleased(root), '');
});

test('a changed signature fails the check, and can be recorded', (t) => {
  const root = repository(
    t,
    'export declare class Cart { add(item: string, count?: number): void }',
    RELEASE,
  );
  t.is(surfaceExports(root).status, 1);
  t.is(surfaceExports('--record', root).status, 0);
  t.is(unreleased(root), 'shop Cart#add: (item: string, count?: number) => void\n');
});
