import test from 'ava';
import { runSeed } from '../src/scenarios/features.ts';

test('all features together keep their promises while a SYNC_MASTER is replaced', async (t) => {
  const { violations, acked, coverage } = await runSeed(13);
  t.deepEqual(violations, []);
  t.true(acked > 100);
  for (const mark of [
    'log: promoted by an operator',
    'log: deleted old log segments',
    'client: delayed message recalled',
  ])
    t.true((coverage[mark] ?? 0) > 0, mark);
});
