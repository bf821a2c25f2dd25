import test from 'ava';
import * as fc from 'fast-check';
import { defaultSubscriptionGroup, plainTopic } from '@ledgermq/protocol';
import type { StateChanges } from '../../src/machine/table.ts';
import { SubscriptionGroupTable } from '../../src/machine/tables/subscription-groups.ts';
import { TopicTable } from '../../src/machine/tables/topics.ts';

interface Table {
  takeChanges(): void;
  nextChanges(): StateChanges | null;
  restoreRow(value: Uint8Array): void;
}

const name = fc.constantFrom('a', 'b', 'c', 'd');

const topicChange = fc.oneof(
  fc.tuple(name, fc.integer({ min: 1, max: 4 })).map(([topic, queues]) => (table: TopicTable) => {
    table.put(plainTopic(topic, queues, 6), { autoCreate: false, timestamp: 1 });
  }),
  name.map((topic) => (table: TopicTable) => void table.delete(topic, 1, { deleteTopic: () => undefined })),
  fc.tuple(name, fc.nat(3)).map(([topic, queueId]) => (table: TopicTable) => {
    const known = table.topic(topic);
    if (known === undefined || known.queues.get(queueId) !== undefined) return;
    table.openQueue(known, queueId);
  }),
);

const groupChange = fc.oneof(
  fc.tuple(name, fc.integer({ min: 1, max: 4 })).map(([group, retryQueueNums]) => {
    const retryPolicy =
      retryQueueNums > 2 ? ({ type: 'CUSTOMIZED', next: [0, retryQueueNums] } as const) : null;
    const config = { ...defaultSubscriptionGroup(group), retryQueueNums, retryPolicy };
    return (table: SubscriptionGroupTable) => {
      table.put(config, { autoCreate: false, timestamp: 1 });
    };
  }),
  fc.tuple(name, fc.boolean()).map(([group, offsetsLeft]) => (table: SubscriptionGroupTable) => {
    table.delete(group, offsetsLeft, 1);
  }),
  name.map((group) => (table: SubscriptionGroupTable) => void table.passTime(1, [group])),
);

function topicsOf(table: TopicTable): unknown {
  const all = [...table.all()].map(({ topicName }) => table.topic(topicName));
  return all.map((topic) => [topic?.config, topic?.number, topic?.queues.toRow()]).sort();
}

function groupsOf(table: SubscriptionGroupTable): unknown {
  return [...table.histories()].map(([group, history]) => [group, history, table.get(group)]).sort();
}

/** Changes some rows, starts a checkpoint, changes more rows while it is written, and checks its content. */
function holdsItsMoment<T extends Table>(
  change: fc.Arbitrary<(table: T) => void>,
  make: () => T,
  contentOf: (table: T) => unknown,
): (t: { deepEqual(actual: unknown, expected: unknown): void }) => Promise<void> {
  const changes = fc.array(change, { maxLength: 8 });
  const rounds = fc.array(fc.tuple(changes, changes), { minLength: 1, maxLength: 5 });
  return async (t) => {
    const property = fc.property(rounds, (all) => {
      const table = make();
      const rows = new Map<string, Buffer>();
      for (const [before, meanwhile] of all) {
        for (const act of before) act(table);
        table.takeChanges();
        const content = structuredClone(contentOf(table));
        for (const act of meanwhile) act(table);
        for (let some = table.nextChanges(); some !== null; some = table.nextChanges()) {
          for (const key of some.deletes) rows.delete(key);
          for (const { key, value } of some.puts) rows.set(key, value);
        }
        const restored = make();
        for (const row of rows.values()) restored.restoreRow(row);
        t.deepEqual(contentOf(restored), content);
      }
    });
    await fc.assert(property, { numRuns: 1_000 });
  };
}

test('a checkpoint contains the topics as of its start, whatever changes while it is written', async (t) => {
  await holdsItsMoment(topicChange, () => new TopicTable(), topicsOf)(t);
});

test('a checkpoint contains the groups as of its start, whatever changes while it is written', async (t) => {
  await holdsItsMoment(groupChange, () => new SubscriptionGroupTable(), groupsOf)(t);
});
