import test from 'ava';
import { EarlyCollection } from '../../src/program/heap-growth.ts';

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
