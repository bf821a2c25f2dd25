import test from 'ava';
import { episodeSteps } from '../src/run/scenario.ts';
import { runSeed } from '../src/scenarios/jobs.ts';

test('jobs keep their promises while their broker group is retired, in the same run for the same seed', async (t) => {
  const options = { schedule: episodeSteps(['disks stalled', 'retirement']) };
  const { violations, coverage, traceHash } = await runSeed(10, options);
  t.deepEqual(violations, []);
  t.is(coverage['task brokers retire: done'], 1);
  for (const mark of [
    'duplicate heard the first place',
    'delayed output',
    'dead letter without outputs',
    'varied outputs of several attempts',
    'planned time sent',
    'concurrency reached',
    'rate reached',
    'higher level went first',
  ])
    t.true((coverage[mark] ?? 0) > 0, mark);
  t.is((await runSeed(10, options)).traceHash, traceHash);
});
