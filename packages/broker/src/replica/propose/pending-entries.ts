import type { CommandReply } from '../../machine/table.ts';
import type { RecordOutcomes } from '../../machine/record-outcomes.ts';
import type { EntryWaiters } from './entry-waiters.ts';

interface PendingEntry {
  readonly index: number;
  readonly term: number;
  readonly waiters: EntryWaiters;
  readonly bytes: number;
  /** Monotonic time in ms after which the outcome is reported as unknown. */
  readonly deadline: number;
  /** An earlier entry with the same index from another term, in which this member was leader before. */
  readonly older: PendingEntry | null;
}

/**
 * Entries that this member has proposed and that have not been applied yet, by index.
 *
 * They are kept when leadership is lost, because they may still be committed. Index and term identify an entry (Raft
 * paper §5.3, Log Matching): if an entry of another term is applied at the same index, the proposed one is lost.
 */
export class PendingEntries {
  readonly #byIndex = new Map<number, PendingEntry>();
  readonly #onWaited: (deadline: number, waiters: EntryWaiters) => void;
  readonly #onCommitted: (deadline: number) => void;
  /** The oldest entry that has timed out and may still be applied. */
  #overdue: Pick<PendingEntry, 'index' | 'term' | 'deadline'> | null = null;
  #count = 0;
  #bytes = 0;

  /**
   * @param onWaited called for each entry that was applied or has timed out
   * @param onCommitted called for each entry that was applied in time, and for some of those that were applied after their timeout
   */
  constructor(
    onWaited: (deadline: number, waiters: EntryWaiters) => void = () => undefined,
    onCommitted: (deadline: number) => void = () => undefined,
  ) {
    this.#onWaited = onWaited;
    this.#onCommitted = onCommitted;
  }

  /** Number of records and commands. */
  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(index: number, term: number, waiters: EntryWaiters, bytes: number, deadline: number): void {
    const older = this.#byIndex.get(index) ?? null;
    // Deleted first, to keep the map in order of the deadlines.
    this.#byIndex.delete(index);
    this.#byIndex.set(index, { index, term, waiters, bytes, deadline, older });
    this.#count += waiters.count;
    this.#bytes += bytes;
  }

  /** An entry was applied at `index`. Callers whose entry it replaced get `leader` in their response. */
  applied(
    index: number,
    term: number,
    outcomes: RecordOutcomes,
    replies: readonly CommandReply[],
    leader: () => string | null,
  ): void {
    if (this.#overdue !== null && index >= this.#overdue.index) {
      if (term === this.#overdue.term) this.#onCommitted(this.#overdue.deadline);
      this.#overdue = null;
    }
    if (this.#byIndex.size === 0) return;
    let entry = this.#take(index);
    while (entry !== null) {
      if (entry.term === term) {
        this.#onWaited(entry.deadline, entry.waiters);
        this.#onCommitted(entry.deadline);
        entry.waiters.settleApplied(outcomes, replies);
      } else {
        entry.waiters.settleRefused('not-leader', leader());
      }
      entry = entry.older;
    }
  }

  /** A snapshot replaced the entries up to `index`, so their outcomes are unknown. */
  skippedTo(index: number): void {
    for (const pending of [...this.#byIndex.keys()]) {
      if (pending <= index)
        this.#settleUnknown(pending, 'the outcome was determined while this member was behind');
    }
  }

  /** Reports entries past their deadline as unknown. Returns the next deadline; null if none are pending. */
  expire(now: number): number | null {
    for (const entry of this.#byIndex.values()) {
      if (entry.deadline > now) return entry.deadline;
      this.#onWaited(entry.deadline, entry.waiters);
      this.#overdue ??= { index: entry.index, term: entry.term, deadline: entry.deadline };
      this.#settleUnknown(entry.index, 'not confirmed in time');
    }
    return null;
  }

  /** Reports all entries as unknown. */
  abandon(reason: string): void {
    for (const index of [...this.#byIndex.keys()]) this.#settleUnknown(index, reason);
  }

  #settleUnknown(index: number, reason: string): void {
    let entry = this.#take(index);
    while (entry !== null) {
      entry.waiters.settleUnknown(reason);
      entry = entry.older;
    }
  }

  #take(index: number): PendingEntry | null {
    const first = this.#byIndex.get(index) ?? null;
    if (first === null) return null;
    this.#byIndex.delete(index);
    for (let entry: PendingEntry | null = first; entry !== null; entry = entry.older) {
      this.#count -= entry.waiters.count;
      this.#bytes -= entry.bytes;
    }
    return first;
  }
}
