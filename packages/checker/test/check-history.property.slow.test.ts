import test from 'ava';
import * as fc from 'fast-check';
import { checkHistory, type AnomalyType } from '../src/index.ts';
import { findingsOf } from '../src/checks/findings.ts';
import { plants } from './planted-anomalies.ts';
import { RunSimulation, STARTED_AT, historyOf, type SimulatedRun } from './run-simulation.ts';

const SEED = 20_261_223;
const RUNS = 40;

const steps = fc.noBias(fc.array(fc.nat(1_000_000), { minLength: 60, maxLength: 400, size: 'max' }));

function anomaliesIn(run: SimulatedRun): ReadonlyMap<AnomalyType, string> {
  const history = historyOf(run);
  const verdict = checkHistory(history, { startedAt: STARTED_AT });
  const found = new Map<AnomalyType, string>();
  for (const { anomalies } of findingsOf(verdict))
    for (const { type, text } of anomalies) if (!found.has(type)) found.set(type, text);
  if (verdict.valid !== (found.size === 0))
    throw new Error(`valid is ${verdict.valid}, with ${found.size} anomalies`);
  return found;
}

test('the history of a correct cluster with all workloads has no anomaly', async (t) => {
  t.log(`seed ${SEED}`);
  await fc.assert(
    fc.property(steps, (numbers) => {
      const found = anomaliesIn(RunSimulation.run(numbers));
      if (found.size > 0) throw new Error([...found].map((one) => one.join(': ')).join('\n'));
    }),
    { seed: SEED, numRuns: 10 * RUNS },
  );
  t.pass();
});

for (const type of Object.keys(plants) as (keyof typeof plants)[]) {
  test(`planted into the history of a correct cluster, ${type} is found and named`, async (t) => {
    t.log(`seed ${SEED}`);
    let planted = 0;
    await fc.assert(
      fc.property(steps, fc.nat(1000), (numbers, pick) => {
        const run = plants[type](RunSimulation.run(numbers), pick);
        if (run === null) return;
        planted += 1;
        const found = anomaliesIn(run);
        if (!found.has(type)) throw new Error(`found only ${[...found.keys()].join(', ') || 'nothing'}`);
      }),
      { seed: SEED, numRuns: RUNS },
    );
    t.true(planted > RUNS / 2, `${planted} anomalies were planted`);
  });
}
