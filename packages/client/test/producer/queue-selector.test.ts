import { ManualClock } from '@ledgermq/harness';
import test from 'ava';
import { QueueSelector } from '../../src/producer/queue-selector.ts';

const publishQueues = ['a', 'b', 'c'].flatMap((brokerName) =>
  [0, 1].map((queueId) => ({ topic: 'T', brokerName, queueId })),
);

/** How many messages of each turn the queues get. */
function spread(batchMessages: number, turns: readonly number[]): number[] {
  const clock = new ManualClock();
  const selector = new QueueSelector(batchMessages, { clock, random: { nextInt: () => 0 } });
  const route = { topic: 'T', publishQueues } as never;
  const chosen = turns.flatMap((length) => {
    clock.endTurn();
    return Array.from({ length }, () => selector.select(route, { topic: 'T', body: 'x' }, undefined));
  });
  return publishQueues.map((queue) => chosen.filter((one) => one === queue).length);
}

test('the messages of one turn share a queue until they fill a batch', (t) => {
  t.deepEqual(spread(64, [10, 64, 65]), [10, 64, 64, 1, 0, 0]);
  t.deepEqual(spread(1, [7]), [2, 1, 1, 1, 1, 1]);
});

test('a long list of messages reaches all queues alike', (t) => {
  t.deepEqual(spread(64, [1_920]), [320, 320, 320, 320, 320, 320]);
});
