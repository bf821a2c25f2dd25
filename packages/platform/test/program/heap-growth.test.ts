import test from 'ava';
import { EarlyCollection, GarbageLimit } from '../../src/program/heap-growth.ts';

function collectsEarly(cpuShares: readonly number[]): boolean[] {
  const early = new EarlyCollection();
  return cpuShares.map((share) => early.afterSecond(share) > 0);
}

test('the heap may grow from the first second of a load, and through its pauses', (t) => {
  t.deepEqual(collectsEarly([0.03, 0.4, 0, 0, 0.4]), [true, false, false, false, false]);
});

test('a server is quiet again within half a minute after a load, also on a slow machine', (t) => {
  t.true(collectsEarly([2, ...Array<number>(30).fill(0.07)]).at(-1));
});

test('the garbage of a large heap is limited, and a small heap keeps all its room', (t) => {
  const limit = new GarbageLimit(160, 400);
  // Garbage alone changes nothing. Each fall shows what has survived a collection.
  const used = [20, 100, 40, 200, 80, 240, 200, 1_500, 1_000, 30];
  t.deepEqual(
    used.map((bytes) => limit.afterSecond(bytes)),
    [0, 0, 0, 0, 50, 50, 25, 25, 25, 0],
  );
});
