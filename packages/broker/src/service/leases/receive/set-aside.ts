import type { Buffer } from 'node:buffer';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import { SetAsideMarks } from '../../../machine/tables/leases/set-aside-marks.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { GroupSubscription } from '../subscriptions/group-subscription.ts';
import type { Round } from './round.ts';

const PRUNED_FROM = 1_024;
/** Rows that even a spent round reads. */
const ROWS_MIN = 64;

/** The part of `QueueView` that `SetAside` uses. */
interface MarkedQueue {
  readonly identity: number;
  readonly leased: LeasedQueue | undefined;
  readonly minOffset: number;
  readonly round: Round;
  readonly subscription: GroupSubscription;
  readRow(slot: number): Buffer | 'cold' | 'gone';
  isSetAside(records: Buffer, at: number): boolean;
}

/**
 * Finds the rows of one queue whose messages only set-aside filters accept, and marks them in `SetAsideMarks`.
 *
 * A filter is set aside when its members have been absent for a while. Its messages must then stop blocking
 * the keys of other members, but a row does not say which filter it waits for. So the master reads the
 * messages, a few in each round. `BacklogMover` then moves the marked ones to backlogs.
 */
export class SetAside {
  readonly marks: SetAsideMarks;
  readonly #queue: MarkedQueue;

  constructor(queue: MarkedQueue) {
    const { leased, identity, round, subscription } = queue;
    const { replica } = round.inputs;
    this.#queue = queue;
    this.marks = subscription.setAside.marks.get(identity) ?? newMarks(replica, leased);
    subscription.setAside.marks.set(identity, this.marks);
    if (leased === undefined) return;
    leased.setAside = this.marks;
    this.#prune(leased);
  }

  /** Reads some of the rows in `SetAsideMarks.unread`, even if the round is spent. Returns whether it has made progress. */
  catchUp(): boolean {
    const { leased, round } = this.#queue;
    const { unread } = this.marks;
    if (unread === null || leased === undefined) return false;
    const { rows } = leased;
    let count = 0;
    for (let slot = rows.seek(unread.from), end = rows.seek(unread.end); slot < end; slot += 1) {
      if (!rows.isUsed(slot)) continue;
      const record = this.#queue.readRow(slot);
      if (record === 'cold') return count > 0;
      if (record !== 'gone' && this.#queue.isSetAside(record, 0)) this.marks.offsets.add(rows.offset(slot));
      unread.from = rows.offset(slot) + 1;
      count += 1;
      if (round.budget.spent && count >= ROWS_MIN) return true;
    }
    this.marks.unread = null;
    return count > 0;
  }

  /**
   * Removes the marks of messages that no longer wait. Marks from `next` on, and within cursors, stay: they
   * may belong to a receive that is not applied yet.
   */
  #prune({ rows, cursors, next }: LeasedQueue): void {
    const { offsets, prunedAt } = this.marks;
    if (offsets.size < prunedAt) return;
    const end = Math.max(this.#queue.minOffset, Math.min(cursors.first, next));
    for (const offset of offsets) if (offset < end && rows.find(offset) < 0) offsets.delete(offset);
    this.marks.prunedAt = PRUNED_FROM + 2 * offsets.size;
  }
}

/** Empty marks, with the rows that have yet to be read. */
function newMarks({ timers }: GroupPort, leased: LeasedQueue | undefined): SetAsideMarks {
  const marks = new SetAsideMarks(() => timers.now());
  if (leased !== undefined) marks.unread = { from: 0, end: leased.next };
  return marks;
}
