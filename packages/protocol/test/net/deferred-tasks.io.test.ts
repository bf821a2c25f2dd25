import test from 'ava';

import { DeferredTasks } from '../../src/net/index.ts';
import type { Resumable } from '../../src/net/turn-flush.ts';

test('tasks run in order, in several iterations if they take long, and may add others', (t) => {
  const waiting: Resumable[] = [];
  let ran = 0;
  const turn = {
    later: (target: Resumable) => void waiting.push(target),
    get over(): boolean {
      return ran % 3 === 0;
    },
  };
  const tasks = new DeferredTasks(turn);
  const seen: number[] = [];
  const task = (i: number) => (): void => {
    ran += 1;
    seen.push(i);
    if (i === 0) tasks.add(task(7));
  };
  for (let i = 0; i < 7; i += 1) tasks.add(task(i));
  const perIteration: number[] = [];
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const before = seen.length;
    next.continueRequests();
    perIteration.push(seen.length - before);
  }
  t.deepEqual(seen, [0, 1, 2, 3, 4, 5, 6, 7]);
  t.deepEqual(perIteration, [3, 3, 2]);
});
