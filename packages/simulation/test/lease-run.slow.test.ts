import test from 'ava';
import { episodeSteps } from '../src/run/scenario.ts';
import { runSeed } from '../src/scenarios/leases.ts';
import { runSeed as runWorkers } from '../src/scenarios/workers.ts';

test('leases keep their promises among all features', async (t) => {
  const { violations, coverage } = await runSeed(13);
  t.deepEqual(violations, []);
  for (const mark of ['log: promoted by an operator', 'client: leased again', 'client: leased a run'])
    t.true((coverage[mark] ?? 0) > 0, mark);
});

test('no message, key or member harms the others', async (t) => {
  const { violations, coverage } = await runWorkers(1, {
    parameters: { gateway: true },
    schedule: episodeSteps(['poison', 'hot key', 'deploy', 'reset']),
  });
  t.deepEqual(violations, []);
  for (const mark of ['worker crashed', 'dead letter']) t.true((coverage[mark] ?? 0) > 0, mark);
});

test('a filter that is set aside holds up nobody, and its member returns to all its jobs', async (t) => {
  const { violations, coverage } = await runWorkers(8, { schedule: episodeSteps(['narrowed filter']) });
  t.deepEqual(violations, []);
  t.true((coverage['backlog at a return'] ?? 0) > 0);
});
