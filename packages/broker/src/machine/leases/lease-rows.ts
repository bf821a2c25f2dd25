/** A row is 32 bytes: two doubles, then four 32-bit words. */
const DOUBLES = 4;
const WORDS = 8;
const OFFSET = 0;
const VISIBLE_AT = 1;
const LEASE = 4;
const KEY = 5;
const OWNER = 6;
/** Attempts times 4, plus the flags. */
const STATE = 7;
const USED = 1;
const HELD = 2;
const ATTEMPTS_MAX = 2 ** 30 - 1;

const GROWTH = 1.5;
/** With these two, a message never takes more than 80 bytes once its queue has more than a few. */
const SLOTS_PER_ROW_MAX = 2.5;
const SLOTS_MIN = 8;

/** What the rows of one take have in common. */
export interface Holder {
  readonly lease: number;
  readonly owner: number;
  readonly visibleAt: number;
}

/**
 * The unacknowledged messages of one group in one queue, by ascending offset, in one typed array. A row is addressed by its slot,
 * which is valid until `open` or `tidy` is called. Removed rows leave unused slots.
 */
export class LeaseRows {
  #doubles: Float64Array;
  #words: Uint32Array;
  #start = 0;
  #end = 0;
  #count = 0;
  #heldCount = 0;
  /** No row is visible earlier. */
  #visibleFrom = Infinity;

  constructor(doubles: Float64Array = new Float64Array(SLOTS_MIN * DOUBLES)) {
    this.#doubles = doubles;
    this.#words = new Uint32Array(doubles.buffer);
  }

  get count(): number {
    return this.#count;
  }

  /** See `isHeld`. */
  get heldCount(): number {
    return this.#heldCount;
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

  /** By the group clock, ms. */
  visibleAt(slot: number): number {
    return this.#doubles[slot * DOUBLES + VISIBLE_AT] as number;
  }

  /** 0 if the message has never been handed out. */
  lease(slot: number): number {
    return this.#word(slot, LEASE);
  }

  /** Hash of the sharding key or, in a retry topic, of the original topic; 0 if there is none or no take has asked for it. */
  key(slot: number): number {
    return this.#word(slot, KEY);
  }

  /** See `LeaseOwners`. */
  owner(slot: number): number {
    return this.#word(slot, OWNER);
  }

  /** Deliveries that count. */
  attempts(slot: number): number {
    return this.#word(slot, STATE) >>> 2;
  }

  /** Whether the message was handed out and not released. Its time may be over. */
  isHeld(slot: number): boolean {
    return (this.#word(slot, STATE) & HELD) !== 0;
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

  /** Rows by owner, without those that have none. */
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

  /** Fills a slot from `open` with a message that has not been handed out. `schedule` must follow. */
  put(slot: number, offset: number, key: number): void {
    this.#doubles[slot * DOUBLES + OFFSET] = offset;
    this.#words[slot * WORDS + KEY] = key;
    this.#words[slot * WORDS + OWNER] = 0;
    this.#words[slot * WORDS + LEASE] = 0;
    this.#words[slot * WORDS + STATE] = USED;
  }

  /** Fills a slot from `open` with a message that is handed out. */
  putHeld(slot: number, offset: number, key: number, attempts: number, holder: Holder): void {
    const words = this.#words;
    this.#doubles[slot * DOUBLES + OFFSET] = offset;
    this.schedule(slot, holder.visibleAt);
    words[slot * WORDS + KEY] = key;
    words[slot * WORDS + OWNER] = holder.owner;
    words[slot * WORDS + LEASE] = holder.lease;
    words[slot * WORDS + STATE] = Math.min(attempts, ATTEMPTS_MAX) * 4 + USED + HELD;
    this.#heldCount += 1;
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
