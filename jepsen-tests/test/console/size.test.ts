import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import test from 'ava';
import { ROOT } from '../docs/pages.ts';

const ASSETS = join(ROOT, 'packages', 'console', 'dist', 'page', 'assets');

test('all scripts of the console together have at most 250 kB when compressed', (t) => {
  const scripts = readdirSync(ASSETS).filter((name) => name.endsWith('.js'));
  const bytes = scripts.reduce((sum, name) => sum + gzipSync(readFileSync(join(ASSETS, name))).length, 0);
  t.true(bytes > 0 && bytes <= 250_000, `${bytes} bytes`);
});
