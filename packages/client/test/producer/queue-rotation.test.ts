import test from 'ava';
import * as fc from 'fast-check';
import { QueueRotation } from '../../src/producer/queue-rotation.ts';

/** The queues of `turns` turns, as `a0`, `a1`, `b0` and so on. */
function rotate(
  counts: readonly number[],
  turns: number,
  messagesPerTurn: number,
  turnMs: number,
  first = 0,
): string[] {
  const queues = counts.flatMap((count, group) =>
    Array.from({ length: count }, (_, queueId) => ({
      topic: 'T',
      brokerName: 'abcd'.charAt(group),
      queueId,
    })),
  );
  const rotation = new QueueRotation(first, 0);
  return Array.from({ length: turns }, (_, turn) => {
    const { brokerName, queueId } = rotation.next(queues, turn * turnMs);
    for (let i = 1; i < messagesPerTurn; i += 1) rotation.shared();
    return `${brokerName}${queueId}`;
  });
}

test('single messages go through all queues in turn, however fast they come', (t) => {
  t.is(rotate([2, 2], 6, 1, 0, 1).join(' '), 'a1 b0 b1 a0 a1 b0');
});

test('a producer that has long been busy stays with a broker group for 1,024 messages or 100 ms', (t) => {
  const stays = (messagesPerTurn: number, turnMs: number): number[] => {
    const groups = rotate([2, 2], 2_000, messagesPerTurn, turnMs).map((queue) => queue.charAt(0));
    return (groups.join('').match(/a+|b+/g) ?? []).slice(-3, -1).map((stay) => stay.length);
  };
  t.deepEqual(stays(256, 1), [4, 4]);
  t.deepEqual(stays(2, 25), [4, 4]);
  t.deepEqual(stays(256, 1_000), [2, 2]);
});

test('a burst of any size is spread over the broker groups', async (t) => {
  const sizes = [fc.integer({ min: 1, max: 1_000 }), fc.integer({ min: 2, max: 64 }), fc.nat(11)] as const;
  await fc.assert(
    fc.property(...sizes, (turns, messagesPerTurn, first) => {
      const queues = rotate([4, 4, 4], turns, messagesPerTurn, 1, first);
      const counts = ['a', 'b', 'c'].map((group) => queues.filter((queue) => queue.startsWith(group)).length);
      t.true(Math.max(...counts) - Math.min(...counts) <= 8 + turns / 16);
    }),
  );
});

test('all queues get about the same number of messages, also in broker groups of different sizes', async (t) => {
  const counts = fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(counts, fc.integer({ min: 1, max: 32 }), fc.nat(3), (sizes, messagesPerTurn, turnMs) => {
      const turns = new Map<string, number>();
      for (const queue of rotate(sizes, 20_000, messagesPerTurn, turnMs))
        turns.set(queue, (turns.get(queue) ?? 0) + 1);
      t.is(
        turns.size,
        sizes.reduce((sum, size) => sum + size),
      );
      t.true(Math.max(...turns.values()) <= 1.3 * Math.min(...turns.values()));
    }),
    { numRuns: 30 },
  );
});

test('a route may lose queues between two turns', (t) => {
  const queues = ['a', 'b', 'c'].map((brokerName) => ({ topic: 'T', brokerName, queueId: 0 }));
  const rotation = new QueueRotation(2, 0);
  rotation.next(queues, 0);
  rotation.shared();
  t.is(rotation.next(queues.slice(0, 1), 0).brokerName, 'a');
});
