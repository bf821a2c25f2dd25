import test from 'ava';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../../..');

interface Manifest {
  readonly private?: boolean;
  readonly files: readonly string[];
  readonly exports?: Record<string, string | { readonly types: string; readonly default: string }>;
}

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
