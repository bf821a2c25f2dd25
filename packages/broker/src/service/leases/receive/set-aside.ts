import type { Buffer } from 'node:buffer';
import { recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import type { Command } from '../../../machine/command.ts';
import { CursorKind, cursorIdOf } from '../../../machine/tables/leases/key-cursors.ts';
import { LeaseEnding } from '../../../machine/tables/leases/lease-table.ts';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import { SetAsideMarks } from '../../../machine/tables/leases/set-aside-marks.ts';
import type { GroupPort, MessageFilter, ReadLimits } from '../../../replica/group-port.ts';
import { keyOf, SHARDING_KEY, tagCursorOf } from '../../keys/key-cache.ts';
import type { GroupSubscription } from '../subscriptions/group-subscription.ts';
import type { PlannedQueue } from './receive-plan.ts';
import type { Records } from './receive-reader.ts';
import type { Round } from './round.ts';

const READ = { countMax: 256, bytesMax: 1_048_576 };
const PRUNED_FROM = 1_024;
/** Rows that even a spent round reads. */
const ROWS_MIN = 64;

/** The part of `QueueView` that `SetAside` uses. */
interface MarkedQueue {
  readonly identity: number;
  readonly leased: LeasedQueue | undefined;
  readonly minOffset: number;
  readonly maxOffset: number;
  readonly round: Round;
  read(offset: number, limits: ReadLimits): Records | null;
  readRow(slot: number): Buffer | 'cold' | 'gone';
  isSetAside(records: Buffer, at: number): boolean;
}

/**
 * Finds the waiting messages of one queue that only set-aside filters accept, and marks them in
 * `SetAsideMarks`.
 *
 * A filter is set aside when its members have been absent for a while. Its messages must then stop blocking
 * the keys of other members, but a row does not say which filter it waits for. So the master reads the
 * messages, a few in each round. From cluster version 7 on, only rows are marked, and `BacklogMover` moves
 * their messages to backlogs.
 */
export class SetAside {
  readonly marks: SetAsideMarks;
  readonly #queue: MarkedQueue;
  readonly #wanted: MessageFilter;

  /** @param wanted the union of the group's filters that are not set aside */
  constructor(queue: MarkedQueue, wanted: MessageFilter) {
    const { leased, identity, round } = queue;
    const { subscription, replica } = round.inputs;
    this.#queue = queue;
    this.#wanted = wanted;
    this.marks = subscription.setAside.marks.get(identity) ?? newMarks(replica, leased, subscription);
    subscription.setAside.marks.set(identity, this.marks);
    if (leased === undefined) return;
    leased.setAside = this.marks;
    this.#prune(leased);
  }

  /** Notes a message that has to wait. Returns whether it is set aside. */
  noteWaiting(records: Buffer, at: number): boolean {
    if (this.#queue.isSetAside(records, at)) return true;
    const offset = recordQueueOffset(records, at);
    for (const id of [keyOf(records, at, SHARDING_KEY), cursorIdOf(tagCursorOf(records, at))])
      if (!this.marks.isWantedAfter(id, offset)) this.marks.lastWanted.set(id, offset);
    return false;
  }

  /** Whether a member waits for a message behind this new one, as far as that can be read now. */
  isInTheWay(offset: number): boolean {
    const queue = this.#queue;
    const { tail } = this.marks;
    if (offset < tail.from || offset >= tail.to) Object.assign(tail, { to: offset, isFollowed: false });
    tail.from = offset;
    while (!tail.isFollowed && tail.to < queue.maxOffset && !queue.round.budget.spent) {
      const read = queue.read(tail.to, { countMax: 1, bytesMax: 0, filter: this.#wanted });
      if (read === null) break;
      tail.isFollowed = read.bytes.length > 0;
      tail.to = tail.isFollowed ? recordQueueOffset(read.bytes, 0) : read.nextOffset;
    }
    return tail.isFollowed;
  }

  /**
   * Reads some of the messages in `SetAsideMarks.unread`, even if the round is spent. Returns whether it has made progress.
   */
  catchUp(): boolean {
    const { leased, round } = this.#queue;
    const { unread } = this.marks;
    if (unread === null || leased === undefined) return false;
    const { rows } = leased;
    let count = 0;
    for (let slot = rows.seek(unread.row), end = rows.seek(unread.rowsEnd); slot < end; slot += 1) {
      if (!rows.isUsed(slot)) continue;
      const record = this.#queue.readRow(slot);
      if (record === 'cold') return count > 0;
      if (record !== 'gone' && this.#queue.isSetAside(record, 0)) this.marks.offsets.add(rows.offset(slot));
      unread.row = rows.offset(slot) + 1;
      count += 1;
      if (round.budget.spent && count >= ROWS_MIN) return true;
    }
    const end = Math.min(unread.cursorsEnd, leased.next);
    while ((unread.cursor = Math.max(unread.cursor, this.#queue.minOffset)) < end) {
      const read = this.#queue.read(unread.cursor, { ...READ, filter: this.#wanted, end });
      if (read === null) return count > 0;
      for (let at = 0; at < read.bytes.length; at += recordTotalSize(read.bytes, at)) {
        this.noteWaiting(read.bytes, at);
        round.budget.spend(1, 0);
      }
      unread.cursor = read.nextOffset;
      count += 1;
      if (round.budget.spent) return true;
    }
    this.marks.unread = null;
    return count > 0;
  }

  /**
   * Removes the marks of messages that no longer wait. Marks from `next` on, and within cursors, stay: they
   * may belong to a receive that is not applied yet.
   */
  #prune({ rows, cursors, next }: LeasedQueue): void {
    const { offsets, heads, lastWanted, prunedAt } = this.marks;
    const size = (): number => offsets.size + heads.size + lastWanted.size;
    if (size() < prunedAt) return;
    const end = Math.max(this.#queue.minOffset, Math.min(cursors.first, next));
    for (const offset of offsets) if (offset < end && rows.find(offset) < 0) offsets.delete(offset);
    for (const byCursor of [heads, lastWanted])
      for (const [id, offset] of byCursor)
        if (offset < next && cursors.get(id) === undefined) byCursor.delete(id);
    this.marks.prunedAt = PRUNED_FROM + 2 * size();
  }
}

/**
 * Empty marks, with the rows and cursors that have yet to be read. A cursor is left out if its first message
 * decides for all, because receives read that one anyway.
 */
function newMarks(
  { timers }: GroupPort,
  leased: LeasedQueue | undefined,
  subscription: GroupSubscription,
): SetAsideMarks {
  const marks = new SetAsideMarks(() => timers.now());
  if (leased === undefined) return marks;
  let [cursor, cursorsEnd] = [Infinity, 0];
  for (const { kind, first, last } of subscription.setAside.selections === null ? leased.cursors.all() : [])
    if (last > first && (kind === CursorKind.KEY || !subscription.isByTags))
      [cursor, cursorsEnd] = [Math.min(cursor, first), Math.max(cursorsEnd, last + 1)];
  marks.unread = { row: 0, rowsEnd: leased.next, cursor, cursorsEnd };
  return marks;
}

/**
 * The commands that move the resumed messages of a part from their cursors to rows. They lease the messages
 * with the id 0 and release them, which leaves the rows of messages that were never delivered. Only used
 * below cluster version 7.
 */
export function passOverCommands({ groups }: GroupPort, group: string, part: PlannedQueue): Command[] {
  const { topic, queueId } = part;
  const offsets = part.resumed.flatMap((one) => one.offsets);
  const zeros = offsets.map(() => 0);
  const endings = offsets.map(() => LeaseEnding.RELEASE_UNCOUNTED);
  const nobody = { lease: 0, owner: '', attemptKey: '', excused: true, time: 0, visibleAt: 0 };
  const groupIncarnation = groups.incarnationOf(group) ?? 0;
  const released = { topic, queueId, offsets, endings, leases: zeros, delays: zeros };
  return [
    { type: 'takeLeases', group, groupIncarnation, ...nobody, queues: [part.toCommand(true)] },
    { type: 'settleLeases', group, time: 0, queues: [released] },
  ];
}
