import type { KeyIndexFile } from './key-index-file.ts';
import { KEY_ENTRY_BYTES, KEY_ENTRY_WORDS } from './key-index-file.ts';
import { WORD_RANGE } from '../disk/int53.ts';

/** Entries per read. Entries of a frequent key are often close to each other. */
const WINDOW_ENTRIES = 128;

/** An address has 53 bits, which leaves 11 of its 64 for the label. */
export const LABEL_SHIFT = 21;
export const KEY_LABELS: number = 2 ** (32 - LABEL_SHIFT);

/** An entry of the key index. */
export interface KeyEntry {
  readonly hash: number;
  readonly address: number;
  /** Below KEY_LABELS. A query can pass over entries by it, without reading their messages. */
  readonly label: number;
  /** Seconds since the base time of the file. */
  readonly seconds: number;
  /** Number of the previous entry in the same slot, counted from 1; 0 for none. */
  readonly previous: number;
}

export function keyEntryAt(words: Uint32Array, at: number): KeyEntry {
  const high = words[at + 2] as number;
  const address = (high & (2 ** LABEL_SHIFT - 1)) * WORD_RANGE + (words[at + 1] as number);
  const seconds = (words[at + 3] as number) | 0;
  const label = high >>> LABEL_SHIFT;
  return { hash: words[at] as number, address, label, seconds, previous: words[at + 4] as number };
}

/** Reads the entries of one file in descending order, through a small buffer. */
export class KeyChain {
  readonly #file: KeyIndexFile;
  /** Entries from this number on are not in the file, but in `#tail`. */
  readonly #written: number;
  readonly #tail: Uint32Array;
  readonly #window: Uint32Array = new Uint32Array(WINDOW_ENTRIES * KEY_ENTRY_WORDS);
  #windowFirst = 0;
  #windowEnd = 0;

  constructor(file: KeyIndexFile, written: number = Infinity, tail: Uint32Array = new Uint32Array(0)) {
    this.#file = file;
    this.#written = written;
    this.#tail = tail;
  }

  /** Whether `at` needs no read. */
  holds(number: number): boolean {
    return number >= this.#written || (number >= this.#windowFirst && number < this.#windowEnd);
  }

  /** The entry with this number, counted from 0. Throws INDEX_CORRUPT if it is invalid. */
  at(number: number): KeyEntry {
    if (number >= this.#written) return this.#entry(this.#tail, number - this.#written, number);
    if (!this.holds(number)) this.#fill(number);
    return this.#entry(this.#window, number - this.#windowFirst, number);
  }

  #entry(words: Uint32Array, place: number, number: number): KeyEntry {
    const entry = keyEntryAt(words, place * KEY_ENTRY_WORDS);
    if (entry.previous > number) {
      throw this.#file.corrupt(`has an invalid entry ${number}`, number * KEY_ENTRY_BYTES);
    }
    return entry;
  }

  #fill(number: number): void {
    const first = Math.max(0, number + 1 - WINDOW_ENTRIES);
    const count = number + 1 - first;
    this.#file.readEntries(first, Buffer.from(this.#window.buffer, 0, count * KEY_ENTRY_BYTES));
    this.#windowFirst = first;
    this.#windowEnd = number + 1;
  }
}
