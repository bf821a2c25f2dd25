import type { UserRecord } from '@ledgermq/access';
import test from 'ava';
import * as fc from 'fast-check';
import { decodeCommandBatch, encodeCommandBatch, type CommandOf } from '../../src/machine/command.ts';
import { UserTable } from '../../src/machine/tables/user-table.ts';

const record = fc.record({
  name: fc.constantFrom('alice', 'größe'),
  cells: fc.array(
    fc.record({
      key: fc.constantFrom('exists', 'secret', 'cleared', 'entry Custom *'),
      stamp: fc.constantFrom(-1_800_000_000_000, 0, 2, 1_800_000_000_000),
      revision: fc.nat(1),
      value: fc.constantFrom('', 'one', 'two'),
    }),
    { minLength: 1, maxLength: 3 },
  ),
});

function apply(table: UserTable, users: readonly UserRecord[]): void {
  const [command] = decodeCommandBatch(encodeCommandBatch([{ type: 'mergeUsers', users }])).commands;
  table.commands.mergeUsers.apply(command as CommandOf<'mergeUsers'>, {}, { term: 1, incarnation: 0 });
}

function contents(table: UserTable): UserRecord[] {
  return [...table.records.all()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

test('a table restored from a checkpoint is as it was then, and catches up by a replay', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.array(record, { maxLength: 3 }), { maxLength: 6 }), (entries) => {
      const table = new UserTable();
      const rows = new Map<string, Buffer>();
      for (const users of entries) {
        const then = contents(table);
        table.takeChanges();
        apply(table, users);
        for (const { key, value } of table.nextChanges()?.puts ?? []) rows.set(key, value);
        const restored = new UserTable();
        for (const value of rows.values()) restored.restoreRow(value);
        t.deepEqual(contents(restored), then);
        apply(restored, users);
        t.deepEqual(contents(restored), contents(table));
      }
    }),
  );
});
