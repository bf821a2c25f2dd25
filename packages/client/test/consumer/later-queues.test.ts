import { ManualClock } from '@ledgermq/harness';
import type { MessageQueue } from '@ledgermq/protocol';
import test from 'ava';
import { LaterQueues } from '../../src/consumer/later-queues.ts';

const queue = (brokerName: string, queueId: number): MessageQueue => ({ topic: 'T', brokerName, queueId });

test('a later queue is read from a minute before the start of the consumer, and one that was down from that start', (t) => {
  const clock = new ManualClock();
  const later = new LaterQueues(clock);
  const startedAt = clock.now();
  const all = [queue('a', 0), queue('a', 1), queue('b', 0), queue('c', 0)];
  later.note({ topic: 'T', subscribeQueues: all.slice(0, 1) }, ['b']);
  clock.advance(1_000);
  later.note({ topic: 'T', subscribeQueues: all });
  t.deepEqual(
    all.map((one) => later.startOf(one)),
    [null, { agoMs: 61_000 }, startedAt, { agoMs: 61_000 }],
  );
});

test('neither a sleep of the machine nor a clock that is set back skips the messages of a new queue', (t) => {
  for (const runs of ['now', 'monotonic']) {
    let passed = 0;
    const later = new LaterQueues({ now: () => -passed, monotonic: () => 0, [runs]: () => passed });
    later.note({ topic: 'T', subscribeQueues: [queue('a', 0)] });
    passed = 3_600_000;
    t.deepEqual(later.startOf(queue('b', 0)), { agoMs: 3_660_000 });
  }
});
