import test from 'ava';
import { ErrorTally } from '../../src/failover-demo/error-tally.ts';

test('errors that differ only in numbers get one line, once', (t) => {
  const tally = new ErrorTally();
  tally.add('the disk is full');
  tally.add('queue 0 failed after 1 attempt');
  for (let i = 2; i <= 1_000; i += 1) tally.add(`queue ${i % 4} failed after ${i} attempts`);
  t.deepEqual(tally.takeLines(), ['1000 errors like: queue 0 failed after 1 attempt', 'the disk is full']);
  t.deepEqual(tally.takeLines(), []);
});

test('errors beyond twenty kinds are only counted', (t) => {
  const tally = new ErrorTally();
  for (let i = 1; i <= 25; i += 1) tally.add('x'.repeat(i));
  t.deepEqual(tally.takeLines().slice(20), ['other errors: 5']);
  t.deepEqual(tally.takeLines(), []);
});
