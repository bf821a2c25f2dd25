/** A row is 40 bytes: two doubles, then six 32-bit words. */
const DOUBLES = 5;
const WORDS = 10;
const OFFSET = 0;
const VISIBLE_AT = 1;
const LEASE = 4;
const KEY = 5;
const OWNER = 6;
/** The word that holds the attempts times 4, plus the flags `USED` and `HELD`. */
const STATE = 7;
const USED = 1;
const HELD = 2;
const ATTEMPTS_MAX = 2 ** 30 - 1;
const SIZE = 8;
/** The word that holds the uncounted attempts times 16, plus the flags below, plus the `Order`. */
const MARKS = 9;
const ORDER_BITS = 3;
const FOLLOWS = 4;
const UNCOUNTED = 8;
const PER_UNCOUNTED = 16;
const SUCCEEDED = 2 ** 29;
const UNREPORTED = 2 ** 30;
const OVERTAKEN = 2 ** 31;

/** The orders in which a group may consume. A stricter order has a greater number. The numbers are stored in the log. */
export const Order = { UNSTATED: 0, NONE: 1, KEY: 2, QUEUE: 3 } as const;
/**
 * The number of unsettled attempts from which a message can be a suspect. Applying an entry depends on it, so
 * it must not change.
 */
export const SUSPECT_AFTER = 2;

const GROWTH = 1.5;
/**
 * The slots per row that an array keeps at most. With this and `GROWTH`, a row never takes more than 80 bytes
 * once its queue has more than a few.
 */
const SLOTS_PER_ROW_MAX = 2;
const SLOTS_MIN = 8;

/** What the rows of one receive have in common. */
export interface Holder {
  readonly lease: number;
  readonly owner: number;
  readonly visibleAt: number;
  readonly order: number;
  /** Whether the attempt does not count as a failure if it ends unsettled; see `LeaseRows.isUncounted`. */
  readonly excused: boolean;
  /** Whether the attempt is counted in advance; see `LeaseRows.isUnreported`. */
  readonly unreported: boolean;
}

/**
 * The rows of one group in one queue. A row is the state of one unacknowledged message: its lease id, owner,
 * attempts, and the time at which it is visible.
 *
 * A broker group may have very many rows, so they are not objects, but 40 bytes each in one typed array, by
 * ascending offset. A row is addressed by its slot, which is valid until `open` or `tidy` is called. Removed
 * rows leave unused slots.
 */
export class LeaseRows {
  #doubles: Float64Array;
  #words: Uint32Array;
  #start = 0;
  #end = 0;
  #count = 0;
  #heldCount = 0;
  #bytes = 0;
  #suspectCount = 0;
  /** The number of rows with each `order`. */
  readonly #orderCounts = [0, 0, 0, 0];
  /** The ascending offsets of each key's rows. Null until it is needed, which it never is without an order. */
  #byKey: Map<number, number[]> | null = null;
  /** A time before which no row is visible. */
  #visibleFrom = Infinity;

  constructor(doubles: Float64Array = new Float64Array(SLOTS_MIN * DOUBLES)) {
    this.#doubles = doubles;
    this.#words = new Uint32Array(doubles.buffer);
  }

  get count(): number {
    return this.#count;
  }

  /** The number of rows that were handed out and not released. */
  get heldCount(): number {
    return this.#heldCount;
  }

  /** Size of the messages that have been handed out since cluster version 4. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of rows for which `mayBeSuspect` is true. */
  get suspectCount(): number {
    return this.#suspectCount;
  }

  /** The strictest `order` of any row. */
  get strictestOrder(): number {
    if (this.#orderCounts[Order.QUEUE] !== 0) return Order.QUEUE;
    return this.#orderCounts[Order.KEY] === 0 ? Order.NONE : Order.KEY;
  }

  /** The slot of the first row. */
  get start(): number {
    return this.#start;
  }

  /** The slot after the last row. */
  get end(): number {
    return this.#end;
  }

  isUsed(slot: number): boolean {
    return (this.#word(slot, STATE) & USED) !== 0;
  }

  offset(slot: number): number {
    return this.#doubles[slot * DOUBLES + OFFSET] as number;
  }

  /** The end of the message's lease or retry delay, by the group clock, ms. */
  visibleAt(slot: number): number {
    return this.#doubles[slot * DOUBLES + VISIBLE_AT] as number;
  }

  /** The lease id of the last delivery; 0 if the message has never been handed out. */
  lease(slot: number): number {
    return this.#word(slot, LEASE);
  }

  /** Hash of the sharding key; 0 if there is none. In a retry topic see `copyKeyOf` and `LeasedQueue.originOf`. */
  key(slot: number): number {
    return this.#word(slot, KEY);
  }

  /** The number that `LeaseOwners` has for the client that holds the message; 0 if there is none. */
  owner(slot: number): number {
    return this.#word(slot, OWNER);
  }

  /** Deliveries, except those that a consumer has given back unseen. */
  attempts(slot: number): number {
    return this.#word(slot, STATE) >>> 2;
  }

  /** Whether the message was handed out and not released. Its time may be over. */
  isHeld(slot: number): boolean {
    return (this.#word(slot, STATE) & HELD) !== 0;
  }

  size(slot: number): number {
    return this.#word(slot, SIZE);
  }

  /** The stored form of `order`, `follows`, `isUncounted`, `failures`, `hasSucceeded`, `isUnreported` and `isOvertaken`. 0 in rows of cluster version 3. */
  marks(slot: number): number {
    return this.#word(slot, MARKS);
  }

  /** The strictest order that the group had asked for at a receive of the message. Version 3 stored a key only for order by key. */
  order(slot: number): number {
    return this.marks(slot) & ORDER_BITS || (this.key(slot) === 0 ? Order.NONE : Order.KEY);
  }

  /** Whether the message was last handed out in a run, behind an earlier message of its key. */
  follows(slot: number): boolean {
    return (this.marks(slot) & FOLLOWS) !== 0;
  }

  /** Whether the last attempt is not among the `failures`: if it ends unsettled, another message may be the cause. */
  isUncounted(slot: number): boolean {
    return (this.marks(slot) & UNCOUNTED) !== 0;
  }

  /** Attempts that count towards the dead letter. */
  failures(slot: number): number {
    return this.attempts(slot) - this.#uncounted(slot);
  }

  /** Whether several attempts have ended unsettled, if the present one does. */
  mayBeSuspect(slot: number): boolean {
    return this.#uncounted(slot) >= SUSPECT_AFTER;
  }

  /** Whether an earlier delivery was acknowledged. The row stays for the order and the limits, until the present one ends. */
  hasSucceeded(slot: number): boolean {
    return (this.marks(slot) & SUCCEEDED) !== 0;
  }

  /** Whether the last attempt was counted in advance, and its consumer has not said how it ended. */
  isUnreported(slot: number): boolean {
    return (this.marks(slot) & UNREPORTED) !== 0;
  }

  /** Whether a consumer holds the message, and its time is not over. */
  isInFlight(slot: number, now: number): boolean {
    return this.isHeld(slot) && this.visibleAt(slot) > now;
  }

  /** Whether the message follows one of its run that has since gone to another receive. */
  hasLostItsRun(slot: number): boolean {
    if (!this.follows(slot)) return false;
    for (const offset of this.offsetsOf(this.key(slot)) ?? []) {
      const first = this.find(offset);
      if (this.lease(first) === this.lease(slot)) return false;
      if (!this.isOvertaken(first)) return true;
    }
    return false;
  }

  /** Whether later messages of the key have gone ahead while this message was set aside. It is not part of their runs. */
  isOvertaken(slot: number): boolean {
    return this.marks(slot) >= OVERTAKEN;
  }

  /** Marks a message as overtaken, until it is handed out. */
  setOvertaken(slot: number): void {
    this.#words[slot * WORDS + MARKS] = this.marks(slot) | OVERTAKEN;
  }

  /** The ascending offsets of the rows with this key; undefined if there is none. */
  offsetsOf(key: number): readonly number[] | undefined {
    if (this.#byKey === null) {
      this.#byKey = new Map();
      for (let slot = this.#start; slot < this.#end; slot += 1) if (this.isUsed(slot)) this.#index(slot);
    }
    return this.#byKey.get(key);
  }

  /** The slot of this offset; -1 if it has no row. */
  find(offset: number): number {
    const slot = this.seek(offset);
    return slot < this.#end && this.offset(slot) === offset && this.isUsed(slot) ? slot : -1;
  }

  /** The first slot, used or not, with this offset or a later one. */
  seek(offset: number): number {
    let low = this.#start;
    let high = this.#end;
    // Mostly no offset is missing.
    const guess = low < high ? low + offset - this.offset(low) : high;
    if (guess >= low && guess < high && this.offset(guess) === offset) return guess;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.offset(middle) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The first slot from `from` on whose owner is marked; `end` if there is none. An unused slot has no owner. */
  nextOwned(from: number, marks: Uint8Array): number {
    const words = this.#words;
    const end = this.#end;
    for (let slot = from; slot < end; slot += 1) {
      const owner = words[slot * WORDS + OWNER] as number;
      if (owner < marks.length && marks[owner] === 1) return slot;
    }
    return end;
  }

  /** The number of rows of each owner. Rows without an owner are left out. */
  countByOwner(): Map<number, number> {
    const counts = new Map<number, number>();
    for (let slot = this.#start; slot < this.#end;) {
      const owner = this.owner(slot);
      const first = slot;
      while (slot < this.#end && this.owner(slot) === owner) slot += 1;
      if (owner !== 0) counts.set(owner, (counts.get(owner) ?? 0) + slot - first);
    }
    return counts;
  }

  /** A time before which no row is visible. If it is not after `now`, some row is visible. */
  visibleFrom(now: number): number {
    if (this.#visibleFrom > now) return this.#visibleFrom;
    let earliest = Infinity;
    for (let slot = this.#start; slot < this.#end && earliest > now; slot += 1)
      if (this.isUsed(slot)) earliest = Math.min(earliest, this.visibleAt(slot));
    if (earliest > now) this.#visibleFrom = earliest;
    return earliest;
  }

  /** Makes room for rows from this offset on, between which no other row belongs. Returns the first slot; `put` must fill each. */
  open(offset: number, count: number): number {
    if ((this.#end + count) * DOUBLES > this.#doubles.length) this.#rebuild(this.#count + count);
    const slot = this.seek(offset);
    this.#doubles.copyWithin((slot + count) * DOUBLES, slot * DOUBLES, this.#end * DOUBLES);
    this.#end += count;
    this.#count += count;
    return slot;
  }

  /**
   * Makes room for rows with ascending offsets that lie anywhere between the existing rows. Returns their
   * slots; `put` must fill each.
   */
  openEach(offsets: readonly number[]): number[] {
    const count = offsets.length;
    if ((this.#end + count) * DOUBLES > this.#doubles.length) this.#rebuild(this.#count + count);
    const slots = offsets.map((offset, i) => this.seek(offset) + i);
    for (let i = count - 1, end = this.#end; i >= 0; i -= 1) {
      const from = (slots[i] as number) - i;
      if (from < end) this.#doubles.copyWithin((from + i + 1) * DOUBLES, from * DOUBLES, end * DOUBLES);
      end = from;
    }
    this.#end += count;
    this.#count += count;
    return slots;
  }

  /** Fills a slot from `open` with a message that has not been handed out. `schedule` or `handOut` must follow. */
  put(slot: number, offset: number, key: number, marks: number, size: number): void {
    const words = this.#words;
    this.#doubles[slot * DOUBLES + OFFSET] = offset;
    this.#doubles[slot * DOUBLES + VISIBLE_AT] = 0;
    words[slot * WORDS + KEY] = key;
    words[slot * WORDS + OWNER] = 0;
    words[slot * WORDS + LEASE] = 0;
    words[slot * WORDS + STATE] = USED;
    words[slot * WORDS + MARKS] = marks;
    words[slot * WORDS + SIZE] = size;
    this.#tally(slot, 1);
    this.#index(slot);
  }

  /** Begins an attempt, or renews it if its receive is repeated. The caller releases the former owner. */
  handOut(slot: number, holder: Holder, attempt: number, size: number, follows: boolean): void {
    const isRepeated = this.isHeld(slot) && this.lease(slot) === holder.lease;
    // The late repetition of a receive must not undo an extension.
    this.schedule(slot, Math.max(this.visibleAt(slot), holder.visibleAt));
    this.assign(slot, holder.lease, attempt, true);
    this.setOwner(slot, holder.owner);
    if (isRepeated || holder.order === Order.UNSTATED) return;
    const order = Math.max(holder.order, this.order(slot));
    const flags = (holder.excused ? PER_UNCOUNTED + UNCOUNTED : 0) + (follows ? FOLLOWS : 0);
    this.#mark(slot, this.#uncounted(slot) * PER_UNCOUNTED + flags + order, size);
    if (holder.unreported) this.setUnreported(slot, true);
  }

  /** Makes the last attempt one of the `failures`. */
  charge(slot: number): void {
    if (this.isUncounted(slot))
      this.#mark(slot, this.marks(slot) - PER_UNCOUNTED - UNCOUNTED, this.size(slot));
  }

  setSucceeded(slot: number): void {
    this.#words[slot * WORDS + MARKS] = this.marks(slot) | SUCCEEDED;
  }

  setUnreported(slot: number, unreported: boolean): void {
    this.#words[slot * WORDS + MARKS] = (this.marks(slot) & ~UNREPORTED) | (unreported ? UNREPORTED : 0);
  }

  assign(slot: number, lease: number, attempts: number, held: boolean): void {
    this.#heldCount += Number(held) - Number(this.isHeld(slot));
    this.#words[slot * WORDS + LEASE] = lease;
    this.#words[slot * WORDS + STATE] = Math.min(attempts, ATTEMPTS_MAX) * 4 + USED + (held ? HELD : 0);
  }

  setOwner(slot: number, owner: number): void {
    this.#words[slot * WORDS + OWNER] = owner;
  }

  schedule(slot: number, visibleAt: number): void {
    this.#doubles[slot * DOUBLES + VISIBLE_AT] = visibleAt;
    if (visibleAt < this.#visibleFrom) this.#visibleFrom = visibleAt;
  }

  remove(slot: number): void {
    const ofKey = this.#byKey?.get(this.key(slot));
    if (ofKey?.length === 1) this.#byKey?.delete(this.key(slot));
    else if (ofKey?.[0] === this.offset(slot)) ofKey.shift();
    else ofKey?.splice(ofKey.indexOf(this.offset(slot)), 1);
    this.#tally(slot, -1);
    this.#heldCount -= Number(this.isHeld(slot));
    this.#words[slot * WORDS + STATE] = 0;
    this.#count -= 1;
    while (this.#start < this.#end && !this.isUsed(this.#start)) this.#start += 1;
  }

  /** A copy of the slots from `start` to before `end`, only for reading them. */
  slice(start: number, end: number): LeaseRows {
    const rows = new LeaseRows(this.#doubles.slice(start * DOUBLES, end * DOUBLES));
    rows.#end = end - start;
    return rows;
  }

  /** Releases the memory of removed rows, if that is worth it. */
  tidy(): void {
    const slots = this.#doubles.length / DOUBLES;
    if (slots > SLOTS_MIN && slots > this.#count * SLOTS_PER_ROW_MAX) this.#rebuild(this.#count);
  }

  #word(slot: number, field: number): number {
    return this.#words[slot * WORDS + field] as number;
  }

  #uncounted(slot: number): number {
    return (this.marks(slot) & (SUCCEEDED - 1)) >>> 4;
  }

  #mark(slot: number, marks: number, size: number): void {
    this.#tally(slot, -1);
    this.#words[slot * WORDS + MARKS] = marks;
    this.#words[slot * WORDS + SIZE] = size;
    this.#tally(slot, 1);
  }

  #tally(slot: number, change: 1 | -1): void {
    this.#bytes += change * this.size(slot);
    if (this.mayBeSuspect(slot)) this.#suspectCount += change;
    (this.#orderCounts[this.order(slot)] as number) += change;
  }

  /**
   * Adds a row to the index of keys. The rows of a key arrive in the order of their offsets, except for
   * messages from a backlog.
   */
  #index(slot: number): void {
    const key = this.key(slot);
    if (this.#byKey === null || key === 0) return;
    const offsets = this.#byKey.get(key);
    const offset = this.offset(slot);
    if (offsets === undefined) this.#byKey.set(key, [offset]);
    else if ((offsets.at(-1) as number) < offset) offsets.push(offset);
    else offsets.splice(offsets.findLastIndex((other) => other < offset) + 1, 0, offset);
  }

  #rebuild(rows: number): void {
    const doubles = new Float64Array(Math.max(SLOTS_MIN, Math.ceil(rows * GROWTH)) * DOUBLES);
    const words = new Uint32Array(doubles.buffer);
    const hasGaps = this.#end - this.#start > this.#count;
    if (!hasGaps) words.set(this.#words.subarray(this.#start * WORDS, this.#end * WORDS));
    for (let slot = this.#start, at = 0; hasGaps && slot < this.#end; slot += 1) {
      if (!this.isUsed(slot)) continue;
      for (let field = 0; field < WORDS; field += 1) words[at + field] = this.#word(slot, field);
      at += WORDS;
    }
    this.#doubles = doubles;
    this.#words = words;
    this.#start = 0;
    this.#end = this.#count;
  }
}
