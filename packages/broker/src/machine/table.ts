import type { ledgermq } from '#generated/command.js';
import type { CommandOf, CommandType } from './command.ts';
import { encode, plain, type Encodable, type MessageType, type Plain } from './proto-fields.ts';

/** Result of a command; the same on every replica. */
export type CommandReply = 'changed' | 'unchanged' | 'invalid' | 'limit-exceeded';

export function changedIf(changed: boolean): CommandReply {
  return changed ? 'changed' : 'unchanged';
}

/** The entry that contains a command. */
export interface CommandEntry {
  readonly term: number;
  /** The incarnation of whatever the command creates; see `Incarnations`. */
  readonly incarnation: number;
}

/** How a table applies its commands. `Needs` are the other tables that it uses, by their names in `Tables`. */
export type Commands<Type extends CommandType, Needs = unknown> = {
  readonly [T in Type]: {
    readonly apply: (command: CommandOf<T>, tables: Needs, entry: CommandEntry) => CommandReply;
  };
};

/** The one row that holds the single values of all tables, such as counters. */
export type MachineRow = Plain<ledgermq.machine.MachineRow>;
export type MachineRowFields = Encodable<ledgermq.machine.MachineRow>;

/**
 * A part of the replicated state. Only its commands and the records of the log may change it. A table with rows of its
 * own extends `RowTable`.
 */
export interface ReplicatedTable<Needs = unknown> {
  /** See `RowTable`. */
  readonly prefix?: string;
  readonly commands?: Partial<Commands<CommandType, Needs>>;
  /** Its part of the machine's row, for a checkpoint. */
  readonly machineRow?: (tables: Needs) => MachineRowFields;
  /** Called when all rows of a checkpoint or snapshot are restored. In a new state, `row` has only default values. */
  readonly restored?: (row: MachineRow) => void;
  /** Called after `restored` of all tables, for lengthy work that changes nothing replicated. */
  readonly inspectRestored?: () => Pausing;
}

/** One row of the state database. */
export interface StateRow {
  readonly key: string;
  readonly value: Buffer;
}

export function stateRow(key: string, value: Uint8Array): StateRow {
  return { key, value: Buffer.from(value.buffer, value.byteOffset, value.byteLength) };
}

/** Work that pauses at each `yield`, where its caller may let the event loop run. */
export type Pausing<Result = void> = Generator<void, Result, void>;

/** Small rows that a restore handles between two pauses. */
export const RESTORED_PER_TURN = 2_000;
const SMALL_ROW_BYTES = 64;

/** The number of small rows that take as long to restore as this one, which may list thousands of queues. */
export function weightOf(value: Uint8Array): number {
  return Math.ceil(value.length / SMALL_ROW_BYTES) || 1;
}

export interface DecodedRow<Row> {
  readonly key: string;
  readonly row: Plain<Row>;
  /** See `weightOf`; default 1. */
  readonly weight?: number;
}

/** Changes of the state database since the last checkpoint. The two lists have no key in common. */
export interface StateChanges {
  readonly puts: StateRow[];
  readonly deletes: string[];
}

/**
 * A table with rows in the state database. Encoding all changed rows at once would block the event loop, so a checkpoint
 * claims them and encodes them in small batches. If a claimed row is about to change again, it is encoded first.
 */
export abstract class RowTable<Row extends object> {
  /** The first part of the keys of its rows. Keys in the methods are without it. */
  readonly prefix: string;
  readonly #type: MessageType<Row>;
  readonly #rowsPerTurn: number;
  #changed = new Set<string>();
  /** Rows claimed by the current checkpoint and not encoded yet. */
  #taken = new Set<string>();
  /** The content of claimed rows that were changed since; see `willChangeLazily`. */
  readonly #preserved = new Map<string, () => Encodable<Row> | undefined>();
  #encoded: StateChanges = { puts: [], deletes: [] };

  /** @param rowsPerTurn rows encoded for a checkpoint in one event-loop iteration */
  protected constructor(prefix: string, type: MessageType<Row>, rowsPerTurn = 500) {
    this.prefix = prefix;
    this.#type = type;
    this.#rowsPerTurn = rowsPerTurn;
  }

  /** The current content of a row; undefined if there is none. */
  protected abstract rowOf(key: string): Encodable<Row> | undefined;
  /** Adds a row of a checkpoint or snapshot. */
  protected abstract addRow(row: Plain<Row>, key: string): void;
  /** Removes all rows. */
  protected abstract clear(): void;

  /** Must be called before a row is added, changed or deleted. */
  protected willChange(key: string): void {
    if (this.#taken.delete(key)) this.#encode(key);
    this.#changed.add(key);
  }

  /** Like `willChange`, for rows that take long to encode: if a checkpoint has claimed the row, `preserve` sets its content aside. */
  protected willChangeLazily(key: string, preserve: () => () => Encodable<Row> | undefined): void {
    if (this.#taken.has(key) && !this.#preserved.has(key)) this.#preserved.set(key, preserve());
    this.#changed.add(key);
  }

  /** Adds a row that has just been brought to its state as of the last `takeChanges` to the changes that it claimed. */
  protected claim(key: string): void {
    this.#taken.add(key);
  }

  /** Claims all changes so far for a checkpoint, which reads them with `nextChanges`. */
  takeChanges(): void {
    // Rows that an earlier checkpoint claimed but did not read.
    for (const key of this.#taken) this.#changed.add(key);
    this.#taken = this.#changed;
    this.#changed = new Set();
    this.#preserved.clear();
    this.#encoded = { puts: [], deletes: [] };
  }

  /** The next changes that the last `takeChanges` claimed, as of that call; null if none are left. */
  nextChanges(): StateChanges | null {
    let left = this.#rowsPerTurn;
    for (const key of this.#taken) {
      if (left === 0) break;
      left -= 1;
      this.#taken.delete(key);
      this.#encode(key);
    }
    const changes = this.#encoded;
    this.#encoded = { puts: [], deletes: [] };
    return changes.puts.length + changes.deletes.length > 0 ? changes : null;
  }

  /** Removes everything before the rows of a checkpoint or snapshot are restored. */
  reset(): void {
    this.clear();
    this.#changed.clear();
    this.#taken.clear();
    this.#preserved.clear();
    this.#encoded = { puts: [], deletes: [] };
  }

  /**
   * Changes nothing. The result replaces the content of the table by these rows. A table that can have more than a few thousand
   * overrides this: it lets `fill` build a second table, and the result only takes over the content of that one.
   */
  *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    return () => {
      this.reset();
      for (const { key, row } of rows) this.addRow(row, key);
    };
  }

  /** Adds rows to a table that is not in use, and returns it. With `placeOf`, which must be unique, in ascending order of that. */
  protected *fill<Table extends RowTable<Row>>(
    table: Table,
    rows: readonly DecodedRow<Row>[],
    placeOf?: (row: Plain<Row>) => number,
  ): Pausing<Table> {
    let done = 0;
    for (const { key, row, weight = 1 } of placeOf === undefined ? rows : yield* ordered(rows, placeOf)) {
      table.addRow(row, key);
      done += weight;
      if (done < RESTORED_PER_TURN) continue;
      done = 0;
      yield;
    }
    return table;
  }

  restoreRow(value: Uint8Array, key = ''): void {
    this.addRow(this.decodeRow(value), key);
  }

  /** Two rows mean the same if they decode to equal values. */
  decodeRow(value: Uint8Array): Plain<Row> {
    return plain(this.#type.decode(value));
  }

  #encode(key: string): void {
    const content = this.#preserved.get(key);
    const row = content === undefined ? this.rowOf(key) : content();
    this.#preserved.delete(key);
    if (row === undefined) this.#encoded.deletes.push(this.prefix + key);
    else this.#encoded.puts.push(stateRow(this.prefix + key, encode(this.#type, row)));
  }
}

/** Sorts only numbers, which takes a few milliseconds for the largest table. */
function* ordered<Row>(
  rows: readonly DecodedRow<Row>[],
  placeOf: (row: Plain<Row>) => number,
): Pausing<Iterable<DecodedRow<Row>>> {
  const places = new Float64Array(rows.length);
  const byPlace = new Map<number, DecodedRow<Row>>();
  for (const [i, decoded] of rows.entries()) {
    const place = placeOf(decoded.row);
    places[i] = place;
    byPlace.set(place, decoded);
    if ((i + 1) % RESTORED_PER_TURN === 0) yield;
  }
  places.sort();
  return (function* () {
    for (const place of places) yield byPlace.get(place) as DecodedRow<Row>;
  })();
}

/** The key of a row of one group in one topic. The length makes it unambiguous, whatever the names contain. */
export function pairKey(group: string, topic: string): string {
  return `${group.length}/${group}/${topic}`;
}

export function splitPairKey(key: string): readonly [group: string, topic: string] {
  const groupAt = key.indexOf('/') + 1;
  const groupEnd = groupAt + Number.parseInt(key, 10);
  return [key.slice(groupAt, groupEnd), key.slice(groupEnd + 1)];
}
