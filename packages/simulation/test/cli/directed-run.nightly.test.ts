import test from 'ava';
import { findByTest } from '../../src/cli/directed-run.ts';
import { huntMutants } from '../../src/cli/mutant-hunt.ts';
import { mutantNamed } from '../../src/mutants/catalogue.ts';
import { directedTests, type DirectedTest } from '../../src/mutants/directed-tests.ts';

test('a directed test finds a bug only if the test itself fails', async (t) => {
  const directed = directedTests.get('votes-twice') as DirectedTest;
  t.is(await findByTest(directed, 'votes-twice'), directed.title);
  t.is(await findByTest(directed, 'fsync-retried'), null);
  t.is(await findByTest(directed, 'cannot-be-planted'), null);
  t.is(await findByTest({ ...directed, title: 'renamed' }, 'votes-twice'), null);
});

test('the recorded seed of a bug with a directed test is tried too, and no other', async (t) => {
  const [verdict] = await huntMutants({
    mutants: [mutantNamed('votes-twice')],
    tests: directedTests,
    recorded: { 'votes-twice': 41 },
    virtualMs: 1_000,
    first: 11,
    seedsMax: 50,
    parallel: 1,
  });
  t.like(verdict, { foundByTest: directedTests.get('votes-twice')?.title, seedsTried: 1 });
});
