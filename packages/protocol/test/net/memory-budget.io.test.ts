import test from 'ava';
import * as fc from 'fast-check';

import { MemoryBudget } from '../../src/net/index.ts';
import type { MemoryHolder } from '../../src/net/index.ts';

class Holder implements MemoryHolder {
  readonly #budget: MemoryBudget;
  heldBytes = 0;
  progressMs = 0;
  evicted = 0;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  hold(bytes: number): void {
    this.heldBytes = bytes;
    this.#budget.update(this);
  }

  evict(): void {
    this.evicted += 1;
    this.heldBytes = 0;
  }
}

test('a new client gets memory, however many others do not read their responses', (t) => {
  const budget = new MemoryBudget(1_000_000);
  for (let i = 0; i < 200; i += 1) {
    const share = budget.share;
    t.true(share > 0);
    new Holder(budget).hold(Math.floor(share));
  }
  t.is(budget.evictions, 0);
  t.true(budget.used < budget.bytesMax);
});

test('when the budget is exhausted, large inactive users are evicted before active ones', (t) => {
  const budget = new MemoryBudget(1_000);
  const [stuck, busy, small] = [new Holder(budget), new Holder(budget), new Holder(budget)];
  stuck.hold(400);
  small.hold(10);
  busy.progressMs = 5_000;
  busy.hold(580);
  t.is(budget.evictions, 0);
  small.hold(30);
  t.deepEqual([stuck.evicted, busy.evicted, small.evicted], [1, 0, 0]);
  t.is(budget.used, 610);
});

test('optional memory is rejected when the budget is exhausted, and evicts nobody', (t) => {
  const budget = new MemoryBudget(1_000);
  const holder = new Holder(budget);
  holder.hold(600);
  t.true(budget.take(400));
  t.false(budget.take(1));
  budget.give(400);
  t.true(budget.take(1));
  t.is(holder.evicted, 0);
});

test('the total equals the sum of the parts and exceeds the limit only briefly', async (t) => {
  const steps = fc.array(fc.tuple(fc.nat(4), fc.nat(600), fc.boolean()), { maxLength: 60 });
  const property = fc.property(steps, (changes) => {
    const budget = new MemoryBudget(1_000);
    const holders = Array.from({ length: 5 }, () => new Holder(budget));
    for (const [at, bytes, leaves] of changes) {
      const holder = holders[at];
      if (holder === undefined) continue;
      if (leaves) {
        budget.leave(holder);
        holder.heldBytes = 0;
      } else {
        holder.hold(bytes);
      }
      t.is(
        budget.used,
        holders.reduce((sum, { heldBytes }) => sum + heldBytes, 0),
      );
      t.true(budget.used <= budget.bytesMax);
    }
  });
  await fc.assert(property, { seed: 11_041, numRuns: 300 });
});
