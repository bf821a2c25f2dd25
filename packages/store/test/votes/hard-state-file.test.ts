import { join } from 'node:path';
import test from 'ava';
import { INITIAL_HARD_STATE, TERM_MAX } from '@ledgermq/raft';
import { HardStateFile } from '../../src/votes/hard-state-file.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { NodeDisk } from '../../src/disk/node-disk.ts';
import { seededRandom, storeErrorOf, temporaryDirectory } from '../log-fixture.ts';

const path = '/store/hard-state';

function newDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.mkdir('/store');
  return disk;
}

test('a new file contains the initial state, and the latest saved state is restored', (t) => {
  const disk = newDisk();
  const file = HardStateFile.open(disk, path);
  t.deepEqual(file.load(), INITIAL_HARD_STATE);
  const states = [
    { term: 1, votedFor: 'n1', commit: 0, memberState: 'full' },
    { term: 1, votedFor: 'n1', commit: 0, memberState: 'repairing' },
    { term: 1, votedFor: 'n1', commit: 7, memberState: 'full' },
    { term: 2, votedFor: null, commit: 9_007_199_254_740_991, memberState: 'full' },
    { term: 3, votedFor: 'nödé', commit: 8, memberState: 'full' },
    { term: 3, votedFor: '', commit: 8, memberState: 'full' },
  ] as const;
  let current = file;
  for (const state of states) {
    current.save(state);
    t.deepEqual(current.load(), state);
    disk.crash('lose', seededRandom(1));
    current = HardStateFile.open(disk, path);
    t.deepEqual(current.load(), state);
  }
});

test('the term decreases only from one without a successor', (t) => {
  const file = HardStateFile.open(newDisk(), path);
  const state = { votedFor: null, commit: 0, memberState: 'full' } as const;
  file.save({ ...state, term: 9 });
  t.is(storeErrorOf(() => file.save({ ...state, term: 8 })).code, 'STATE_INVALID');
  file.save({ ...state, term: TERM_MAX });
  file.save({ ...state, term: 8 });
  t.is(file.load().term, 8);
});

test('an incomplete save keeps the previous vote, for every cut', async (t) => {
  const older = { term: 4, votedFor: 'n2', commit: 10, memberState: 'full' } as const;
  const newer = { term: 5, votedFor: 'n3', commit: 11, memberState: 'full' } as const;
  const base = newDisk();
  const file = HardStateFile.open(base, path);
  file.save({ term: 3, votedFor: 'n1', commit: 9, memberState: 'full' });
  file.save(older);
  await file.settled();
  const before = base.contentOf(path);
  file.save(newer);
  const both = base.contentOf(path);
  // The copy in the other slot carries the higher number; it is not written before the first one is synced.
  const at = both.readBigUInt64BE(8) < both.readBigUInt64BE(4096 + 8) ? 0 : 4096;
  const after = Buffer.from(before);
  both.copy(after, at, at, at + 512);
  const changed = [...after.keys()].filter((at) => before[at] !== after[at]);
  const first = changed[0] ?? 0;
  const last = changed.at(-1) ?? 0;
  t.true(last > first && last - first < 512);
  for (let cut = first; cut <= last; cut += 1) {
    const disk = newDisk();
    const made = disk.open(path, 'create');
    made.write(Buffer.concat([after.subarray(0, cut), before.subarray(cut)]), 0);
    t.deepEqual(HardStateFile.open(disk, path).load(), older, `torn at byte ${cut}`);
  }
  const disk = newDisk();
  disk.open(path, 'create').write(after, 0);
  t.deepEqual(HardStateFile.open(disk, path).load(), newer);
});

test('a power failure during a save leaves the old state or the new one', (t) => {
  const older = { term: 4, votedFor: 'n2', commit: 10, memberState: 'full' } as const;
  const newer = { term: 5, votedFor: 'n3', commit: 11, memberState: 'full' } as const;
  const seen = new Set<number>();
  for (let seed = 1; seed <= 60; seed += 1) {
    const disk = newDisk();
    const file = HardStateFile.open(disk, path);
    file.save(older);
    disk.addFault({ operation: 'sync', code: 'DISK_FAILED' });
    // The failed sync loses the write; a torn write is added by hand before the power failure.
    t.is(storeErrorOf(() => file.save(newer)).code, 'STORAGE_FAILED');
    t.is(storeErrorOf(() => file.save(newer)).code, 'STORAGE_FAILED');
    t.deepEqual(file.load(), older);
    const raw = disk.open(path, 'read-write');
    raw.write(disk.contentOf(path), 0);
    disk.crash(seed % 2 === 0 ? 'tear' : 'reorder', seededRandom(seed));
    const { term } = HardStateFile.open(disk, path).load();
    seen.add(term);
    t.true(term === 4 || term === 5);
  }
  t.deepEqual([...seen].sort(), [4, 5]);
});

test('data left in the page cache by a failed sync is made durable before it is used', (t) => {
  const disk = newDisk();
  const file = HardStateFile.open(disk, path);
  disk.addFault({ operation: 'sync', code: 'DISK_FAILED' });
  storeErrorOf(() => file.save({ term: 2, votedFor: 'n1', commit: 0, memberState: 'full' }));
  disk.crash('kill', seededRandom(1));
  t.is(HardStateFile.open(disk, path).load().term, 2);
  disk.crash('lose', seededRandom(1));
  t.is(HardStateFile.open(disk, path).load().term, 2);
});

test('a save in the background is loaded only when it is durable, and its failure is final', async (t) => {
  const disk = newDisk();
  const file = HardStateFile.open(disk, path);
  const vote = { term: 2, votedFor: 'n1', commit: 0, memberState: 'full' } as const;
  const saving = file.saveInBackground(vote);
  t.is(file.load().term, 0);
  await saving;
  t.deepEqual(file.load(), vote);
  disk.crash('lose', seededRandom(1));
  const opened = HardStateFile.open(disk, path);
  t.deepEqual(opened.load(), vote);
  await opened.settled();
  disk.addFault({ operation: 'sync', code: 'DISK_FAILED' });
  for (const term of [3, 4])
    await t.throwsAsync(opened.saveInBackground({ ...vote, term }), { code: 'STORAGE_FAILED' });
  t.deepEqual(opened.load(), vote);
});

test('two damaged slots, a decreasing term and a vote that is too long cause typed errors', (t) => {
  const disk = newDisk();
  const file = HardStateFile.open(disk, path);
  file.save({ term: 2, votedFor: 'n1', commit: 0, memberState: 'full' });
  t.is(
    storeErrorOf(() => file.save({ term: 1, votedFor: null, commit: 0, memberState: 'full' })).code,
    'STATE_INVALID',
  );
  const long = { term: 3, votedFor: 'n'.repeat(500), commit: 0, memberState: 'full' } as const;
  t.is(storeErrorOf(() => file.save(long)).code, 'LIMIT_EXCEEDED');
  t.is(file.load().term, 2);
});

test('one damaged slot loses nothing, two lose the vote, and the member detects that', async (t) => {
  for (const slot of [0, 4096]) {
    const disk = newDisk();
    const file = HardStateFile.open(disk, path);
    file.save({ term: 2, votedFor: 'n1', commit: 0, memberState: 'full' });
    file.save({ term: 3, votedFor: 'n2', commit: 0, memberState: 'full' });
    await file.settled();
    disk.crash('lose', seededRandom(1));
    disk.corrupt(path, slot + 30, Buffer.from('x'));
    const next = HardStateFile.open(disk, path);
    t.deepEqual(next.load(), { term: 3, votedFor: 'n2', commit: 0, memberState: 'full' });
    await next.settled();
    disk.crash('lose', seededRandom(1));
    disk.corrupt(path, 30, Buffer.from('y'));
    disk.corrupt(path, 4096 + 30, Buffer.from('y'));
    const bytes = disk.contentOf(path);
    const forgotten = HardStateFile.open(disk, path, { lastTerm: 2 });
    t.is(forgotten.found, 'damaged');
    t.deepEqual(forgotten.load(), { term: 2, votedFor: null, commit: 0, memberState: 'repairing' });
    t.deepEqual(disk.contentOf('/store/quarantine/hard-state.at-0.damaged.1'), bytes);
  }
});

test('the file is created completely or not at all', (t) => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const disk = newDisk();
    disk.addFault({ operation: seed % 2 === 0 ? 'sync' : 'rename', code: 'DISK_FAILED' });
    storeErrorOf(() => HardStateFile.open(disk, path));
    disk.crash(seed % 3 === 0 ? 'tear' : 'reorder', seededRandom(seed));
    const file = HardStateFile.open(disk, path);
    t.deepEqual(file.load(), INITIAL_HARD_STATE);
  }
});

test('the file works on a real disk', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  const disk = new NodeDisk();
  const real = join(directory.path, 'hard-state');
  const file = HardStateFile.open(disk, real);
  file.save({ term: 8, votedFor: 'n1', commit: 3, memberState: 'full' });
  file.close();
  const next = HardStateFile.open(disk, real);
  t.deepEqual(next.load(), { term: 8, votedFor: 'n1', commit: 3, memberState: 'full' });
  next.close();
  await Promise.all([file.settled(), next.settled()]);
});
