import { deflateSync } from 'node:zlib';
import test from 'ava';
import { FrameGate, Reservations, reservedBody, SysFlag, type Reservation } from '@ledgermq/protocol';
import { MemoryBudget, nodeNet } from '@ledgermq/protocol/net';
import { TestClock } from './test-clock.ts';

const MIB = 1024 * 1024;

/** Large reservations may have 112 MiB. */
function world() {
  const [budget, clock] = [new MemoryBudget(128 * MIB), new TestClock()];
  const reservations = new Reservations(budget, clock);
  const take = (mib: number, owner?: string): Reservation | null => {
    const one = reservations.open(owner);
    return one.resize(mib * MIB) ? one : null;
  };
  return { budget, clock, take };
}

test('large reservations leave room for small ones, and one owner for others', (t) => {
  const { take } = world();
  const results = [take(70, 'a'), take(2, 'a'), take(42, 'b'), take(2, 'c'), take(1, 'a')];
  t.deepEqual(results.map(Boolean), [true, false, true, false, true]);
});

test('a waiting reservation is overtaken only within the room that it does not need', async (t) => {
  const { take, clock } = world();
  const first = take(50);
  const waiting = take(0)?.resizeWithin(64 * MIB, 1_000);
  t.deepEqual([take(40), take(10), take(8)].map(Boolean), [true, false, true]);
  first?.release();
  clock.advance(20);
  t.true(await waiting);
});

test('a wait ends at its time, at its release, and at once if it is hopeless', async (t) => {
  const { take, clock, budget } = world();
  const [first, late, released, third] = [take(60), take(20), take(2), take(20)];
  const waits = [late, released].map(async (one) => one?.resizeWithin(64 * MIB, 1_000));
  t.false(await third?.resizeWithin(64 * MIB, 1_000), 'those that wait hold too much');
  t.false(await take(0)?.resizeWithin(113 * MIB, 1_000));
  released?.release();
  t.false(await waits[1]);
  clock.advance(1_000);
  t.false(await waits[0]);
  for (const one of [first, late, released, third]) one?.release();
  t.false(first?.resize(1));
  t.deepEqual([budget.used, clock.timerCount], [0, 0]);
});

test('large frames take turns within half of the budget, and one is read even if that is full', (t) => {
  const { budget } = world();
  const gate = new FrameGate(budget);
  const admitted: number[] = [];
  const leaves = [0, 1, 2, 3, 4].map((i) => gate.enter(16 * MIB, () => admitted.push(i)));
  t.deepEqual(admitted, [0, 1]);
  budget.take(64 * MIB);
  for (const i of [2, 0, 1]) leaves[i]?.();
  t.deepEqual(admitted, [0, 1, 3]);
  for (const leave of leaves) leave();
  t.is(budget.used, 64 * MIB);
});

/** One literal, and a match that repeats it. */
function lz4Zeros(bytes: number): Buffer {
  const more = bytes - 20;
  const block = Buffer.concat([
    Buffer.from([0x1f, 0, 1, 0]),
    Buffer.alloc(Math.floor(more / 255), 255),
    Buffer.from([more % 255, 0]),
  ]);
  const head = Buffer.from('04224d1860707300000000', 'hex');
  head.writeUInt32LE(block.length, 7);
  return Buffer.concat([head, block, Buffer.alloc(4)]);
}

for (const [name, flag, zeros] of [
  ['zlib', SysFlag.COMPRESSION_ZLIB, (bytes: number) => deflateSync(Buffer.alloc(bytes), { level: 1 })],
  ['LZ4', SysFlag.COMPRESSION_LZ4, lz4Zeros],
] as const) {
  test(`a ${name} body is decompressed only into reserved memory`, async (t) => {
    let reserved = 0;
    const read = (body: Buffer, room: number): Promise<Buffer | null> => {
      const reserve = (bytes: number): Promise<boolean> => {
        if (bytes <= room) reserved = bytes;
        return Promise.resolve(bytes <= room);
      };
      return reservedBody({ body, sysFlag: SysFlag.COMPRESSED | flag }, reserve, nodeNet.clock);
    };
    for (const bytes of [100, MIB / 4, MIB / 4 + 1, 4 * MIB]) {
      t.true((await read(zeros(bytes), 4 * MIB))?.equals(Buffer.alloc(bytes)));
      t.is(reserved, bytes);
    }
    t.is(await read(zeros(4 * MIB + 1), 4 * MIB), null);
    await t.throwsAsync(read(zeros(32 * MIB + 1), Infinity), { message: /more than 33554432 bytes/ });
    await t.throwsAsync(read(zeros(MIB).subarray(0, -9), Infinity), { any: true });
    t.is(reserved, 0);
  });
}
