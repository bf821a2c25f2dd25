import test from 'ava';
import { TimerIndex } from '../../src/timers/timer-index.ts';

test('many timers take little memory', (t) => {
  const index = new TimerIndex();
  const before = process.memoryUsage().arrayBuffers;
  for (let i = 0; i < 200_000; i += 1) index.add((i * 7_919) % 3_000_000, i, i);
  index.takeChanges();
  const bytes = (process.memoryUsage().arrayBuffers - before) / 200_000;
  t.true(bytes < 100, `${bytes} bytes each, with what is not collected yet`);
});
