import test from 'ava';
import { episodeSteps } from '../src/run/scenario.ts';
import { runSeed } from '../src/scenarios/overload.ts';

for (const [title, episodes, parameters, seed = 2] of [
  ['whose master is killed', ['kill-master'], { masters: 'elected', gateway: true }],
  [
    'whose master is killed when sends have waited for long',
    ['kill-master'],
    { masters: 'elected', gateway: true },
    3,
  ],
  [
    'whose master is killed under stock clients',
    ['stock-clients', 'kill-master'],
    { masters: 'elected', gateway: true },
    518_202_927,
  ],
  ['with a SYNC_MASTER', [], { masters: 'sync', gateway: false }],
  ['with stock clients', ['stock-clients'], { masters: 'elected', gateway: true }],
] as const) {
  test.serial(`a broker group ${title} recovers from a burst`, async (t) => {
    const { violations, acked } = await runSeed(seed, { schedule: episodeSteps(episodes), parameters });
    t.deepEqual(violations, []);
    t.true(acked > 500);
  });
}
