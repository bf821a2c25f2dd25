import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { runCli, scratchFolder } from '@ledgermq/harness';

test('an operator sees what is in quarantine, and deletes what is not needed', async (t) => {
  const directory = scratchFolder(t);
  const folder = join(directory, 'broker-a', 'log', 'quarantine');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(directory, 'broker-a', 'hard-state'), '');
  const surplus = join(folder, '00000000000000000000.log.at-96.surplus.1');
  const conflict = join(folder, '00000000000000000000.log.at-64.conflict.2');
  writeFileSync(surplus, 'x'.repeat(1_000));
  writeFileSync(conflict, 'y');
  const derived = join(directory, 'broker-a', 'derived', 'quarantine', '1.at-0.damaged.1', 'state-db');
  mkdirSync(derived, { recursive: true });
  writeFileSync(join(derived, 'LOG'), 'zz');

  const list = await runCli(['store', 'quarantine', directory, '--json']);
  t.deepEqual(list.json.map(({ reason, bytes }) => [reason, bytes]).sort(), [
    ['conflict', 1],
    ['damaged', 2],
    ['surplus', 1_000],
  ]);

  const wrong = await runCli(['store', 'quarantine', directory, '--delete', 'torn', '--yes']);
  t.is(wrong.code, 2);
  t.regex(wrong.stderr, /there is: conflict, damaged, surplus/);
  t.is((await runCli(['store', 'quarantine', directory, '--delete', 'surplus'])).code, 2, 'it needs --yes');
  t.true(existsSync(surplus));
  const deleted = await runCli(['store', 'quarantine', directory, '--delete', 'surplus', '--yes']);
  t.is(deleted.stdout, 'deleted 1 file with 1,000 bytes\n');
  t.deepEqual([existsSync(surplus), existsSync(conflict)], [false, true]);
  t.is((await runCli(['store', 'quarantine', tmpdir()])).code, 2);
});
