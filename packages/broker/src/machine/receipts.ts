import { ledgermq } from '#generated/command.js';
import { ChangedRows } from './changed-rows.ts';
import { readInt64 } from './proto-int64.ts';
import type { StateChangeList, StateChanges } from './state-row.ts';

/** What became of a message that waited. The numbers are stored in rows. */
export const Ending = {
  COMMITTED: 1,
  /** Rolled back, abandoned or recalled. */
  CANCELLED: 2,
  /** The same transaction goes on at `successor`. */
  CONTINUED: 3,
  /** The producer is asked anew for the half message at `successor`, which may be another transaction to it. */
  REPLACED: 4,
} as const;
export type Ending = (typeof Ending)[keyof typeof Ending];

export interface Receipt {
  readonly ending: Ending;
  /** Queue offset of a half message; otherwise 0. */
  readonly queueOffset: number;
  /** Log address of the half message that took its place; 0 if none did. */
  readonly successor: number;
}

interface NumberedReceipt extends Receipt {
  /** Orders the receipts, so that replicas that were restored at different times forget the same ones. */
  readonly sequence: number;
}

/** Rows encoded for a checkpoint in one event-loop iteration. */
const ROWS_PER_TURN = 2_000;
/** Share of the limit that is forgotten at once, because finding the oldest entry of a Map is slow after deletions. */
const FORGOTTEN_SHARE = 1 / 64;

/**
 * The most recent endings of one kind of waiting message. They let every master give a repeated request the answer of the
 * first one, and tell whether the first copy of a repeated send still counts.
 */
export class Receipts {
  readonly #prefix: string;
  readonly #countMax: number;
  /** The oldest first. */
  #receipts = new Map<string, NumberedReceipt>();
  #sequence = 0;
  readonly #rows = new ChangedRows((key, changes) => this.#writeRow(key, changes));

  /** @param prefix of its rows */
  constructor(prefix: string, countMax: number) {
    this.#prefix = prefix;
    this.#countMax = countMax;
  }

  get(key: string): Receipt | undefined {
    return this.#receipts.get(key);
  }

  add(key: string, receipt: Receipt): void {
    this.#rows.willChange(key);
    this.#receipts.delete(key);
    this.#sequence += 1;
    this.#receipts.set(key, { ...receipt, sequence: this.#sequence });
    if (this.#receipts.size <= this.#countMax) return;
    const kept = this.#countMax - Math.floor(this.#countMax * FORGOTTEN_SHARE);
    for (const oldest of this.#receipts.keys()) {
      if (this.#receipts.size <= kept) return;
      this.#rows.willChange(oldest);
      this.#receipts.delete(oldest);
    }
  }

  /** Claims all changes so far for a checkpoint, which reads them with `nextChanges`. False if there are none. */
  takeChanges(): boolean {
    return this.#rows.take();
  }

  nextChanges(): StateChanges | null {
    return this.#rows.next(ROWS_PER_TURN);
  }

  reset(): void {
    this.#receipts.clear();
    this.#sequence = 0;
    this.#rows.clear();
  }

  /** @param name the key of the row, with its prefix */
  restoreRow(name: string, value: Uint8Array): void {
    const row = ledgermq.machine.ReceiptRow.decode(value);
    const sequence = readInt64(row.sequence);
    this.#sequence = Math.max(this.#sequence, sequence);
    this.#receipts.set(name.slice(this.#prefix.length), {
      ending: (row.ending ?? Ending.CANCELLED) as Ending,
      queueOffset: readInt64(row.queueOffset),
      successor: readInt64(row.successor),
      sequence,
    });
  }

  /** Called after the last row. */
  restored(): void {
    this.#receipts = new Map([...this.#receipts].sort(([, one], [, other]) => one.sequence - other.sequence));
  }

  #writeRow(key: string, changes: StateChangeList): void {
    const receipt = this.#receipts.get(key);
    if (receipt === undefined) changes.delete(this.#prefix + key);
    else changes.put(this.#prefix + key, ledgermq.machine.ReceiptRow.encode(receipt).finish());
  }
}
