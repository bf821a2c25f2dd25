import test from 'ava';
import * as fc from 'fast-check';
import type { FrozenTimers } from '../../src/timers/frozen-timers.ts';
import { TimerIndex } from '../../src/timers/timer-index.ts';

const SEED = 20_261_222;

type Timer = readonly [due: number, address: number, key: number];

type Step =
  | { readonly type: 'add'; readonly due: number }
  | { readonly type: 'remove'; readonly place: number }
  | { readonly type: 'remove-due'; readonly to: number }
  | { readonly type: 'checkpoint'; readonly restarts: boolean }
  /** Starts or continues a snapshot. */
  | { readonly type: 'freeze' | 'read' };

const steps = fc.array(
  fc.oneof(
    { weight: 12, arbitrary: fc.record({ type: fc.constant('add' as const), due: fc.nat(200) }) },
    { weight: 4, arbitrary: fc.record({ type: fc.constant('remove' as const), place: fc.nat(10_000) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant('remove-due' as const), to: fc.nat(60) }) },
    {
      weight: 1,
      arbitrary: fc.record({ type: fc.constant('checkpoint' as const), restarts: fc.boolean() }),
    },
    { weight: 1, arbitrary: fc.constantFrom<Step>({ type: 'freeze' }, { type: 'read' }, { type: 'read' }) },
  ),
  { minLength: 500, maxLength: 4_000, size: 'max' },
);

function compare([due, address]: Timer, [otherDue, otherAddress]: Timer): number {
  return due - otherDue || address - otherAddress;
}

/** A snapshot that is being written. */
class Snapshot {
  readonly #index: TimerIndex;
  readonly #view: FrozenTimers;
  readonly #expected: readonly Timer[];
  readonly #seen: Timer[] = [];

  constructor(index: TimerIndex, expected: readonly Timer[]) {
    this.#index = index;
    this.#view = index.freeze();
    this.#expected = [...expected].sort(compare);
  }

  /** False when it is complete. */
  read(): boolean {
    const more = this.#view.visitSome((due, address, key) => {
      this.#seen.push([due, address, key]);
      return true;
    });
    if (more) return true;
    this.#index.release(this.#view);
    if (JSON.stringify(this.#seen) !== JSON.stringify(this.#expected))
      throw new Error('a snapshot differs from the last checkpoint');
    return false;
  }
}

/** Runs the steps against a sorted list; returns what the checkpoints wrote, as a sorted list too. */
function follows(all: readonly Step[]): void {
  let index = new TimerIndex();
  let model: Timer[] = [];
  const durable = new Map<number, Timer>();
  let snapshots: Snapshot[] = [];
  let address = 0;
  const removeAll = (removed: readonly Timer[]): void => {
    for (const [due, at] of removed) if (!index.remove(due, at)) throw new Error(`${due}/${at} is missing`);
    model = model.filter((timer) => !removed.includes(timer));
  };
  for (const step of all) {
    switch (step.type) {
      case 'add':
        address += 100;
        index.add(step.due, address, address % 7);
        model.push([step.due, address, address % 7]);
        break;
      case 'remove':
        if (model.length > 0) removeAll([model[step.place % model.length] as Timer]);
        break;
      case 'remove-due':
        removeAll(model.filter(([due]) => due <= step.to));
        break;
      case 'checkpoint': {
        const { added, removed } = index.takeChanges();
        removed.visit(0, removed.count, (_due, at) => {
          if (!durable.delete(at)) throw new Error(`${at} is removed and was never written`);
        });
        added.visit(0, added.count, (due, at, key) => durable.set(at, [due, at, key]));
        const written = [...durable.values()].sort(compare);
        if (JSON.stringify(written) !== JSON.stringify([...model].sort(compare)))
          throw new Error('the checkpoint does not contain what waits');
        if (!step.restarts) break;
        index = new TimerIndex();
        for (const [due, at, key] of written) index.restore(due, at, key);
        break;
      }
      case 'freeze':
        snapshots.push(new Snapshot(index, [...durable.values()]));
        break;
      case 'read':
        snapshots = snapshots.filter((snapshot) => snapshot.read());
    }
    if (index.size !== model.length) throw new Error('the sizes differ');
  }
  while (snapshots.length > 0) snapshots = snapshots.filter((snapshot) => snapshot.read());
  model.sort(compare);
  const visited: Timer[] = [];
  index.visit(20, 150, (due, at, key) => {
    visited.push([due, at, key]);
    return true;
  });
  const expected = model.filter(([due]) => due >= 20 && due <= 150);
  if (JSON.stringify(visited) !== JSON.stringify(expected)) throw new Error('the visits differ');
  if (index.nextDue !== (model[0]?.[0] ?? Infinity)) throw new Error('the next due times differ');
  const lowest = model.reduce((least, [, at]) => Math.min(least, at), Infinity);
  if (index.lowestAddress() !== lowest) throw new Error('the lowest addresses differ');
  if (model.some(([due, at]) => !index.has(due, at)) || index.has(5, 1)) throw new Error('has() is wrong');
}

test('the index does what a sorted list does, and checkpoints contain what waits', async (t) => {
  await fc.assert(fc.property(steps, follows), { seed: SEED, numRuns: 100 });
  t.pass();
});
