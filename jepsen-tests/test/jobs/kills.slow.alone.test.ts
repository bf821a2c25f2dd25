import test from 'ava';
import { runUnderKills } from './under-kills.ts';

test('priorities, keys, steps, schedules and limits hold while masters and workers are killed', (t) =>
  runUnderKills(t, { kills: 2, producers: 4, keys: 600, lowMessages: 2_000, limitedWorkers: 10 }));
