import type { ledgermq } from '#generated/command.js';
import type { Encodable, Plain } from '../proto-fields.ts';
import { pairKey, splitPairKey } from '../table.ts';
import type { LeaseOwners } from './lease-owners.ts';
import { LeaseRows } from './lease-rows.ts';

type Row = ledgermq.machine.LeaseRow;

export interface GroupQueue {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
}

/** An unacknowledged message, as tools show it. */
export interface LeaseView {
  readonly offset: number;
  /** 0 if it has never been handed out. */
  readonly lease: number;
  /** Whether it was handed out and not released. Its time may be over. */
  readonly held: boolean;
  /** By the group clock, ms. */
  readonly visibleAt: number;
  readonly attempts: number;
  readonly owner: string | null;
}

/** Offsets in one row of the state database. */
const BLOCK_OFFSETS = 256;
/** Stands for the row with `next` where the start of a block is expected. */
export const HEAD = -1;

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

/** A queue in which a group has unacknowledged messages. Only `LeaseTable` changes it. */
export class LeasedQueue implements GroupQueue {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly rows: LeaseRows;
  /** The next offset to hand out. Earlier messages without a row are acknowledged. */
  next: number;
  /** By offset, for messages that retention would have deleted; see `CopyLeases`. Null until there is one. */
  copies: Map<number, number> | null = null;
  readonly #owners: LeaseOwners;
  /** The names of its owners once it is abandoned or preserved, because their numbers are then used again. */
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

  /** Those that were handed out and not released. The others wait for a retry or for their turn. */
  get heldCount(): number {
    return this.rows.heldCount;
  }

  /** All earlier messages are acknowledged. */
  get floor(): number {
    return this.rows.count === 0 ? this.next : this.rows.offset(this.rows.start);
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

  /** The blocks that have messages, and perhaps some others. */
  *blocks(): IterableIterator<number> {
    const { rows } = this;
    for (let slot = rows.start; slot < rows.end;) {
      const block = blockOf(rows.offset(slot));
      yield block;
      slot = rows.seek(block + BLOCK_OFFSETS);
    }
  }

  /** The table no longer has this queue. It never changes again, and `toRow` still works. */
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
    return queue;
  }

  setCopy(offset: number, copy: number): void {
    (this.copies ??= new Map()).set(offset, copy);
  }

  /** Undefined for a block without messages. */
  toRow(block: number): Encodable<Row> | undefined {
    const { group, topic, queueId, rows } = this;
    if (block === HEAD) return { group, topic, queueId, next: this.next };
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
      copies: copies.some((copy) => copy > 0) ? copies : [],
    };
  }

  addRow(row: Plain<Row>): void {
    const { rows } = this;
    if (row.places.length === 0) {
      this.next = row.next;
      return;
    }
    const first = rows.open(row.start, row.places.length);
    const owners = row.ownerNames.map((name, at) =>
      this.#owners.retain(this.group, name, row.owners.filter((owner) => owner === at + 1).length),
    );
    row.places.forEach((place, i) => {
      rows.put(first + i, row.start + place, row.keys[i] ?? 0);
      rows.assign(first + i, row.leases[i] ?? 0, row.attempts[i] ?? 0, row.held[i] === true);
      rows.schedule(first + i, row.visibleAt[i] ?? 0);
      rows.setOwner(first + i, owners[(row.owners[i] ?? 0) - 1] ?? 0);
      const copy = row.copies[i] ?? 0;
      if (copy > 0) this.setCopy(row.start + place, copy - 1);
    });
  }

  /** Returns the rows by owner. */
  #keepOwnerNames(): Map<number, number> {
    const counts = this.rows.countByOwner();
    this.#formerOwners = new Map();
    for (const owner of counts.keys()) this.#formerOwners.set(owner, this.#owners.nameOf(owner));
    return counts;
  }
}
