import test from 'ava';
import { levelError } from '../../src/disk/level-error.ts';

function thrown(message: string, code = 'LEVEL_IO_ERROR'): Error {
  const cause = Object.assign(new Error(message), { code });
  return Object.assign(new Error('Database failed to open', { cause }), { code: 'LEVEL_DATABASE_NOT_OPEN' });
}

test('only errors about the files themselves count as damage', (t) => {
  const cases: [string, string, string?][] = [
    ['locked', 'IO error: lock /d/LOCK: Resource temporarily unavailable', 'LEVEL_LOCKED'],
    ['locked', 'IO error: lock /d/LOCK: already held by process'],
    ['locked', 'IO error: LockFile D:\\d\\LOCK: The process cannot access the file', 'LEVEL_LOCKED'],
    ['environment', 'IO error: lock /d/LOCK: No locks available', 'LEVEL_LOCKED'],
    ['environment', 'IO error: /d/MANIFEST-000004: Too many open files'],
    ['environment', 'IO error: /d/000005.log: Permission denied'],
    ['full', 'IO error: /d/000005.log: No space left on device'],
    ['environment', 'IO error: /d/000005.log: No file descriptors available'],
    ['environment', 'IO error: /d/000005.log: Out of memory'],
    ['environment', 'IO error: lock /d/LOCK: Not supported', 'LEVEL_LOCKED'],
    ['environment', 'IO error: D:\\d/CURRENT: The system cannot open the file.\r\n'],
    ['environment', 'IO error: RenameFile D:\\d/000002.dbtmp D:\\d/CURRENT: Access is denied.\r\n'],
    ['full', 'IO error: /d/000005.log: Quota exceeded'],
    ['full', 'IO error: /d/000005.log: Disc quota exceeded'],
    ['full', 'IO error: D:\\d/000005.log: There is not enough space on the disk.\r\n'],
    ['damage', 'IO error: D:\\d/MANIFEST-000004: The system cannot find the file specified.\r\n'],
    ['damage', 'IO error: /d/000005.ldb: Input/output error'],
    ['damage', 'Corruption: 1 missing files; e.g.: /d/000005.ldb', 'LEVEL_CORRUPTION'],
  ];
  for (const [kind, message, code] of cases) {
    t.deepEqual(levelError(thrown(message, code)), { kind, message });
  }
});
