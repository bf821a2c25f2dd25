import test from 'ava';
import { EntryPacing } from '../../../src/replica/propose/entry-pacing.ts';

/** Commits take 6 ms. Returns for each whether the next entry then waits for callers. */
function waitsAfter(commits: number, callersAt: (commit: number, hasWaited: boolean) => number): boolean[] {
  const pacing = new EntryPacing();
  let hasWaited = false;
  return Array.from({ length: commits }, (_, commit) => {
    const callers = callersAt(commit, hasWaited);
    pacing.proposed(callers, 0);
    pacing.committed(6, callers);
    pacing.drained(0, 6);
    hasWaited = pacing.waitsFor(1, 0, true, 6) === 'callers';
    return hasWaited;
  });
}

test('callers in a closed loop are waited for, also on a slow disk and beside the duties of the master', (t) => {
  const waits = waitsAfter(100, (commit) => (commit % 7 === 0 ? 9 : 8));
  t.is(waits.indexOf(true), 3);
  t.is(waits.lastIndexOf(false), 2);
});

test('senders that keep a rhythm are hardly ever waited for, and a closed loop after them is found', (t) => {
  const waits = waitsAfter(1_200, (commit, hasWaited) => (commit < 1_000 && hasWaited ? 18 : 12));
  t.true(waits.slice(0, 1_000).filter(Boolean).length < 20);
  t.true(waits.slice(1_100).every(Boolean));
});

test('two callers are a closed loop, but a lone caller beside a duty of the master is not', (t) => {
  t.true(waitsAfter(20, () => 2).at(-1));
  t.false(waitsAfter(20, (commit) => (commit % 3 === 0 ? 1 : 2)).includes(true));
});

test('a disk that becomes slow under load is not taken for a lack of processors', (t) => {
  const overlapsAfter = (fastestSyncMs: number): boolean => {
    const pacing = new EntryPacing();
    pacing.committed(1, 1);
    for (let i = 0; i < 32; i += 1) {
      pacing.proposed(12, 0);
      pacing.synced(i === 7 ? fastestSyncMs : 4);
      pacing.committed(6, 20 + 8 * (i % 2));
    }
    return pacing.overlaps;
  };
  t.deepEqual([overlapsAfter(4), overlapsAfter(0.5)], [true, false]);
});

test('a burst does not wait for a caller that only the burst before it had', (t) => {
  const pacing = new EntryPacing();
  for (let commit = 0; commit < 20; commit++) {
    const callers = 2 + (commit % 2);
    t.is(pacing.waitsFor(callers, 0, true, 6), 'nothing');
    pacing.proposed(callers, 0);
    pacing.committed(6, callers);
    pacing.drained(0, 6);
  }
});
