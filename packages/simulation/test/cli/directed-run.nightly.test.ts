import test from 'ava';
import { findByTest } from '../../src/cli/directed-run.ts';
import { directedTests, type DirectedTest } from '../../src/mutants/directed-tests.ts';

test('a directed test finds a bug only if the test itself fails', async (t) => {
  const directed = directedTests.get('votes-twice') as DirectedTest;
  t.is(await findByTest(directed, 'votes-twice'), directed.title);
  t.is(await findByTest(directed, 'fsync-retried'), null);
  t.is(await findByTest(directed, 'cannot-be-planted'), null);
  t.is(await findByTest({ ...directed, title: 'renamed' }, 'votes-twice'), null);
});
