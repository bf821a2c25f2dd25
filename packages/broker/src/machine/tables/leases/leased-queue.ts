import { isRetryTopic, type LeaseReset } from '@ledgermq/protocol';
import type { ledgermq } from '#generated/command.js';
import type { Encodable, Plain } from '../../proto-fields.ts';
import { pairKey, splitPairKey } from '../../table.ts';
import { FilterBacklogs, firstOf, type FilterBacklog } from './filter-backlogs.ts';
import { cursorIdOf, KeyCursors } from './key-cursors.ts';
import type { LeaseOwners } from './lease-owners.ts';
import { LeaseRows, Order } from './lease-rows.ts';
import type { SetAsideMarks } from './set-aside-marks.ts';

type Row = ledgermq.machine.LeaseRow;

/** One queue of a topic, as one consumer group reads it. */
export interface GroupQueue {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
}

/** An unacknowledged message, as tools show it. */
export interface LeaseView {
  readonly offset: number;
  /** The lease id of the last delivery; 0 if the message has never been handed out. */
  readonly lease: number;
  /** Whether the message was handed out and not released. Its time may be over. */
  readonly held: boolean;
  /** The end of the message's lease or retry delay, by the group clock, ms. */
  readonly visibleAt: number;
  readonly attempts: number;
  readonly owner: string | null;
}

/** What a reset would do, in messages. */
export type ResetEffect = Pick<LeaseReset, 'skipped' | 'repeated' | 'kept'>;

/** Offsets in one row of the state database. */
const BLOCK_OFFSETS = 256;
/** The block number of the database row that has a queue's `next` and its backlogs. */
export const HEAD = -1;

/** The block number of the database row that has a cursor. */
export function blockOfKey(key: number): number {
  return HEAD - key;
}

export function blockOf(offset: number): number {
  return offset - (offset % BLOCK_OFFSETS);
}

export function isInBlock(offset: number, block: number): boolean {
  return offset >= block && offset < block + BLOCK_OFFSETS;
}

/** The key of a row of the state database. */
export function rowKey({ group, topic, queueId }: GroupQueue, block: number): string {
  return `${queueId}/${block}/${pairKey(group, topic)}`;
}

export function parseRowKey(key: string): GroupQueue & { readonly block: number } {
  const [queueId = '', block = ''] = key.split('/', 2);
  const [group, topic] = splitPairKey(key.slice(queueId.length + block.length + 2));
  return { group, topic, queueId: Number(queueId), block: Number(block) };
}

/**
 * The state of one group in a queue in which it has unacknowledged messages: the next new offset, and the
 * rows, cursors and backlogs before it. Only `LeaseTable` changes the replicated fields.
 */
export class LeasedQueue implements GroupQueue {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly rows: LeaseRows;
  readonly cursors: KeyCursors = new KeyCursors();
  readonly backlogs: FilterBacklogs = new FilterBacklogs();
  /** What the totals of the table include of this queue. */
  readonly tallied = { count: 0, bytes: 0 };
  /** The next offset to look at. Earlier messages are acknowledged, unless they have a row, or are at a cursor or in a backlog. */
  next: number;
  /**
   * The offsets of the copies of messages that retention would have deleted, by the offset of the original;
   * see `CopyLeases`. Null until there is one.
   */
  copies: Map<number, number> | null = null;
  /** The `originOf` the rows that were handed out since `Since.ORDERED_COPIES`, by offset. Null until there is one. */
  origins: Map<number, number> | null = null;
  /**
   * The marks of the messages for absent filters. They are not replicated: the master sets them while a
   * filter of the group is set aside.
   */
  setAside: SetAsideMarks | null = null;
  /**
   * The offset from which a backlog may have messages for a filter that is not set aside; Infinity if it has none. Not replicated: the
   * master replaces it, and until then the whole backlog counts.
   */
  awaitedFrom: (backlog: FilterBacklog) => number = firstOf;
  readonly #owners: LeaseOwners;
  /** The names of the owners once this queue is abandoned or preserved, because their numbers are then used again. */
  #formerOwners: Map<number, string | null> | null = null;

  constructor(
    { group, topic, queueId }: GroupQueue,
    next: number,
    owners: LeaseOwners,
    rows: LeaseRows = new LeaseRows(),
  ) {
    this.rows = rows;
    this.group = group;
    this.topic = topic;
    this.queueId = queueId;
    this.next = next;
    this.#owners = owners;
  }

  get count(): number {
    return this.rows.count;
  }

  /** Rows, cursors and backlogs, which share the limits. */
  get size(): number {
    return this.rows.count + this.cursors.size + this.backlogs.all.length;
  }

  /** The size of the messages that have rows; see `LeaseRows.bytes`. */
  get bytes(): number {
    return this.rows.bytes;
  }

  /** Messages at cursors and in backlogs. */
  get waitingCount(): number {
    return this.waitingFrom(0);
  }

  /** Messages at cursors and in backlogs from this offset on, by estimate if one of these spans it. */
  waitingFrom(offset: number): number {
    return this.cursors.countFrom(offset) + this.backlogs.countFrom(offset);
  }

  /** The number of rows that were handed out and not released. The other rows wait for a retry or for their turn. */
  get heldCount(): number {
    return this.rows.heldCount;
  }

  /** The first unacknowledged offset, which is stored as the group's consumer offset. */
  get floor(): number {
    const { rows } = this;
    return Math.min(
      this.cursors.first,
      this.backlogs.first,
      rows.count === 0 ? this.next : rows.offset(rows.start),
    );
  }

  /** The first offset of a message that is neither acknowledged nor taken. Visits each row. */
  get firstUntaken(): number {
    const { rows } = this;
    let slot = rows.start;
    while (slot < rows.end && (!rows.isUsed(slot) || this.isTaken(slot))) slot += 1;
    return Math.min(this.cursors.first, this.backlogs.first, slot < rows.end ? rows.offset(slot) : this.next);
  }

  /**
   * Whether retention keeps the message of this slot for its lease. One that was never handed out is ordinary backlog. Cluster version 3
   * gave rows without marks to the messages behind a busy key, and promised to keep those too.
   */
  isTaken(slot: number): boolean {
    const { rows, topic } = this;
    return rows.isUsed(slot) && (rows.lease(slot) !== 0 || (rows.marks(slot) === 0 && !isRetryTopic(topic)));
  }

  /** The first unacknowledged offset, skipping messages that are kept for an absent filter. */
  get firstAwaited(): number {
    const { rows, setAside } = this;
    if (setAside === null && this.backlogs.all.length === 0) return this.floor;
    const slot = this.firstAwaitedSlot;
    const first = slot < rows.end ? rows.offset(slot) : this.next;
    return Math.min(first, this.cursors.first, this.firstAwaitedInBacklogs);
  }

  /** The lowest `awaitedFrom` of any backlog. */
  get firstAwaitedInBacklogs(): number {
    return Math.min(...this.backlogs.all.map((backlog) => this.awaitedFrom(backlog)));
  }

  /** The slot of the first row that is not set aside. */
  get firstAwaitedSlot(): number {
    let slot = this.rows.start;
    while (slot < this.rows.end && !this.isAwaited(slot)) slot += 1;
    return slot;
  }

  /** Whether the slot has a row that is not set aside. */
  isAwaited(slot: number): boolean {
    return this.rows.isUsed(slot) && (this.setAside === null || !this.setAside.hasRow(this.rows, slot));
  }

  /**
   * In a retry topic: the hash of the topic whose receive has last got the message of this slot. Rows from before
   * `Since.ORDERED_COPIES` have it as their key.
   */
  originOf(slot: number): number {
    return this.origins?.get(this.rows.offset(slot)) ?? this.rows.key(slot);
  }

  /** Whether a consumer holds a message whose time is not over. */
  hasInFlight(now: number): boolean {
    const { rows } = this;
    for (let slot = rows.start; rows.heldCount > 0 && slot < rows.end; slot += 1)
      if (rows.isInFlight(slot, now)) return true;
    return false;
  }

  /**
   * The slots of the rows that outlast a reset to this offset. With pulling, their
   * messages would be in the retry topic. A message that is consumed in order is retried at its offset, so a
   * reset is the way to get past it.
   */
  slotsKeptBy(offset: number): number[] {
    const { rows } = this;
    const slots: number[] = [];
    const end = isRetryTopic(this.topic) ? 0 : rows.seek(offset);
    for (let slot = rows.start; slot < end; slot += 1)
      if (rows.attempts(slot) > 0 && rows.order(slot) === Order.NONE) slots.push(slot);
    return slots;
  }

  /** The slots of the taken messages before this offset. */
  slotsTakenBefore(offset: number): number[] {
    const slots: number[] = [];
    for (let slot = this.rows.start, end = this.rows.seek(offset); slot < end; slot += 1)
      if (this.isTaken(slot)) slots.push(slot);
    return slots;
  }

  /** What a reset to this offset would do. Messages at a cursor that spans the offset are divided by estimate. */
  resetEffect(offset: number): ResetEffect {
    const { rows, next } = this;
    const kept = this.slotsKeptBy(offset).length;
    let after = this.waitingFrom(offset);
    for (let slot = rows.seek(offset); slot < rows.end; slot += 1) if (rows.isUsed(slot)) after += 1;
    const skipped = this.count + this.waitingCount - after - kept + Math.max(0, offset - next);
    return { skipped, repeated: Math.max(0, next - offset - after), kept };
  }

  /** A queue that continues at `next`, with copies of these rows. */
  withRows(slots: readonly number[], next: number): LeasedQueue {
    const { rows } = this;
    const queue = new LeasedQueue(this, next, this.#owners);
    let to = queue.rows.open(0, slots.length);
    for (const slot of slots) {
      const offset = rows.offset(slot);
      const copy = this.copies?.get(offset);
      queue.rows.put(to, offset, rows.key(slot), rows.marks(slot), rows.size(slot));
      queue.rows.assign(to, rows.lease(slot), rows.attempts(slot), rows.isHeld(slot));
      queue.rows.schedule(to, rows.visibleAt(slot));
      queue.rows.setOwner(to, rows.owner(slot));
      if (copy !== undefined) queue.setCopy(offset, copy);
      queue.setOrigin(offset, this.origins?.get(offset));
      to += 1;
    }
    for (const [owner, count] of queue.rows.countByOwner())
      this.#owners.retain(this.group, this.#owners.nameOf(owner) ?? '', count);
    return queue;
  }

  list(fromOffset: number, countMax: number): LeaseView[] {
    const { rows } = this;
    const found: LeaseView[] = [];
    for (let slot = rows.seek(fromOffset); slot < rows.end && found.length < countMax; slot += 1) {
      if (!rows.isUsed(slot)) continue;
      found.push({
        offset: rows.offset(slot),
        lease: rows.lease(slot),
        held: rows.isHeld(slot),
        visibleAt: rows.visibleAt(slot),
        attempts: rows.attempts(slot),
        owner: this.#owners.nameOf(rows.owner(slot)),
      });
    }
    return found;
  }

  /** The blocks that have messages or a cursor, and perhaps some others. */
  *blocks(): IterableIterator<number> {
    const { rows } = this;
    for (let slot = rows.start; slot < rows.end;) {
      const block = blockOf(rows.offset(slot));
      yield block;
      slot = rows.seek(block + BLOCK_OFFSETS);
    }
    for (const cursor of this.cursors.all()) yield blockOfKey(cursorIdOf(cursor));
  }

  /** Releases the owners of a queue that the table has dropped. The queue never changes again, and `toRow` still works. */
  abandon(): void {
    for (const [owner, count] of this.#keepOwnerNames()) this.#owners.release(owner, count);
  }

  /** A queue whose `toRow` returns the present content of this block, whatever changes later. Much faster than `toRow`. */
  preserve(block: number): LeasedQueue {
    if (this.#formerOwners !== null) return this;
    const rows = this.rows.slice(this.rows.seek(block), this.rows.seek(block + BLOCK_OFFSETS));
    const queue = new LeasedQueue(this, this.next, this.#owners, rows);
    queue.#keepOwnerNames();
    for (let slot = 0; this.copies !== null && slot < rows.end; slot += 1) {
      const copy = this.copies.get(rows.offset(slot));
      if (copy !== undefined) queue.setCopy(rows.offset(slot), copy);
    }
    for (let slot = 0; this.origins !== null && slot < rows.end; slot += 1)
      queue.setOrigin(rows.offset(slot), this.origins.get(rows.offset(slot)));
    return queue;
  }

  setCopy(offset: number, copy: number): void {
    (this.copies ??= new Map()).set(offset, copy);
  }

  /** Does nothing without an origin. */
  setOrigin(offset: number, origin: number = 0): void {
    if (origin !== 0) (this.origins ??= new Map()).set(offset, origin);
  }

  /** The database row of a block. Undefined for a block without messages. */
  toRow(block: number): Encodable<Row> | undefined {
    const { group, topic, queueId, rows } = this;
    if (block === HEAD) {
      const { all: backlogs, revision: backlogRevision } = this.backlogs;
      return { group, topic, queueId, next: this.next, backlogs, backlogRevision };
    }
    if (block < HEAD) {
      const cursor = this.cursors.get(HEAD - block);
      return cursor && { group, topic, queueId, cursor };
    }
    const slots: number[] = [];
    const end = rows.seek(block + BLOCK_OFFSETS);
    for (let slot = rows.seek(block); slot < end; slot += 1) if (rows.isUsed(slot)) slots.push(slot);
    if (slots.length === 0) return undefined;
    const owners = [...new Set(slots.map((slot) => rows.owner(slot)))].filter((owner) => owner !== 0);
    const copies =
      this.copies === null ? [] : slots.map((slot) => (this.copies?.get(rows.offset(slot)) ?? -1) + 1);
    return {
      group,
      topic,
      queueId,
      start: block,
      places: slots.map((slot) => rows.offset(slot) - block),
      leases: slots.map((slot) => rows.lease(slot)),
      visibleAt: slots.map((slot) => rows.visibleAt(slot)),
      attempts: slots.map((slot) => rows.attempts(slot)),
      held: slots.map((slot) => rows.isHeld(slot)),
      keys: slots.map((slot) => rows.key(slot)),
      owners: slots.map((slot) => owners.indexOf(rows.owner(slot)) + 1),
      ownerNames: owners.map((owner) => this.#formerOwners?.get(owner) ?? this.#owners.nameOf(owner) ?? ''),
      copies: unlessZero(copies),
      origins: unlessZero(
        this.origins === null ? [] : slots.map((slot) => this.origins?.get(rows.offset(slot)) ?? 0),
      ),
      sizes: unlessZero(slots.map((slot) => rows.size(slot))),
      marks: unlessZero(slots.map((slot) => rows.marks(slot))),
    };
  }

  addRow(row: Plain<Row>): void {
    const { rows } = this;
    if (row.places.length === 0) {
      if (row.cursor === undefined) {
        this.next = row.next;
        this.backlogs.all = row.backlogs;
        this.backlogs.revision = row.backlogRevision;
      } else this.cursors.append(row.cursor);
      return;
    }
    const first = rows.open(row.start, row.places.length);
    const owners = row.ownerNames.map((name, at) =>
      this.#owners.retain(this.group, name, row.owners.filter((owner) => owner === at + 1).length),
    );
    row.places.forEach((place, i) => {
      rows.put(first + i, row.start + place, row.keys[i] ?? 0, row.marks[i] ?? 0, row.sizes[i] ?? 0);
      rows.assign(first + i, row.leases[i] ?? 0, row.attempts[i] ?? 0, row.held[i] === true);
      rows.schedule(first + i, row.visibleAt[i] ?? 0);
      rows.setOwner(first + i, owners[(row.owners[i] ?? 0) - 1] ?? 0);
      const copy = row.copies[i] ?? 0;
      if (copy > 0) this.setCopy(row.start + place, copy - 1);
      this.setOrigin(row.start + place, row.origins[i]);
    });
  }

  /** Remembers the names of the present owners. Returns the number of rows of each. */
  #keepOwnerNames(): Map<number, number> {
    const counts = this.rows.countByOwner();
    this.#formerOwners = new Map();
    for (const owner of counts.keys()) this.#formerOwners.set(owner, this.#owners.nameOf(owner));
    return counts;
  }
}

function unlessZero(values: number[]): number[] {
  return values.some((value) => value > 0) ? values : [];
}
