import test from 'ava';
import { HeapGrowth } from '../../src/program/heap-growth.ts';

function percentsAfter(cpuShares: readonly number[], growth = new HeapGrowth()): number[] {
  return cpuShares.map((share) => {
    growth.sample(share);
    return growth.percent;
  });
}

test('the heap may grow from the first second of a load, through its pauses, and until soon after it', (t) => {
  const percents = percentsAfter([0.01, 0.4, 0.4, 0, 0, 0.4, ...Array<number>(10).fill(0.01)]);
  t.deepEqual(percents.slice(0, 6), [0, 400, 400, 400, 400, 400]);
  t.is(percents.at(-1), 0);
});

test('a full collection or a scrape does not make a quiet server busy', (t) => {
  t.deepEqual(new Set(percentsAfter([0.02, 0.02, 0.02, 0.12, 0.02])), new Set([0]));
});

test('a server with little memory limits the growth', (t) => {
  t.deepEqual(percentsAfter([1], new HeapGrowth(300)), [300]);
});
