import test from 'ava';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scratchFolder } from '@ledgermq/harness';
import { differences, record } from './recording.ts';

test('the programs offer exactly the commands, routes, metrics, settings and scripts in surface/', (t) => {
  const program = fileURLToPath(new URL('main.js', import.meta.url));
  const { status, stdout, stderr } = spawnSync(process.execPath, [program], {
    encoding: 'utf8',
    timeout: 100_000,
  });
  t.deepEqual(
    { status, differences: stdout.split('\n').slice(0, -1) },
    { status: 0, differences: [] },
    stderr,
  );
});

test('recording accepts an addition, but not a removal', (t) => {
  const directory = scratchFolder(t);
  const file = join(directory, 'commands.txt');
  writeFileSync(file, 'kept\nremoved\n');
  const offered = ['kept', 'added', 'added'];
  t.deepEqual(differences(readFileSync(file, 'utf8'), offered), [
    'no longer offered: removed',
    'new, run `npm run surface`: added',
  ]);
  record(file, offered);
  t.is(readFileSync(file, 'utf8'), 'added\nkept\nremoved\n');
  t.deepEqual(differences(readFileSync(file, 'utf8'), offered), ['no longer offered: removed']);
});
