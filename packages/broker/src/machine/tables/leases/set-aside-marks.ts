import { cursorIdOf, type KeyCursor } from './key-cursors.ts';
import type { LeaseRows } from './lease-rows.ts';

/**
 * The waiting messages of one queue that only set-aside filters accept, as far as the master has read them. This is not replicated, so no
 * command may depend on it. A message without a mark is treated like any other. From cluster version 7 on, only rows have marks, and a
 * marked row soon moves to a backlog unless its message has been attempted.
 */
export class SetAsideMarks {
  /** The offsets of the set-aside messages that have a row. */
  readonly offsets: Set<number> = new Set();
  /**
   * The offset of the set-aside message at which each cursor has stopped, by `cursorIdOf`. A cursor may also
   * stand at a message that is not its own.
   */
  readonly heads: Map<number, number> = new Map();
  /** Whether a set-aside message was skipped for lack of room. */
  hasSkipped = false;
  /** The offset of each cursor's last message that is not set aside, by `cursorIdOf`. */
  readonly lastWanted: Map<number, number> = new Map();
  /**
   * The range of new set-aside messages for which there was no room. If `isFollowed`, it ends at a message
   * that is not set aside.
   */
  tail = { from: -1, to: -1, isFollowed: false };
  /**
   * The messages that waited before the marks began, and have yet to be read: rows from `row` on, and the
   * messages of cursors from `cursor` on.
   */
  unread: { row: number; cursor: number; readonly rowsEnd: number; readonly cursorsEnd: number } | null =
    null;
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

  hasCursor(cursor: KeyCursor): boolean {
    const id = cursorIdOf(cursor);
    return this.heads.get(id) === cursor.first && !this.isWantedAfter(id, cursor.first);
  }

  isWantedAfter(cursorId: number, offset: number): boolean {
    return (this.lastWanted.get(cursorId) ?? -1) > offset;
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
