import { KeyChain, LABEL_SHIFT } from './key-chain.ts';
import { readKeyEntries } from './key-file-verify.ts';
import { KEY_ENTRY_BYTES, KEY_ENTRY_WORDS, emptyKeyRange } from './key-index-file.ts';
import type { KeyFileRange, KeyIndexFile } from './key-index-file.ts';
import { SECONDS_MAX, SECONDS_MIN, searchKeyFile } from './key-search.ts';
import type { KeySearch } from './key-search.ts';
import { WORD_RANGE } from '../disk/int53.ts';
import { checkWords } from '../consume-queue/word-check.ts';

/** Entries kept in memory before they are written. */
const PENDING_ENTRIES = 4096;

/** The file that keys are added to. Its slots and its last entries are in memory. */
export class NewestKeyFile {
  readonly #file: KeyIndexFile;
  readonly #slots: Uint32Array;
  readonly #pending: Uint32Array = new Uint32Array(PENDING_ENTRIES * KEY_ENTRY_WORDS);
  #written = 0;
  /** Entries from this one on are not in their slots yet, and `#check` does not include them. */
  #linked = 0;
  #entries = 0;
  #check: number = emptyKeyRange.check;
  #minTimestamp = 0;
  #maxTimestamp = 0;
  #lastAddress = 0;

  constructor(file: KeyIndexFile) {
    this.#file = file;
    this.#slots = new Uint32Array(file.size.slots);
  }

  /** Restores the file from a marker. Throws INDEX_CORRUPT if the entries are missing or damaged. */
  static restore(file: KeyIndexFile, range: KeyFileRange): NewestKeyFile {
    const newest = new NewestKeyFile(file);
    for (const { hash } of readKeyEntries(file, range)) {
      newest.#entries += 1;
      newest.#slots[hash % file.size.slots] = newest.#entries;
    }
    newest.#written = range.entries;
    newest.#linked = range.entries;
    newest.#check = range.check;
    newest.#minTimestamp = range.minTimestamp;
    newest.#maxTimestamp = range.maxTimestamp;
    newest.#lastAddress = range.lastAddress;
    return newest;
  }

  get number(): number {
    return this.#file.number;
  }

  get baseTime(): number {
    return this.#file.baseTime;
  }

  get range(): KeyFileRange {
    this.#link();
    return {
      entries: this.#entries,
      check: this.#check,
      minTimestamp: this.#minTimestamp,
      maxTimestamp: this.#maxTimestamp,
      lastAddress: this.#lastAddress,
    };
  }

  get isFull(): boolean {
    return this.#entries >= this.#file.size.entriesMax;
  }

  add(hash: number, address: number, storeTimestamp: number, label: number): void {
    const words = this.#pending;
    const at = (this.#entries - this.#written) * KEY_ENTRY_WORDS;
    words[at] = hash;
    words[at + 1] = address;
    words[at + 2] = (address / WORD_RANGE) | (label << LABEL_SHIFT);
    words[at + 3] = secondsAfter(this.#file.baseTime, storeTimestamp);
    const first = this.#entries === 0;
    this.#entries += 1;
    if (first || storeTimestamp < this.#minTimestamp) this.#minTimestamp = storeTimestamp;
    if (first || storeTimestamp > this.#maxTimestamp) this.#maxTimestamp = storeTimestamp;
    this.#lastAddress = address;
    if (this.#entries - this.#written === PENDING_ENTRIES) this.flush();
  }

  search(search: KeySearch): void {
    this.#link();
    const slot = this.#slots[search.query.hash % this.#slots.length] as number;
    searchKeyFile(this.#file, slot, new KeyChain(this.#file, this.#written, this.#pending), search);
  }

  /** Writes the entries that are only in memory, without syncing. */
  flush(): void {
    const count = this.#entries - this.#written;
    if (count === 0) return;
    this.#link();
    this.#file.writeEntries(this.#written, Buffer.from(this.#pending.buffer, 0, count * KEY_ENTRY_BYTES));
    this.#written = this.#entries;
  }

  /**
   * Adds the latest entries to their slots. The slots are far apart in memory, so a batch spends less time waiting for
   * memory than separate updates would.
   */
  #link(): void {
    const words = this.#pending;
    const slots = this.#slots;
    const from = (this.#linked - this.#written) * KEY_ENTRY_WORDS;
    const end = (this.#entries - this.#written) * KEY_ENTRY_WORDS;
    for (let at = from; at < end; at += KEY_ENTRY_WORDS) {
      // Both are unsigned integers, which the engine divides several times as fast as floating-point numbers.
      const slot = ((words[at] as number) >>> 0) % (slots.length >>> 0);
      words[at + 4] = slots[slot] as number;
      this.#linked += 1;
      slots[slot] = this.#linked;
    }
    this.#check = checkWords(words, from, end - from, this.#check);
  }

  /** Completes the full file, without syncing. */
  end(): void {
    this.flush();
    this.#file.writeEnd(this.#slots, this.range);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  close(): void {
    this.#file.close();
  }
}

function secondsAfter(baseTime: number, storeTimestamp: number): number {
  const seconds = Math.floor((storeTimestamp - baseTime) / 1000);
  return Math.max(SECONDS_MIN, Math.min(SECONDS_MAX, seconds));
}
