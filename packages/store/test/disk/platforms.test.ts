import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { scratchFolder } from '@ledgermq/harness';
import { Ballast } from '../../src/disk/ballast.ts';
import { dataLockFolder } from '../../src/disk/data-directory-lock.ts';
import { syncDirectory, syncDirectoryNow } from '../../src/disk/directory-sync.ts';
import { spaceOf } from '../../src/disk/disk-space.ts';

test('space is counted in fragments', (t) => {
  const blocks = { blocks: 1_000, bfree: 300, bavail: 200, bsize: 1_048_576, frsize: 4_096 };
  t.deepEqual(spaceOf(blocks), { freeBytes: 200 * 4_096, totalBytes: 900 * 4_096 });
});

test('a directory is opened for a sync everywhere but on Windows', async (t) => {
  const missing = 'a directory that does not exist';
  t.throws(() => syncDirectoryNow(missing, 'linux'), { code: 'ENOENT' });
  await t.throwsAsync(syncDirectory(missing, 'darwin'), { code: 'ENOENT' });
  t.notThrows(() => syncDirectoryNow(missing, 'win32'));
  await t.notThrowsAsync(syncDirectory(missing, 'win32'));
});

test('the ballast is dropped for a start on a full disk, and returns with the space', async (t) => {
  const directory = scratchFolder(t);
  mkdirSync(join(directory, dataLockFolder));
  let free = 0;
  const ballast = new Ballast({ freeBytes: () => free }, directory, {
    bytes: 300_000,
    freeBytesMin: 1_000_000,
  });
  const sizes: number[] = [];
  for (free of [2_000_000, 2_000_000, 0, 1_200_000, 2_000_000]) {
    await ballast.dropIfFull();
    await ballast.restore();
    sizes.push(statSync(join(directory, dataLockFolder, 'ballast'), { throwIfNoEntry: false })?.size ?? 0);
  }
  t.deepEqual(sizes, [300_000, 300_000, 0, 0, 300_000]);
});
