import test from 'ava';
import { SharedRounds, STUCK_MS } from '../../../src/node/threads/shared-rounds.ts';

function roundsOf() {
  const clock = { at: 0, monotonic: () => clock.at };
  const queries: ((error?: Error) => void)[] = [];
  const query = () =>
    new Promise<void>((resolve, reject) => queries.push((error) => (error ? reject(error) : resolve())));
  return { clock, queries, rounds: new SharedRounds(query, clock) };
}

test('callers during a round share the next one, also if it fails', async (t) => {
  const { queries, rounds } = roundsOf();
  const first = rounds.run();
  const later = [rounds.run(), rounds.run()];
  queries[0]!(new Error('unreadable'));
  await t.throwsAsync(first, { message: 'unreadable' });
  t.is(queries.length, 2);
  queries[1]!();
  t.deepEqual(await Promise.all(later), [true, true]);
  t.is(queries.length, 2);
});

test('callers do not pile up behind a round that is stuck', async (t) => {
  const { clock, queries, rounds } = roundsOf();
  const stuck = rounds.run();
  clock.at = STUCK_MS;
  t.false(await rounds.run());
  queries[0]!();
  t.true(await stuck);
  const next = rounds.run();
  queries[1]!();
  t.true(await next);
});
