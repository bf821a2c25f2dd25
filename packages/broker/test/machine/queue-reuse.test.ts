import test from 'ava';
import * as fc from 'fast-check';
import { QueueUnits } from '@ledgermq/store';
import type { Command } from '../../src/machine/command.ts';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import type { Queue } from '../../src/machine/tables/queues.ts';
import { letterDeletion } from '../../src/service/topics/deleted-letters.ts';
import { Subject } from './machine-subject.ts';
import { putTopic } from './machine-world.ts';

const version = (number: number): Command => ({ type: 'raiseClusterVersion', version: number });
const deleteTopic = (topicName: string): Command => ({ type: 'deleteTopic', topicName, timestamp: 1 });

test('a broker group that has used up its queue numbers gets new queues from cluster version 7 on', async (t) => {
  const subject = await Subject.start(version(6), putTopic('T'));
  const { topics } = subject.machine;
  const row = { ...topics.machineRow(), nextQueueNumber: machineLimits.queuesMax };
  topics.restored(row as Parameters<typeof topics.restored>[0]);
  t.is(subject.sent({ topic: 'T' })[0], RecordFate.INVALID);
  subject.run(version(7));
  t.deepEqual(subject.sent({ topic: 'T' }), [RecordFate.STORED, 0]);
  t.deepEqual(subject.machine.apply(subject.log.atomic([{ topic: 'U' }], putTopic('U'))), ['changed']);
  t.is(subject.machine.queueCount, 2);
});

test('neither the deleted letters of a queue nor a late deletion hide messages of the next one with its number', async (t) => {
  const subject = await Subject.start(version(7), putTopic('%DLQ%g'));
  const letters = [{ topic: '%DLQ%g' }, { topic: '%DLQ%g' }, { topic: '%DLQ%g' }];
  subject.send(...letters);
  const old = subject.machine.queue('%DLQ%g', 0) as Queue;
  t.deepEqual(subject.run(letterDeletion(old, 0, [0, 2])), ['changed']);
  subject.run(deleteTopic('%DLQ%g'), putTopic('%DLQ%g'));
  await subject.restart();
  subject.send(...letters);
  t.is(subject.machine.queue('%DLQ%g', 0)?.number, old.number);
  t.is(subject.machine.deletedLetters.of(old.number), undefined);
  t.deepEqual(subject.run(letterDeletion(old, 0, [1])), ['unchanged']);
  await subject.restart();
  t.is(subject.machine.deletedLetters.rowCount, 0);
});

test('a queue has only its own messages, and the same number on a replica that restarts', async (t) => {
  const topic = fc.constantFrom('A', 'B', 'C');
  const step = fc.oneof(
    // More queues than one entry drops, and more messages than a block has.
    fc.record({ topic, queues: fc.constantFrom(1, 3, 40), each: fc.constant(2) }),
    fc.record({ topic, queues: fc.constant(1), each: fc.constant(300) }),
    fc.record({ recreates: topic }),
    fc.constantFrom('restart', 'upgrade'),
  );
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 25 }), async (steps) => {
    const start = (): Promise<Subject> =>
      Subject.start(version(6), ...['A', 'B', 'C'].map((name) => putTopic(name, 40)));
    const [steady, restarting] = [await start(), await start()];
    const addresses = new Map<string, number[][]>();
    const identities = new Map<number, number[]>();
    for (const one of steps) {
      if (one === 'restart') await restarting.restart();
      else if (one === 'upgrade') for (const subject of [steady, restarting]) subject.run(version(7));
      else if ('recreates' in one) {
        for (const subject of [steady, restarting])
          subject.run(deleteTopic(one.recreates), putTopic(one.recreates, 40));
        addresses.delete(one.recreates);
      } else {
        const messages = Array.from({ length: one.queues * one.each }, (_, i) => ({
          topic: one.topic,
          queueId: i % one.queues,
        }));
        const fates = steady.send(...messages);
        t.deepEqual(restarting.send(...messages), fates);
        const queues = addresses.get(one.topic) ?? [];
        addresses.set(one.topic, queues);
        for (const { queueId, physicalOffset } of fates) {
          const stored = (queues[queueId] ??= []);
          stored.push(physicalOffset);
          const { identity } = steady.machine.queue(one.topic, queueId) as Queue;
          if ((identities.get(identity) ?? stored) !== stored) t.fail('two queues have one identity');
          identities.set(identity, stored);
        }
      }
    }
    await restarting.restart();
    const units = new QueueUnits(8_192);
    for (const [name, queues] of addresses) {
      for (const [queueId, stored] of queues.entries()) {
        const queue = restarting.machine.queue(name, queueId) as Queue;
        t.deepEqual(queue, steady.machine.queue(name, queueId));
        const count = restarting.life.derived.consumeQueues.read(queue.number, 0, units.capacity, units);
        t.deepEqual([...units.addresses.subarray(0, count)], stored);
      }
    }
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 107, numRuns: 25 }));
});
