import type { ThreadPort } from '@ledgermq/broker';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { Process } from './process.ts';
import type { Scheduler } from './scheduler.ts';

/** Usual time until the other thread takes a message, and the most when it is busy, ms. */
const WAKE_MS = 0.05;
const BUSY_MS_MAX = 50;
const BUSY_CHANCE = 0.02;

/** The two ends of a channel between threads of one process. Messages are cloned, keep their order, and are sometimes late. */
export function threadPorts(
  scheduler: Scheduler,
  process: Process,
  random: SeededRandom,
): [ThreadPort, ThreadPort] {
  const listeners: ((message: unknown) => void)[] = [];
  const portAt = (end: 0 | 1): ThreadPort => {
    let arrival = 0;
    const queue: unknown[] = [];
    return {
      postMessage(message: unknown, transfer: ArrayBuffer[] = []) {
        queue.push(structuredClone(message, { transfer }));
        const delay = random.chance(BUSY_CHANCE) ? random.between(1, BUSY_MS_MAX) : WAKE_MS;
        arrival = Math.max(arrival, scheduler.now + delay);
        scheduler.after(arrival - scheduler.now, process, 'thread', () =>
          listeners[1 - end]?.(queue.shift()),
        );
      },
      on: (_event, listener) => (listeners[end] = listener),
    };
  };
  return [portAt(0), portAt(1)];
}
