import test from 'ava';
import { episodeSteps } from '../src/run/scenario.ts';
import { runSeed } from '../src/scenarios/overload.ts';

for (const [title, episodes, parameters] of [
  ['whose master is killed', ['kill-master'], { masters: 'elected', gateway: true }],
  ['with a SYNC_MASTER', [], { masters: 'sync', gateway: false }],
  ['with stock clients', ['stock-clients'], { masters: 'elected', gateway: true }],
] as const) {
  test.serial(`a broker group ${title} recovers from a burst`, async (t) => {
    const { violations, acked } = await runSeed(2, { schedule: episodeSteps(episodes), parameters });
    t.deepEqual(violations, []);
    t.true(acked > 500);
  });
}
