import { FrozenTimers, type RemovedTimer } from './frozen-timers.ts';
import { CHUNK_TIMERS, TimerChunk, type TimerVisitor } from './timer-chunk.ts';
import { TimerList } from './timer-list.ts';

/** What changed between two checkpoints. */
export interface TimerChanges {
  readonly added: TimerList;
  readonly removed: TimerList;
}

/**
 * The messages in the log that are to be delivered later: when each is due, its log address, and a hash of its UNIQ_KEY.
 * All of them are in memory, in ascending order of (due time, address), at 20 to 40 bytes each.
 */
export class TimerIndex {
  /** In order; none is empty. */
  readonly #chunks: TimerChunk[] = [];
  #size = 0;
  #changes: TimerChanges = { added: new TimerList(), removed: new TimerList() };
  /** Timers at or beyond this address were added since the last `takeChanges`. */
  #newFrom = 0;
  #addressMax = -1;
  /** Views that are being read. Chunks created before them must be copied before they change. */
  readonly #views: Set<FrozenTimers> = new Set();
  #generation = 0;

  get size(): number {
    return this.#size;
  }

  /** The earliest due time in milliseconds; Infinity if there is none. */
  get nextDue(): number {
    return this.#chunks[0]?.dues[0] ?? Infinity;
  }

  /** Changes since the last checkpoint. */
  get changeCount(): number {
    return this.#changes.added.count + this.#changes.removed.count;
  }

  /** No timer may be added twice. Addresses are ascending, except while a snapshot is imported. */
  add(due: number, address: number, key: number): void {
    this.#insert(due, address, key);
    this.#changes.added.add(due, address, key);
    this.#addressMax = Math.max(this.#addressMax, address);
  }

  /** Restores a timer of the last checkpoint. */
  restore(due: number, address: number, key: number): void {
    this.#insert(due, address, key);
    this.#addressMax = Math.max(this.#addressMax, address);
    this.#newFrom = this.#addressMax + 1;
  }

  has(due: number, address: number): boolean {
    const chunk = this.#chunks[this.#chunkOf(due, address)];
    return chunk?.holds(chunk.search(due, address), due, address) ?? false;
  }

  /** Returns whether the timer existed. */
  remove(due: number, address: number): boolean {
    const number = this.#chunkOf(due, address);
    const found = this.#chunks[number];
    const at = found?.search(due, address) ?? 0;
    if (found === undefined || !found.holds(at, due, address)) return false;
    const chunk = this.#writable(number);
    const key = chunk.keys[at] as number;
    chunk.remove(at);
    this.#size -= 1;
    if (chunk.count === 0) this.#chunks.splice(number, 1);
    else this.#merge(number);
    if (address >= this.#newFrom) this.#changes.added.cancel(address);
    else this.#changes.removed.add(due, address, key);
    return true;
  }

  /**
   * Visits the timers due from `from` up to `to`, inclusive, the earliest first.
   *
   * @param fromAddress of those due at `from`, the ones before this address are left out. Any number of timers can have
   * one due time, so a visit must be able to continue among them.
   */
  visit(from: number, to: number, visitor: TimerVisitor, fromAddress: number = 0): void {
    const first = this.#chunkOf(from, fromAddress);
    for (let number = first; number < this.#chunks.length; number += 1) {
      const { dues, addresses, keys, count } = this.#chunks[number] as TimerChunk;
      const start = number === first ? (this.#chunks[number] as TimerChunk).search(from, fromAddress) : 0;
      for (let at = start; at < count; at += 1) {
        const due = dues[at] as number;
        if (due > to) return;
        if (!visitor(due, addresses[at] as number, keys[at] as number)) return;
      }
    }
  }

  /**
   * Lowest log address of all timers at or beyond `from`; Infinity if there is none. Iterates over all timers: some
   * milliseconds for a million.
   */
  lowestAddress(from: number = 0): number {
    let lowest = Infinity;
    for (const { addresses, count } of this.#chunks) {
      for (let at = 0; at < count; at += 1) {
        const address = addresses[at] as number;
        if (address < lowest && address >= from) lowest = address;
      }
    }
    return lowest;
  }

  /** The changes since the last call, for one checkpoint. */
  takeChanges(): TimerChanges {
    const changes = this.#changes;
    this.#changes = { added: new TimerList(), removed: new TimerList() };
    this.#newFrom = this.#addressMax + 1;
    return changes;
  }

  /** All timers as of the last `takeChanges`. Until they are released, they use memory only for chunks that change. */
  freeze(): FrozenTimers {
    const removed: RemovedTimer[] = [];
    this.#changes.removed.visit(0, this.#changes.removed.count, (due, address, key) => {
      removed.push({ due, address, key });
    });
    removed.sort((one, other) => one.due - other.due || one.address - other.address);
    const view = new FrozenTimers([...this.#chunks], this.#newFrom, removed);
    this.#generation += 1;
    this.#views.add(view);
    return view;
  }

  release(view: FrozenTimers): void {
    this.#views.delete(view);
  }

  #writable(number: number): TimerChunk {
    const chunk = this.#chunks[number] as TimerChunk;
    if (this.#views.size === 0 || chunk.generation === this.#generation) return chunk;
    const copy = chunk.copy(this.#generation);
    this.#chunks[number] = copy;
    return copy;
  }

  #insert(due: number, address: number, key: number): void {
    const number = Math.min(this.#chunkOf(due, address), this.#chunks.length - 1);
    const chunk = number < 0 ? this.#addChunk(0) : this.#writable(number);
    const at = chunk.search(due, address);
    this.#size += 1;
    if (!chunk.full) {
      chunk.insert(at, due, address, key);
      return;
    }
    const next = this.#addChunk(number + 1);
    // Timers added in order fill their chunks.
    if (at === CHUNK_TIMERS) {
      next.insert(0, due, address, key);
      return;
    }
    const half = CHUNK_TIMERS / 2;
    chunk.moveTo(next, half);
    if (at <= half) chunk.insert(at, due, address, key);
    else next.insert(at - half, due, address, key);
  }

  /**
   * Number of the first chunk whose last timer does not come before this one; the number of chunks if there is none.
   */
  #chunkOf(due: number, address: number): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const chunk = this.#chunks[middle] as TimerChunk;
      if (chunk.precedes(chunk.count - 1, due, address)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Merges a chunk that lost timers with the next one if there is enough room. */
  #merge(number: number): void {
    const chunk = this.#chunks[number];
    const next = this.#chunks[number + 1];
    if (chunk === undefined || next === undefined || chunk.count + next.count > CHUNK_TIMERS / 2) return;
    this.#writable(number + 1).moveTo(this.#writable(number), 0);
    this.#chunks.splice(number + 1, 1);
  }

  #addChunk(number: number): TimerChunk {
    const chunk = new TimerChunk(this.#generation);
    this.#chunks.splice(number, 0, chunk);
    return chunk;
  }
}
