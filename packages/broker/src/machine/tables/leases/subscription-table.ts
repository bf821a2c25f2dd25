import { ledgermq } from '#generated/command.js';
import { machineLimits } from '../../machine-limits.ts';
import type { Plain } from '../../proto-fields.ts';
import {
  pairKey,
  RowTable,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
} from '../../table.ts';

type Row = ledgermq.machine.PutSubscription;
export type StoredSubscription = Plain<Row>;

/** The characters that a filter counts in addition to its texts. */
const INTEREST_CHARACTERS = 100;
const ROWS_PER_TURN = 200;

/**
 * The stored filters of each group that leases, by topic. The master keeps them up to date, so that the next
 * master does not skip the messages of a member that has not asked it yet.
 */
export class SubscriptionTable extends RowTable<Row> {
  #rows = new Map<string, StoredSubscription>();
  #characters = 0;

  readonly commands: Commands<'putSubscription'> = {
    putSubscription: {
      apply: ({ group, topic, interests, startsAt }) =>
        this.#put({ group, topic, interests, ...(startsAt !== undefined && { startsAt }) }),
    },
  };

  constructor() {
    super('subscription/', ledgermq.machine.PutSubscription, ROWS_PER_TURN);
  }

  get(group: string, topic: string): StoredSubscription | undefined {
    return this.#rows.get(pairKey(group, topic));
  }

  all(): Iterable<StoredSubscription> {
    return this.#rows.values();
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new SubscriptionTable(), rows);
    return () => {
      this.reset();
      this.#rows = next.#rows;
      this.#characters = next.#characters;
    };
  }

  protected rowOf(key: string): StoredSubscription | undefined {
    return this.#rows.get(key);
  }

  protected addRow(row: StoredSubscription): void {
    this.#rows.set(pairKey(row.group, row.topic), row);
    this.#characters += sizeOfSubscription(row);
  }

  protected clear(): void {
    this.#rows.clear();
    this.#characters = 0;
  }

  #put(row: StoredSubscription): CommandReply {
    const key = pairKey(row.group, row.topic);
    const known = this.#rows.get(key);
    const others = this.#characters - (known === undefined ? 0 : sizeOfSubscription(known));
    if (others + sizeOfSubscription(row) > machineLimits.subscriptionCharactersMax) return 'limit-exceeded';
    this.willChange(key);
    this.#characters = others;
    if (row.interests.length === 0) this.#rows.delete(key);
    else this.addRow(row);
    return 'changed';
  }
}

/** What a row counts towards `subscriptionCharactersMax`. */
export function sizeOfSubscription({ group, topic, interests }: StoredSubscription): number {
  let size = 0;
  for (const { expression, members } of interests)
    size += INTEREST_CHARACTERS + group.length + topic.length + expression.length + members.join().length;
  return size;
}
