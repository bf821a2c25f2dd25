import type { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import type { Entry } from '@ledgermq/raft';
import type { TimerIndex } from '@ledgermq/store';
import type { CommandBatch, CommandOf, RemoveTimers, TimerPlace } from '../command.ts';
import type { EntryTimers, RecordTimer } from '../entry-timers.ts';
import { machineLimits } from '../machine-limits.ts';
import { Ending, Receipts } from './receipts.ts';
import type { RecordProperties } from '../record-properties.ts';
import {
  changedIf,
  type CommandEntry,
  type Commands,
  type MachineRow,
  type MachineRowFields,
} from '../table.ts';

/** The state of the `GroupClock` according to the log. */
export interface LoggedTime extends Pick<RemoveTimers, 'now' | 'wallAhead' | 'wallOffset'> {
  /** Term of the master that wrote it, or a later one if it was restored from a checkpoint. */
  readonly term: number;
}

export const UNKNOWN_TIME: LoggedTime = Object.freeze({ now: 0, wallAhead: 0, term: 0 });

/** The delayed records in the log. */
export class WaitingRecords {
  /** By the keys of `recallTimer`. */
  readonly recalls: Receipts = new Receipts('recall/', machineLimits.receiptsMax);
  readonly #stores: { readonly timers: TimerIndex };
  #time: LoggedTime = UNKNOWN_TIME;
  /** Timers of the entry that is being applied. */
  #entryTimers: EntryTimers | null = null;
  #storedBefore = false;

  readonly commands: Commands<'removeTimers' | 'recallTimer'> = {
    removeTimers: {
      apply: (command, _, entry) => changedIf(this.remove(command, entry)),
    },
    recallTimer: { apply: (command) => changedIf(this.recall(command)) },
  };

  /** @param stores holds a new index after a snapshot was installed */
  constructor(stores: { readonly timers: TimerIndex }) {
    this.#stores = stores;
  }

  /** The time in the last entry that contained one. */
  get time(): LoggedTime {
    return this.#time;
  }

  /**
   * Whether the records of the entry that is being applied replace delayed ones, here or in another broker group.
   * Then none of them is a repeated send.
   */
  get storedBefore(): boolean {
    return this.#storedBefore;
  }

  /** Must be called before the commands and records of an entry. */
  enterEntry(entry: Entry, batch: CommandBatch | null): void {
    this.#entryTimers = batch?.timers ?? null;
    const command = batch?.atomic === true ? batch.commands[0]?.type : undefined;
    this.#storedBefore = command === 'removeTimers' || command === 'acceptMoved';
    if (this.#entryTimers !== null)
      this.#time = { ...this.#time, now: this.#entryTimers.now, term: entry.term };
  }

  /** The times of the record at this position of the entry; null if it does not wait. */
  timerOf(position: number): RecordTimer | null {
    return this.#entryTimers?.of(position) ?? null;
  }

  get size(): number {
    return this.#stores.timers.size;
  }

  get full(): boolean {
    return this.#stores.timers.size >= machineLimits.timersMax;
  }

  has({ due, address }: TimerPlace): boolean {
    return this.#stores.timers.has(due, address);
  }

  add(due: number, address: number, frame: Buffer, { uniqKeyAt, uniqKeyBytes }: RecordProperties): void {
    const key = hashTimerKey(frame.subarray(uniqKeyAt, uniqKeyAt + uniqKeyBytes));
    this.#stores.timers.add(due, address, key);
  }

  /** Returns whether the timer existed. */
  recall({ due, address, keys }: CommandOf<'recallTimer'>): boolean {
    if (!this.#stores.timers.remove(due, address)) return false;
    for (const key of keys) this.recalls.add(key, { ending: Ending.CANCELLED, queueOffset: 0, successor: 0 });
    return true;
  }

  /** Returns whether any of the timers existed. */
  remove(
    { timers, now, wallAhead, wallOffset }: RemoveTimers,
    { term }: Pick<CommandEntry, 'term'>,
  ): boolean {
    this.#time = { now, wallAhead, term, ...(wallOffset === undefined ? {} : { wallOffset }) };
    let removed = false;
    for (const { due, address } of timers) {
      if (this.#stores.timers.remove(due, address)) removed = true;
    }
    return removed;
  }

  machineRow(): MachineRowFields {
    const { now, wallAhead, wallOffset } = this.#time;
    return { deliveryTime: now, wallAhead, wallOffset };
  }

  restored({ deliveryTime: now, wallAhead, wallOffset, unansweredSends }: MachineRow): void {
    const term = unansweredSends?.term ?? 0;
    this.#time = { now, wallAhead, term, ...(wallOffset === undefined ? {} : { wallOffset }) };
  }
}

/** Hash of a UNIQ_KEY, with which a delayed record is found when its client recalls it. */
export function hashTimerKey(uniqKey: Buffer): number {
  return crc32(uniqKey);
}
