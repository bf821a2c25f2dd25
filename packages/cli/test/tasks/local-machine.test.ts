import { statSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { scratchFolder, testIf } from '@ledgermq/harness';
import { localMachine } from '../../src/tasks/backup/local-machine.ts';

const onUnix = testIf(test, process.platform !== 'win32', 'file modes');

onUnix('only its owner can enter a directory that a backup or a restore creates', async (t) => {
  const parent = scratchFolder(t);
  const lock = await localMachine().lock(join(parent, 'data'));
  await lock.release();
  t.is(statSync(join(parent, 'data')).mode & 0o777, 0o700);
});
