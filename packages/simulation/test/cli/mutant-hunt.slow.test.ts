import test from 'ava';
import { huntMutants } from '../../src/cli/mutant-hunt.ts';
import { mutantReport } from '../../src/cli/mutant-report.ts';
import { mutantNamed } from '../../src/mutants/catalogue.ts';

const runner = new URL('./fake-run.js', import.meta.url);
const quorumOfHalf = mutantNamed('quorum-of-half');

test('a mutant is found at the first seed that fails with it and passes without it', async (t) => {
  const [verdict] = await huntMutants({
    runner,
    mutants: [quorumOfHalf],
    first: 8,
    seedsMax: 50,
    parallel: 1,
  });
  t.is(verdict?.foundAtSeed, 20);
  t.is(verdict?.seedsTried, 13);
  t.deepEqual(verdict?.checkers, ['election-safety']);
  t.deepEqual(verdict?.uncleanSeeds, [10]);
});

test('a seed that found the mutant before is tried first', async (t) => {
  const options = { runner, mutants: [quorumOfHalf], first: 11, seedsMax: 50, parallel: 1 };
  const [again] = await huntMutants({ ...options, recorded: { 'quorum-of-half': 40 } });
  t.is(again?.foundAtSeed, 40);
  t.is(again?.seedsTried, 1);
  t.is(again?.staleSeed, null);
  const [elsewhere] = await huntMutants({ ...options, recorded: { 'quorum-of-half': 41 } });
  t.is(elsewhere?.foundAtSeed, 20);
  t.is(elsewhere?.seedsTried, 11);
  t.regex(mutantReport([elsewhere!]), /the recorded seed 41 is stale/);
});

test('several processes share the seeds of a mutant', async (t) => {
  const verdicts: string[] = [];
  const [verdict] = await huntMutants({
    runner,
    mutants: [quorumOfHalf],
    first: 11,
    seedsMax: 50,
    parallel: 2,
    onVerdict: ({ mutant }) => verdicts.push(mutant.name),
  });
  t.is(verdict?.foundAtSeed, 20);
  t.true((verdict?.seedsTried ?? 0) >= 10);
  t.deepEqual(verdicts, ['quorum-of-half']);
});

test('a mutant without a failing seed is not found', async (t) => {
  const [verdict] = await huntMutants({
    runner,
    mutants: [quorumOfHalf],
    first: 11,
    seedsMax: 5,
    parallel: 1,
  });
  t.is(verdict?.foundAtSeed, null);
  t.is(verdict?.seedsTried, 5);
});

test('a mutant that no seed finds does not hold up the next one', async (t) => {
  const verdicts: string[] = [];
  await huntMutants({
    runner,
    mutants: [mutantNamed('commit-index-of-the-faster'), quorumOfHalf],
    first: 11,
    seedsMax: 30,
    parallel: 1,
    onVerdict: ({ mutant }) => verdicts.push(mutant.name),
  });
  t.deepEqual(verdicts, ['quorum-of-half', 'commit-index-of-the-faster']);
});

test('without time for a search, recorded seeds are still tried, and a survivor is a failure in the report', async (t) => {
  const verdicts = await huntMutants({
    runner,
    mutants: [quorumOfHalf, { ...quorumOfHalf, name: 'unrecorded' }],
    recorded: { 'quorum-of-half': 40 },
    first: 11,
    seedsMax: 50,
    minutes: 0,
    parallel: 1,
  });
  t.deepEqual(mutantReport(verdicts).split('\n').slice(-2), [
    `FAILED unrecorded: not found in 0 seeds (${quorumOfHalf.breaks})`,
    '1 passed, 1 failed',
  ]);
});

test('a mutant in a module that no run loads is an error', async (t) => {
  const mutants = [mutantNamed('two-holders-of-a-queue-lock')];
  await t.throwsAsync(huntMutants({ runner, mutants, first: 11, seedsMax: 5, parallel: 1 }), {
    message: /did not start/,
  });
});
