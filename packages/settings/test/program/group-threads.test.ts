import test from 'ava';
import { quotaIn } from '../../src/program/group-threads.ts';

test('the quota of a control group is read in both versions', (t) => {
  const texts = ['250000 100000\n', 'max 100000\n', '50000\n 100000\n', '-1\n 100000\n', '', ' '];
  t.deepEqual(texts.map(quotaIn), [2.5, null, 0.5, null, null, null]);
});
