import type { Entry } from '../wire/entry.ts';
import { invariant } from '../errors.ts';

/** Number of removed slots at the front of the array that triggers a compaction. */
const COMPACT_AT = 1_024;
/** The objects of a small entry take more memory than its frame, so a limit of bytes alone would be exceeded several times. */
const APPLIED_ENTRIES_MAX = 256;

/**
 * The newest entries of the log, contiguous up to its end, kept in memory. They include all entries that are not yet
 * durable; durable ones are kept up to a byte limit, and only the newest of those that are applied.
 *
 * Invariant: entries are consecutive. `firstIndex` is the index of the first entry, or of the next one to append if there
 * are none. `bytes` is the total size of their frames.
 */
export class RecentEntries {
  #entries: Entry[] = [];
  #head = 0;
  #firstIndex: number;
  #bytes = 0;

  constructor(firstIndex: number) {
    this.#firstIndex = firstIndex;
  }

  get firstIndex(): number {
    return this.#firstIndex;
  }

  get count(): number {
    return this.#entries.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The entry at `index`; undefined if it is not in memory. */
  at(index: number): Entry | undefined {
    return index < this.#firstIndex ? undefined : this.#entries[this.#head + index - this.#firstIndex];
  }

  append(entry: Entry): void {
    invariant(entry.index === this.#firstIndex + this.count, 'an entry does not touch the end of the log');
    this.#entries.push(entry);
    this.#bytes += entry.frame.length;
  }

  /**
   * Removes `index` and everything after it. An index before the first entry leaves the list empty, starting at that index.
   */
  truncateFrom(index: number): void {
    if (index <= this.#firstIndex) {
      this.#entries = [];
      this.#head = 0;
      this.#firstIndex = index;
      this.#bytes = 0;
      return;
    }
    const keep = this.#head + index - this.#firstIndex;
    for (let i = keep; i < this.#entries.length; i++) this.#bytes -= (this.#entries[i] as Entry).frame.length;
    this.#entries.length = Math.min(keep, this.#entries.length);
  }

  /** Removes the oldest durable entries until the rest is within the limits. */
  evict(durableIndex: number, appliedIndex: number, bytesMax: number): void {
    while (this.count > 0 && this.#firstIndex <= durableIndex) {
      if (this.#bytes <= bytesMax && this.#firstIndex > appliedIndex - APPLIED_ENTRIES_MAX) break;
      this.#bytes -= (this.#entries[this.#head] as Entry).frame.length;
      this.#head++;
      this.#firstIndex++;
    }
    // Removed slots still reference their frames, so compaction must not be delayed for long.
    if (this.#head >= COMPACT_AT || this.#head * 2 > this.#entries.length) {
      this.#entries.splice(0, this.#head);
      this.#head = 0;
    }
  }

  /**
   * Entries from `from` (must be in memory) up to, but not including, `to`, within the limits; at least one if the range is
   * not empty.
   */
  range(from: number, to: number, entriesMax: number, bytesMax: number): Entry[] {
    const start = this.#head + from - this.#firstIndex;
    const end = Math.min(this.#head + to - this.#firstIndex, this.#entries.length, start + entriesMax);
    let bytes = 0;
    let at = start;
    while (at < end) {
      bytes += (this.#entries[at] as Entry).frame.length;
      if (bytes > bytesMax && at > start) break;
      at++;
    }
    return this.#entries.slice(start, at);
  }
}
