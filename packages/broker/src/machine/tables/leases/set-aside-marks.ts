import type { LeaseRows } from './lease-rows.ts';

/**
 * The rows of one queue whose messages only set-aside filters accept, as far as the master has read them. This is not replicated, so no
 * command may depend on it. A row without a mark is treated like any other. A marked row soon moves to a backlog, unless its message
 * has been attempted.
 */
export class SetAsideMarks {
  /** The offsets of the set-aside messages that have a row. */
  readonly offsets: Set<number> = new Set();
  /** The offsets of the rows that existed before the marks began, and have yet to be read. */
  unread: { from: number; readonly end: number } | null = null;
  /** The number of marks at which those of departed messages are removed. */
  prunedAt = 0;
  readonly #now: () => number;
  #first = { offset: -1, since: 0 };

  /** @param now the group clock */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether a row is set aside. A message that a consumer still holds is not, so it keeps its position in the order. */
  hasRow(rows: LeaseRows, slot: number): boolean {
    if (!this.offsets.has(rows.offset(slot)) || rows.hasSucceeded(slot)) return false;
    return !(rows.isHeld(slot) && rows.isInFlight(slot, this.#now()));
  }

  /**
   * The time for which every call has passed this same `LeasedQueue.firstAwaited`, ms. The offset of the
   * group cannot show that, because it stays behind marked messages.
   */
  unmovedMs(offset: number): number {
    if (this.#first.offset !== offset) this.#first = { offset, since: this.#now() };
    return Math.max(0, this.#now() - this.#first.since);
  }
}
