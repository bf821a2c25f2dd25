import type { OffsetRange } from '@ledgermq/protocol';

const SLOTS_AT_START = 64;

/**
 * The unfinished messages of one queue, in offset order. A message is identified by its slot, a number that increases with
 * each message.
 *
 * Messages may finish in any order. The offset to commit is that of the oldest unfinished message, or the next one to pull
 * if all are finished.
 *
 * The ring grows with the distance between the oldest unfinished message and the newest; the caller must limit `span`.
 */
export class ProcessQueue {
  /** By offset: the messages that wait for older ones of their key in other queues, and what to call when that ends. */
  readonly held: Map<number, (() => void) | null> = new Map();
  #offsets: Float64Array = new Float64Array(SLOTS_AT_START);
  #sizes: Uint32Array = new Uint32Array(SLOTS_AT_START);
  #finished: Uint8Array = new Uint8Array(SLOTS_AT_START);
  /** Ring positions are slot numbers modulo a power of two. */
  #mask = SLOTS_AT_START - 1;
  /** The oldest unfinished slot; equals `#tail` if there is none. */
  #head = 0;
  /** The next free slot. */
  #tail = 0;
  #count = 0;
  #bytes = 0;
  #nextOffset: number;

  constructor(startOffset: number) {
    this.#nextOffset = startOffset;
  }

  /** Number of unfinished messages. */
  get count(): number {
    return this.#count;
  }

  /** Size of the unfinished messages. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of messages from the oldest unfinished to the newest, including finished ones in between. */
  get span(): number {
    return this.#tail - this.#head;
  }

  /** The next queue offset to pull. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  /** All messages before it are finished. */
  get committedOffset(): number {
    return this.#head === this.#tail ? this.#nextOffset : (this.#offsets[this.#head & this.#mask] ?? 0);
  }

  /** What is finished or skipped beyond `committedOffset`. */
  finishedRanges(): OffsetRange[] {
    const ranges: OffsetRange[] = [];
    let from = this.committedOffset;
    for (let slot = this.#head; slot < this.#tail; slot += 1) {
      if (this.#finished[slot & this.#mask] === 1) continue;
      const to = this.#offsets[slot & this.#mask] ?? 0;
      if (from < to) ranges.push({ from, to });
      from = to + 1;
    }
    return from < this.#nextOffset ? [...ranges, { from, to: this.#nextOffset }] : ranges;
  }

  release(offset: number): void {
    const resume = this.held.get(offset);
    this.held.delete(offset);
    resume?.();
  }

  /** Adds the message at `offset`, which must not be below `nextOffset`. Returns its slot. */
  add(offset: number, bytes: number): number {
    if (offset < this.#nextOffset) {
      throw new RangeError(`offset ${offset} is below the next offset ${this.#nextOffset}`);
    }
    if (this.span > this.#mask) this.#grow();
    const slot = this.#tail;
    const at = slot & this.#mask;
    this.#offsets[at] = offset;
    this.#sizes[at] = bytes;
    this.#finished[at] = 0;
    this.#tail = slot + 1;
    this.#count += 1;
    this.#bytes += bytes;
    this.#nextOffset = offset + 1;
    return slot;
  }

  /** Skips messages that do not match the subscription; never moves backwards. */
  advanceTo(offset: number): void {
    if (offset > this.#nextOffset) this.#nextOffset = offset;
  }

  /** False if the slot is already finished or was never used. */
  finish(slot: number): boolean {
    const at = slot & this.#mask;
    if (slot < this.#head || slot >= this.#tail || this.#finished[at] === 1) return false;
    this.#finished[at] = 1;
    this.#count -= 1;
    this.#bytes -= this.#sizes[at] ?? 0;
    while (this.#head < this.#tail && this.#finished[this.#head & this.#mask] === 1) this.#head += 1;
    return true;
  }

  #grow(): void {
    const slots = 2 * (this.#mask + 1);
    const offsets = new Float64Array(slots);
    const sizes = new Uint32Array(slots);
    const finished = new Uint8Array(slots);
    for (let slot = this.#head; slot < this.#tail; slot += 1) {
      const from = slot & this.#mask;
      const to = slot & (slots - 1);
      offsets[to] = this.#offsets[from] ?? 0;
      sizes[to] = this.#sizes[from] ?? 0;
      finished[to] = this.#finished[from] ?? 0;
    }
    this.#offsets = offsets;
    this.#sizes = sizes;
    this.#finished = finished;
    this.#mask = slots - 1;
  }
}
