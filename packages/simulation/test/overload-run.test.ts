import test from 'ava';
import { runSeed } from '../src/scenarios/overload.ts';

test('a broker group with slow disks recovers from a burst while the load goes on', async (t) => {
  const parameters = { masters: 'elected', gateway: true, groupThreads: 1 } as const;
  const { violations, acked } = await runSeed(1, { schedule: [], parameters });
  t.deepEqual(violations, []);
  t.true(acked > 1_000);
});
