import test from 'ava';
import { runUnderKills } from './under-kills.ts';

/** This load saturates a new master, and other files run beside it. `kills.slow.alone` has the default deadline. */
const RETRY_DEADLINE_MS = 60_000;

test('priorities, keys, steps, schedules and limits hold through 20 kills of masters and workers', (t) => {
  t.timeout(600_000);
  const size = { kills: 20, producers: 10, keys: 10_000, lowMessages: 100_000, limitedWorkers: 20 };
  return runUnderKills(t, size, RETRY_DEADLINE_MS);
});
