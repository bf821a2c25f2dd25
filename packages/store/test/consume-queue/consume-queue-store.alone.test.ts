import test from 'ava';
import { openDerivedState } from '../../src/state/derived-state.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryLevel } from '../../testing/memory-level.ts';
import { DIRECTORY, appendUnit, readUnits, unitAt } from '../derived-fixture.ts';

test('twenty thousand queues need little more memory than the cache, and survive a restart', async (t) => {
  const cacheBytes = 4 * 1024 * 1024;
  const settings = {
    queueCountMax: 20_000,
    queueCacheBytesMax: cacheBytes,
    queueDirtyBytesMax: cacheBytes / 4,
    uniqKeyCountMax: 16,
  };
  const level = new MemoryLevel();
  const ports = { disk: new MemoryDisk(), level: () => level.connect(), immediate: queueMicrotask };
  const state = await openDerivedState(ports, DIRECTORY, settings);
  const before = process.memoryUsage().arrayBuffers;
  for (let round = 0; round < 3; round += 1) {
    for (let queueNumber = 0; queueNumber < 20_000; queueNumber += 1) {
      appendUnit(state.consumeQueues, queueNumber, unitAt(queueNumber, round));
    }
    t.true(state.consumeQueues.cachedBytes <= cacheBytes + 1024 * 384);
  }
  await state.checkpoint({ appliedIndex: 1, puts: [], deletes: [] });
  // The memory disk itself holds a sparse file of 20,000 blocks; what is left is the index.
  const records = level.dump();
  t.is(records.filter(([key]) => key.startsWith('71')).length, Math.ceil(20_000 / 64));
  t.true(records.reduce((sum, [, value]) => sum + value.length / 2, 0) < 20_000 * 30);
  t.true(process.memoryUsage().arrayBuffers - before < 20_000 * 6144 * 6);
  await state.close();
  const reopened = await openDerivedState(ports, DIRECTORY, settings);
  for (let queueNumber = 0; queueNumber < 20_000; queueNumber += 97) {
    const expected = [0, 1, 2].map((offset) => unitAt(queueNumber, offset));
    t.deepEqual(readUnits(reopened.consumeQueues, queueNumber, 0), expected);
  }
});
