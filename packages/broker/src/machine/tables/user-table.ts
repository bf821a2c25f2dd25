import { UserRecords, type UserRecord } from '@ledgermq/access';
import { ledgermq } from '#generated/command.js';
import { changedIf, RowTable, type Commands, type DecodedRow, type Pausing } from '../table.ts';

/**
 * The group's durable copy of the users of the cluster. Secrets are sealed, and applying needs no key. The limits are checked where a
 * change is requested: a record that one group has accepted must fit into all.
 */
export class UserTable extends RowTable<ledgermq.machine.UserRecord> {
  readonly #records = new UserRecords();

  readonly commands: Commands<'mergeUsers'> = {
    mergeUsers: { apply: ({ users }) => changedIf(this.#merge(users)) },
  };

  constructor() {
    super('user/', ledgermq.machine.UserRecord, 200);
  }

  get records(): Omit<UserRecords, 'merge' | 'replaceBy'> {
    return this.#records;
  }

  override *prepareRestore(rows: readonly DecodedRow<ledgermq.machine.UserRecord>[]): Pausing<() => void> {
    const next = yield* this.fill(new UserTable(), rows);
    return () => {
      this.reset();
      this.#records.replaceBy(next.#records);
    };
  }

  protected rowOf(name: string): UserRecord | undefined {
    return this.#records.get(name);
  }

  protected addRow(record: UserRecord): void {
    this.#records.merge(record);
  }

  protected clear(): void {
    this.#records.replaceBy(new UserRecords());
  }

  #merge(records: readonly UserRecord[]): boolean {
    let changed = false;
    for (const record of records) {
      this.willChange(record.name);
      changed = this.#records.merge(record) || changed;
    }
    return changed;
  }
}
