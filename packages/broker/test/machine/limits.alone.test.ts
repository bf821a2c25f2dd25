import { defaultSubscriptionGroup, plainTopic } from '@ledgermq/protocol';
import { blockingMs, isShortTurn } from '@ledgermq/protocol/testing';
import test from 'ava';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { BrokerMachine } from '../../src/machine/machine.ts';
import { RESTORED_PER_TURN, type StateChanges } from '../../src/machine/table.ts';
import type { Topic } from '../../src/machine/tables/topics.ts';
import { MachineWorld } from './machine-world.ts';

const { topicsMax, topicQueuesMax, queuesMax, subscriptionGroupsMax } = machineLimits;
const CREATION = { autoCreate: false, timestamp: 1 };

/** The rows of a first checkpoint. */
function rowsOf(machine: BrokerMachine): { key: Buffer; value: Buffer }[] {
  const changes = machine.takeChanges();
  const rows = [];
  for (let some: StateChanges | null = changes; some !== null; some = changes.more()) {
    for (const { key, value } of some.puts) rows.push({ key: Buffer.from(key), value });
  }
  return rows;
}

function commitAll(machine: BrokerMachine, topic: string): void {
  for (let i = 0; i < subscriptionGroupsMax; i += 1)
    machine.offsets.commit({ group: `group-${i}`, topic, queueId: 0, offset: 0 }, false);
}

test('topics, queues and groups end at their limits, and are restored in small steps', async (t) => {
  const { machine, derived } = await new MachineWorld().open();
  const { topics, groups } = machine;
  t.is(topics.put(plainTopic('wide', topicQueuesMax + 1, 6), CREATION), 'invalid');
  for (let i = 0; i < topicsMax; i += 1) topics.put(plainTopic(`topic-${i}`, topicQueuesMax, 6), CREATION);
  t.is(topics.put(plainTopic('more', 1, 6), CREATION), 'limit-exceeded');
  for (let i = 0; i <= queuesMax; i += 1) {
    const topic = topics.topic(`topic-${Math.floor(i / topicQueuesMax)}`) as Topic;
    if (topics.openQueue(topic, i % topicQueuesMax) === null) t.is(i, queuesMax);
  }
  for (let i = 0; i < subscriptionGroupsMax; i += 1)
    groups.put(defaultSubscriptionGroup(`group-${i}`), CREATION);
  t.is(groups.put(defaultSubscriptionGroup('more'), CREATION), 'limit-exceeded');
  commitAll(machine, 'topic-0');

  const rows = rowsOf(machine);
  const restored = new BrokerMachine(derived);
  const steps = restored.restoreInSteps(rows);
  const durations: number[] = [];
  while (restored.topics.size === 0) durations.push(blockingMs(() => steps.next()));
  t.log(`${durations.length} steps, the longest ${Math.max(...durations).toFixed(1)} ms`);
  t.true(durations.length > (2 * rows.length) / RESTORED_PER_TURN, 'rows are decoded and added in steps');
  t.true(isShortTurn(durations.at(-1) ?? Infinity), 'the step that replaces the tables is short');
  t.deepEqual(
    [restored.topics.size, restored.queueCount, restored.groups.size, restored.offsets.rowCount],
    [topicsMax, queuesMax, subscriptionGroupsMax, subscriptionGroupsMax],
  );
  t.is(restored.queue('topic-255', topicQueuesMax - 1)?.number, queuesMax - 1);
});

test('the offsets of all groups in a deleted topic are gone at once, and leave the database in small batches', async (t) => {
  const { machine } = await new MachineWorld().open();
  machine.topics.put(plainTopic('T', topicQueuesMax, 6), CREATION);
  commitAll(machine, 'T');
  // The worst case: a checkpoint has claimed the rows, but not read them.
  machine.takeChanges();
  const ms = blockingMs(() => machine.topics.delete('T', 2, machine.offsets));
  t.log(`${ms.toFixed(1)} ms`);
  t.true(isShortTurn(ms));
  t.deepEqual([machine.offsets.rowCount, machine.offsets.topicCount('group-0')], [0, 0]);
  const { more } = machine.takeChanges();
  const batches: number[] = [];
  for (let some = more(); some !== null; some = more()) batches.push(some.deletes.length);
  t.is(
    batches.reduce((sum, count) => sum + count),
    subscriptionGroupsMax + 1,
  );
  t.true(Math.max(...batches) <= 500);
});
