import test from 'ava';
import { runUnderKills } from './under-kills.ts';

test('priorities, keys, steps, schedules and limits hold through 20 kills of masters and workers', (t) => {
  t.timeout(600_000);
  return runUnderKills(t, {
    kills: 20,
    producers: 10,
    keys: 10_000,
    lowMessages: 100_000,
    limitedWorkers: 20,
  });
});
