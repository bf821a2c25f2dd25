import type { Entry } from '@ledgermq/raft';
import { crc32 } from '@node-rs/crc32';
import type { SegmentLogConfig } from '../config.ts';
import type { KnownPlace } from '../entry-table.ts';
import { SEGMENT_HEADER_BYTES } from '../segment-header.ts';

/** The sum of a page that is not known. A page whose real sum it is can only be read with its block. */
const UNKNOWN = 0;

/** How fine the hints of a log are. Both follow the size of blocks, and are 4 KiB and 64 KiB by default. */
export interface HintGrain {
  readonly pageBytes: number;
  readonly placeBytes: number;
}

export function hintGrainOf({ coldBlockBytes }: Pick<SegmentLogConfig, 'coldBlockBytes'>): HintGrain {
  const pageBytes = Math.min(4_096, Math.max(SEGMENT_HEADER_BYTES, coldBlockBytes >>> 7));
  return { pageBytes, placeBytes: 16 * pageBytes };
}

/** A list of u32 that grows. */
class Words {
  array: Uint32Array;
  length: number;

  constructor(array: Uint32Array = new Uint32Array(0)) {
    this.array = array;
    this.length = array.length;
  }

  push(word: number): void {
    if (this.length === this.array.length) {
      const larger = new Uint32Array(Math.max(16, 2 * this.length));
      larger.set(this.array);
      this.array = larger;
    }
    this.array[this.length++] = word;
  }

  view(): Uint32Array {
    return this.array.subarray(0, this.length);
  }

  /** The position of the last word that is at most `value`, in an ascending list; -1 if there is none. */
  lastUpTo(value: number): number {
    let [low, high] = [-1, this.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.array[middle] as number) <= value) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** The lists of `SegmentHints`, as a file has them. */
export interface HintLists {
  /** Of some entries, ascending: their numbers in the segment, and their byte offsets from its base. */
  readonly numbers: Uint32Array;
  readonly places: Uint32Array;
  /** The CRC-32 of each complete page of the file. */
  readonly sums: Uint32Array;
}

/**
 * What lets a reader touch only a small part of a segment. Its entries are found by reading one header after the other, and a checksum
 * covers a whole entry, which may hold hundreds of messages. So the hints have the positions of some entries, and a checksum for each page
 * of the file. They are made from verified entries only, and the log never depends on them.
 */
export class SegmentHints {
  readonly grain: HintGrain;
  readonly #numbers: Words;
  readonly #places: Words;
  readonly #sums: Words;
  /** The sum of the incomplete last page so far; null if it is not known, as for the page with the file's header. */
  #openSum: number | null = null;

  constructor(grain: HintGrain, lists?: HintLists) {
    this.grain = grain;
    this.#numbers = new Words(lists?.numbers);
    this.#places = new Words(lists?.places);
    this.#sums = new Words(lists?.sums);
  }

  get lists(): HintLists {
    return { numbers: this.#numbers.view(), places: this.#places.view(), sums: this.#sums.view() };
  }

  get bytes(): number {
    return this.#numbers.array.byteLength + this.#places.array.byteLength + this.#sums.array.byteLength;
  }

  /** Adds the next entry of the segment. @param place its byte offset from the base */
  add(number: number, place: number, { frame }: Pick<Entry, 'frame'>): void {
    const { pageBytes, placeBytes } = this.grain;
    const last = this.#places.length - 1;
    if (last < 0 || place >= (this.#places.array[last] as number) + placeBytes) {
      this.#numbers.push(number);
      this.#places.push(place);
    }
    const offset = place + SEGMENT_HEADER_BYTES;
    for (let at = 0; at < frame.length;) {
      const used = (offset + at) % pageBytes;
      const end = Math.min(frame.length, at + pageBytes - used);
      const before = used === 0 ? 0 : this.#openSum;
      const part = end - at === frame.length ? frame : frame.subarray(at, end);
      this.#openSum = before === null ? null : crc32(part, before);
      if (used + end - at === pageBytes) this.#closePage((offset + end) / pageBytes - 1);
      at = end;
    }
  }

  /** The segment now ends at this byte offset from its base. */
  cut(place: number): void {
    this.#places.length = this.#numbers.length = this.#places.lastUpTo(place - 1) + 1;
    const pages = Math.floor((place + SEGMENT_HEADER_BYTES) / this.grain.pageBytes);
    this.#sums.length = Math.min(this.#sums.length, pages);
    this.#openSum = null;
  }

  /** The last known entry that starts at or before `place`. */
  before(place: number): KnownPlace {
    return this.#known(this.#places.lastUpTo(place));
  }

  /** The last known entry whose number is at most this one. */
  nearest(number: number): KnownPlace {
    return this.#known(this.#numbers.lastUpTo(number));
  }

  /** Whether the pages from `first` up to but not including `end` have sums. */
  covers(first: number, end: number): boolean {
    return end <= this.#sums.length && !this.#sums.array.subarray(first, end).includes(UNKNOWN);
  }

  /** Whether these bytes are the whole pages from `first` on. */
  matches(first: number, bytes: Buffer): boolean {
    const { pageBytes } = this.grain;
    if (!this.covers(first, first + Math.ceil(bytes.length / pageBytes))) return false;
    for (let at = 0; at < bytes.length; at += pageBytes)
      if (crc32(bytes.subarray(at, at + pageBytes)) !== this.#sums.array[first + at / pageBytes])
        return false;
    return true;
  }

  #closePage(page: number): void {
    while (this.#sums.length < page) this.#sums.push(UNKNOWN);
    this.#sums.push(this.#openSum ?? UNKNOWN);
  }

  #known(at: number): KnownPlace {
    return { number: this.#numbers.array[at] ?? 0, place: this.#places.array[at] ?? 0 };
  }
}
