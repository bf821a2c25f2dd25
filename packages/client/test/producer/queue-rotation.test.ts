import test from 'ava';
import fc from 'fast-check';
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

test('a busy producer stays with a broker group for 1,024 messages or 100 ms', (t) => {
  t.is(rotate([2, 2], 9, 256, 1).join(' '), 'a0 a1 a0 a1 b0 b1 b0 b1 a0');
  t.is(rotate([2, 2], 9, 2, 25).join(' '), 'a0 a1 a0 a1 b0 b1 b0 b1 a0');
  t.is(rotate([2, 2], 5, 2, 1_000).join(' '), 'a0 a1 b0 b1 a0');
});

test('all queues get about the same number of messages, also in broker groups of different sizes', (t) => {
  const counts = fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 4 });
  fc.assert(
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
