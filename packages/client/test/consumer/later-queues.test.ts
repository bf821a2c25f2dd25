import type { MessageQueue } from '@ledgermq/protocol';
import test from 'ava';
import { LaterQueues } from '../../src/consumer/later-queues.ts';

const queue = (brokerName: string, queueId: number): MessageQueue => ({ topic: 'T', brokerName, queueId });

test('a new queue is read from its start, and one that was down from the start of the consumer', (t) => {
  const later = new LaterQueues();
  const all = [queue('a', 0), queue('a', 1), queue('b', 0), queue('c', 0)];
  later.note({ topic: 'T', subscribeQueues: all.slice(0, 1) }, 1_000, ['b']);
  later.note({ topic: 'T', subscribeQueues: all }, 2_000);
  t.deepEqual(
    all.map((one) => later.startOf(one)),
    [null, 'first', 1_000, 'first'],
  );
});
