import test from 'ava';
import * as fc from 'fast-check';
import { openDerivedState } from '../../src/state/derived-state.ts';
import type { DerivedState } from '../../src/state/derived-state.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryLevel } from '../../testing/memory-level.ts';
import { QueueUnits } from '../../src/consume-queue/queue-units.ts';
import { DIRECTORY, FOLDER, appendUnit, readUnits, tinyLimits, unitAt } from '../derived-fixture.ts';

interface Opened {
  readonly disk: MemoryDisk;
  readonly level: MemoryLevel;
  readonly state: DerivedState;
}

async function open(settings: typeof tinyLimits = tinyLimits): Promise<Opened> {
  const disk = new MemoryDisk();
  const level = new MemoryLevel();
  const ports = { disk, level: () => level.connect(), immediate: queueMicrotask };
  return { disk, level, state: await openDerivedState(ports, DIRECTORY, settings) };
}

test('units are read as they were appended, with the limits of every field', async (t) => {
  const { state } = await open();
  const units = [
    { address: 0, size: 0, tagsCode: 0, storeTimestamp: 0 },
    { address: Number.MAX_SAFE_INTEGER, size: 2 ** 32 - 1, tagsCode: -(2 ** 31), storeTimestamp: 2 ** 32 },
    { address: 2 ** 32 - 1, size: 91, tagsCode: 2 ** 31 - 1, storeTimestamp: Number.MAX_SAFE_INTEGER },
  ];
  for (const unit of units) appendUnit(state.consumeQueues, 5, unit);
  t.deepEqual(readUnits(state.consumeQueues, 5, 0), units);
  t.is(state.consumeQueues.queueCount, 6);
});

test('a rejected append changes nothing', async (t) => {
  const { state } = await open();
  const { consumeQueues } = state;
  appendUnit(consumeQueues, 0, unitAt(0, 0));
  const refused: readonly (readonly [number, number, number, number, number, string])[] = [
    [0, 0, 1, 1, 1, 'INDEX_RANGE'],
    [0, 2, 1, 1, 1, 'INDEX_RANGE'],
    [0, 1, -1, 1, 1, 'INDEX_RANGE'],
    [0, 1, 2 ** 53, 1, 1, 'INDEX_RANGE'],
    [0, 1, 1.5, 1, 1, 'INDEX_RANGE'],
    [0, 1, 1, 2 ** 32, 1, 'INDEX_RANGE'],
    [0, 1, 1, 1, Number.NaN, 'INDEX_RANGE'],
    [1000, 0, 1, 1, 1, 'LIMIT_EXCEEDED'],
    [-1, 0, 1, 1, 1, 'INDEX_RANGE'],
  ];
  for (const [queueNumber, offset, address, size, time, code] of refused) {
    t.throws(() => consumeQueues.append(queueNumber, offset, address, size, 0, time), { code });
  }
  t.deepEqual(readUnits(consumeQueues, 0, 0), [unitAt(0, 0)]);
  t.is(consumeQueues.queueCount, 1);
});

test('a read stops at the ends of the queue, of the target and of the count', async (t) => {
  const { state } = await open();
  const { consumeQueues } = state;
  for (let offset = 0; offset < 600; offset += 1) appendUnit(consumeQueues, 1, unitAt(1, offset));
  consumeQueues.setMinOffset(1, 300);
  const target = new QueueUnits(64);
  const counts: readonly (readonly [number, number, number])[] = [
    [300, 10, 10],
    [300, 1000, 64],
    [590, 64, 10],
    [600, 5, 0],
    [700, 5, 0],
    [299, 5, 0],
    [-1, 5, 0],
    [400, 0, 0],
    [400, -3, 0],
  ];
  for (const [from, count, expected] of counts) t.is(consumeQueues.read(1, from, count, target), expected);
  t.is(consumeQueues.read(2, 0, 5, target), 0);
  t.throws(() => consumeQueues.setMinOffset(1, 601), { code: 'INDEX_RANGE' });
  consumeQueues.setMinOffset(1, 10);
  t.is(consumeQueues.minOffset(1), 300);
});

test('findByTime is exact if timestamps do not decrease, including equal ones', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat(2), { maxLength: 700 }),
      fc.nat(100),
      fc.array(fc.nat(1500), { minLength: 1, maxLength: 20 }),
      async (steps, skipped, times) => {
        const { state } = await open();
        let time = 5;
        const stamps = steps.map((step) => (time += step));
        stamps.forEach((stamp, offset) => {
          appendUnit(state.consumeQueues, 0, unitAt(0, offset, stamp));
        });
        const min = Math.min(skipped, stamps.length);
        state.consumeQueues.setMinOffset(0, min);
        for (const wanted of [...times, ...stamps.slice(0, 3)]) {
          const held = stamps.map((stamp, offset) => ({ stamp, offset })).slice(min);
          const lower = held.find(({ stamp }) => stamp >= wanted)?.offset ?? stamps.length;
          const upper = held.findLast(({ stamp }) => stamp <= wanted)?.offset ?? min;
          t.is(state.consumeQueues.findByTime(0, wanted, 'LOWER'), lower);
          t.is(state.consumeQueues.findByTime(0, wanted, 'UPPER'), upper);
        }
      },
    ),
    { seed: 4_062, numRuns: 40 },
  );
});

test('findByTime returns a boundary if timestamps decrease', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.nat(30), { minLength: 1, maxLength: 60 }), fc.nat(32), async (stamps, wanted) => {
      const { state } = await open();
      stamps.forEach((stamp, offset) => {
        appendUnit(state.consumeQueues, 0, unitAt(0, offset, stamp));
      });
      const lower = state.consumeQueues.findByTime(0, wanted, 'LOWER');
      t.true(lower === stamps.length || (stamps[lower] as number) >= wanted);
      t.true(lower === 0 || (stamps[lower - 1] as number) < wanted);
      const upper = state.consumeQueues.findByTime(0, wanted, 'UPPER');
      t.true(upper === 0 || (stamps[upper] as number) <= wanted);
      t.true(upper === stamps.length - 1 || (stamps[upper + 1] as number) > wanted || upper === 0);
    }),
    { seed: 4_063, numRuns: 60 },
  );
});

test('findByAddress finds the first offset after the start of the log was deleted', async (t) => {
  const { state } = await open();
  for (let offset = 0; offset < 500; offset += 1) appendUnit(state.consumeQueues, 0, unitAt(0, offset));
  t.is(state.consumeQueues.findByAddress(0, 0), 0);
  t.is(state.consumeQueues.findByAddress(0, 300_000), 300);
  t.is(state.consumeQueues.findByAddress(0, 300_001), 301);
  t.is(state.consumeQueues.findByAddress(0, 2 ** 40), 500);
});

test('modified pages cause a checkpoint at their limit and never exceed twice the limit', async (t) => {
  const { state } = await open();
  const { consumeQueues } = state;
  const limit = tinyLimits.queueDirtyBytesMax ?? 0;
  let demandedAt = -1;
  for (let number = 0; number < 5000; number += 1) {
    const queueNumber = number % 50;
    appendUnit(consumeQueues, queueNumber, unitAt(queueNumber, Math.floor(number / 50)));
    if (consumeQueues.needsCheckpoint && demandedAt < 0) demandedAt = consumeQueues.dirtyBytes;
    t.true(consumeQueues.dirtyBytes <= limit * 2);
  }
  t.is(demandedAt, limit);
  appendUnit(consumeQueues, 0, unitAt(0, 100));
  await state.checkpoint({ appliedIndex: 1, puts: [], deletes: [] });
  t.false(consumeQueues.needsCheckpoint);
  // The last pages are still filling up; those that get no more units are written by the next checkpoint.
  t.true(consumeQueues.dirtyBytes > 0);
  await state.checkpoint({ appliedIndex: 2, puts: [], deletes: [] });
  t.is(consumeQueues.dirtyBytes, 0);
  for (let queueNumber = 0; queueNumber < 50; queueNumber += 1) {
    const length = queueNumber === 0 ? 101 : 100;
    const expected = Array.from({ length }, (_, offset) => unitAt(queueNumber, offset));
    t.deepEqual(readUnits(consumeQueues, queueNumber, 0), expected);
  }
});

test('the units of a queue are written to its own block only when they fill a page', async (t) => {
  const settings = { ...tinyLimits, queueCacheBytesMax: 4096 * 384, queueDirtyBytesMax: 1024 * 384 };
  const opened = await open(settings);
  const { disk, level } = opened;
  let { state } = opened;
  const ports = { disk, level: () => level.connect(), immediate: queueMicrotask };
  const queues = 200;
  const inPlace = (): number => disk.contentOf(`${FOLDER}/queue-index.dat`).length;
  const empty = inPlace();
  let appliedIndex = 0;
  const checkpoint = async (): Promise<void> => {
    appliedIndex += 1;
    await state.checkpoint({ appliedIndex, puts: [], deletes: [] });
  };
  for (let round = 0; round < 15; round += 1) {
    for (let queue = 0; queue < queues; queue += 1)
      appendUnit(state.consumeQueues, queue, unitAt(queue, round));
    await checkpoint();
    t.is(inPlace(), empty);
    if (round % 4 > 0) continue;
    await state.close();
    state = await openDerivedState(ports, DIRECTORY, settings);
    for (let queue = 0; queue < queues; queue += 1) {
      const expected = Array.from({ length: round + 1 }, (_, offset) => unitAt(queue, offset));
      t.deepEqual(readUnits(state.consumeQueues, queue, 0), expected);
    }
  }
  appendUnit(state.consumeQueues, 7, unitAt(7, 15));
  await checkpoint();
  t.true(inPlace() > empty, 'a full page, and the others because nothing was added to them');
  await state.close();
  state = await openDerivedState(ports, DIRECTORY, settings);
  t.is(state.consumeQueues.dirtyBytes, 0);
  for (let queue = 0; queue < queues; queue += 1) {
    state.consumeQueues.verify(queue);
    const expected = Array.from({ length: queue === 7 ? 16 : 15 }, (_, offset) => unitAt(queue, offset));
    t.deepEqual(readUnits(state.consumeQueues, queue, 0), expected);
  }
});
