import type { Encodable, MessageType, Plain } from './proto-fields.ts';
import { RowTable, type DecodedRow, type Pausing } from './table.ts';

/** The sequence number orders the rows, so that replicas that were restored at different times forget the same ones. */
type Numbered<Value> = Value & { readonly sequence: number };

/** Share of the limit that is forgotten at once, because finding the oldest entry of a Map is slow after deletions. */
const FORGOTTEN_SHARE = 1 / 64;

/** A table that keeps the rows that were added last. `Row` has the fields of `Value`, and `sequence`. */
export class RecentRows<Row extends object, Value extends object> extends RowTable<Row> {
  readonly #type: MessageType<Row>;
  readonly #countMax: number;
  readonly #kept: number;
  /** The oldest first. */
  #rows = new Map<string, Numbered<Value>>();
  #sequence = 0;

  protected constructor(prefix: string, type: MessageType<Row>, countMax: number) {
    super(prefix, type);
    this.#type = type;
    this.#countMax = countMax;
    this.#kept = countMax - Math.floor(countMax * FORGOTTEN_SHARE);
  }

  get(key: string): Value | undefined {
    return this.#rows.get(key);
  }

  add(key: string, value: Value): void {
    this.willChange(key);
    this.#rows.delete(key);
    this.#sequence += 1;
    this.#rows.set(key, { ...value, sequence: this.#sequence });
    if (this.#rows.size <= this.#countMax) return;
    for (const oldest of this.#rows.keys()) {
      if (this.#rows.size <= this.#kept) return;
      this.willChange(oldest);
      this.#rows.delete(oldest);
    }
  }

  /** Builds the table beside the one in use, oldest row first. */
  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(
      new RecentRows<Row, Value>(this.prefix, this.#type, this.#countMax),
      rows,
      (row) => (row as Numbered<Value>).sequence,
    );
    return () => {
      this.reset();
      this.#rows = next.#rows;
      this.#sequence = next.#sequence;
    };
  }

  /** Whether rows may have been forgotten. */
  protected get isFull(): boolean {
    return this.#rows.size >= this.#kept;
  }

  /** The oldest first. */
  protected values(): Iterable<Value> {
    return this.#rows.values();
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    return this.#rows.get(key) as Encodable<Row> | undefined;
  }

  protected addRow(row: Plain<Row>, key: string): void {
    const numbered = row as Numbered<Value>;
    this.#sequence = Math.max(this.#sequence, numbered.sequence);
    this.#rows.set(key, { ...numbered });
  }

  protected clear(): void {
    this.#rows.clear();
    this.#sequence = 0;
  }
}
