import test from 'ava';
import * as fc from 'fast-check';
import { ConsumerOffsetTable, type ConsumerOffset } from '../../src/machine/tables/consumer-offsets.ts';
import type { StateChanges } from '../../src/machine/table.ts';

type Change = (table: ConsumerOffsetTable) => void;

const group = fc.constantFrom('g', 'h', 'i');
const topic = fc.constantFrom('T', 'U', 'V');
const change: fc.Arbitrary<Change> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(group, topic, fc.nat(2), fc.nat(50), fc.boolean(), fc.boolean())
      .map(([group, topic, queueId, offset, force, mayFollowConsumption]): Change => {
        return (table) =>
          void table.commit(
            { group, topic, queueId, offset, timestamp: offset, by: group, mayFollowConsumption },
            force,
          );
      }),
  },
  {
    weight: 1,
    arbitrary: topic.map(
      (topic): Change =>
        (table) =>
          table.deleteTopic(topic),
    ),
  },
  {
    weight: 1,
    arbitrary: group.map(
      (group): Change =>
        (table) =>
          table.deleteGroup(group),
    ),
  },
);

function contentOf(table: ConsumerOffsetTable): string[] {
  const text = ({ group, topic, queueId, offset }: ConsumerOffset): string =>
    `${group} ${topic} ${queueId}: ${offset} ${JSON.stringify(table.jumpsOf(group, topic, queueId).map(({ kind, from, to, by }) => [kind, from, to, by]))}`;
  return [...table.all()].map(text).sort();
}

/** The offset rows of a state database. */
class Rows {
  readonly #rows = new Map<string, Buffer>();

  write({ puts, deletes }: StateChanges): void {
    for (const key of deletes) this.#rows.delete(key);
    for (const { key, value } of puts) this.#rows.set(key, value);
  }

  restored(): ConsumerOffsetTable {
    const table = new ConsumerOffsetTable(() => 100);
    for (const row of this.#rows.values()) table.restoreRow(row);
    return table;
  }
}

test('a checkpoint contains the offsets as of its start, whatever changes while it is written', async (t) => {
  const rounds = fc.array(fc.tuple(fc.array(change, { maxLength: 12 }), fc.array(change, { maxLength: 6 })), {
    minLength: 1,
    maxLength: 5,
  });
  await fc.assert(
    fc.property(rounds, (all) => {
      const table = new ConsumerOffsetTable(() => 100);
      const rows = new Rows();
      for (const [before, meanwhile] of all) {
        for (const act of before) act(table);
        const changes: StateChanges = { puts: [], deletes: [] };
        table.takeChanges();
        const content = contentOf(table);
        for (const act of meanwhile) act(table);
        for (let some = table.nextChanges(); some !== null; some = table.nextChanges()) {
          changes.puts.push(...some.puts);
          changes.deletes.push(...some.deletes);
        }
        rows.write(changes);
        const restored = rows.restored();
        t.deepEqual(contentOf(restored), content);
        const offsets = [...table.all()];
        t.is(table.rowCount, new Set(offsets.map((one) => `${one.group} ${one.topic}`)).size);
        t.deepEqual(new Set(table.groups()), new Set(offsets.map((one) => one.group)));
        t.is(
          table.topicCount('g'),
          new Set(offsets.filter((one) => one.group === 'g').map((one) => one.topic)).size,
        );
        const keys = [...changes.deletes, ...changes.puts.map(({ key }) => key)];
        t.is(new Set(keys).size, keys.length, 'a checkpoint names a row once');
      }
    }),
    { numRuns: 1_000 },
  );
});

test('only jumps from cluster version 3 are remembered, and only the last eight', (t) => {
  const table = new ConsumerOffsetTable(() => 100);
  const place = { group: 'g', topic: 'T', queueId: 0 };
  const moves = (): string[] =>
    table.jumpsOf('g', 'T', 0).map(({ kind, from, to }) => `${kind}: ${from}-${to}`);
  table.commit({ ...place, offset: 5 }, false);
  table.commit({ ...place, offset: 9 }, true);
  t.deepEqual(moves(), [], 'an earlier release must compute the same rows');
  table.deleteGroup('g');
  for (const [offset, force] of [
    [5, false],
    [7, false],
    [7, true],
    [2, true],
  ] as const)
    table.commit({ ...place, offset, timestamp: 1 }, force);
  t.deepEqual(moves(), ['1: 0-5', '0: 7-2']);
  for (const offset of [3, 4, 5, 6, 7])
    table.commit({ ...place, offset, timestamp: 1, mayFollowConsumption: offset !== 5 }, false);
  t.deepEqual(moves().slice(2), ['3: 2-4', '3: 5-7'], 'successive commits of a consumer that can seek');
  for (let offset = 10; offset < 30; offset += 1) table.commit({ ...place, offset, timestamp: 1 }, true);
  t.deepEqual([moves().length, moves().at(-1)], [8, '0: 28-29']);
});
