import { cursorIdOf, type KeyCursor } from './key-cursors.ts';
import type { LeaseRows } from './lease-rows.ts';

/**
 * The waiting messages of one queue that only set-aside filters accept, as far as the master has read them. This is not replicated, so no
 * command may depend on it. A message without a mark is treated like any other. From cluster version 7 on, only rows have marks, and a
 * marked row soon moves to a backlog unless its message has been attempted.
 */
export class SetAsideMarks {
  /** Those that have a row. */
  readonly offsets: Set<number> = new Set();
  /** By `cursorIdOf`: the one at which the cursor has stopped. A cursor may also stand at a message that is not its own. */
  readonly heads: Map<number, number> = new Map();
  /** Whether one was skipped for lack of room. */
  hasSkipped = false;
  /** By `cursorIdOf`: the last message that is not set aside. */
  readonly lastWanted: Map<number, number> = new Map();
  /** New messages for which there was no room. They end at the first one that is not set aside, if `isFollowed`. */
  tail = { from: -1, to: -1, isFollowed: false };
  /** What waited before the marks began, and has yet to be read: rows from `row` on, and the messages of cursors from `cursor` on. */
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

  /** A message that a consumer still holds keeps its place in the order. */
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

  /** For how long each call has named this `LeasedQueue.firstAwaited`. The offset of the group shows no progress behind marked messages. */
  unmovedMs(offset: number): number {
    if (this.#first.offset !== offset) this.#first = { offset, since: this.#now() };
    return Math.max(0, this.#now() - this.#first.since);
  }
}
