import test from 'ava';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { COMMANDS_PAGE } from './commands-page.ts';

test('the reference of the commands has the fields that they print with --json', async (t) => {
  const script = join(import.meta.dirname, '../../../../scripts/commands-page.mjs');
  const { stdout } = await promisify(execFile)(process.execPath, [script, '--print'], { timeout: 100_000 });
  t.is(readFileSync(COMMANDS_PAGE, 'utf8'), stdout, 'run: node scripts/commands-page.mjs');
});
