import { ENTRY_BYTES, ENTRY_WORDS } from './dedup-entry.ts';

/** Entries per array of 53 KB. */
const CHUNK_ENTRIES_MAX = 1_024;

/**
 * The newest entries in memory, in insertion order. Sequence numbers start at 0 and are never reused; entries [tail, head)
 * are in memory, and an entry keeps its slot until it is removed.
 *
 * Slots are stored in arrays that are allocated with their first entry and released with their last one. Memory therefore
 * follows the number of entries, and nothing ever has to be copied: that would take tens of milliseconds for a window of a
 * million entries.
 */
export class DedupRing {
  readonly #mask: number;
  readonly #chunkBits: number;
  readonly #chunkMask: number;
  readonly #chunks: (Uint32Array | undefined)[];
  /** For the chunks that need it: by how many entries each one follows the entry that it hides; 0 if it hides none. */
  readonly #distances: (Uint32Array | undefined)[];
  /** A released chunk, reused for the next one. */
  #spare: Uint32Array | undefined = undefined;
  /** Sequence number of the oldest entry. */
  tail: number;
  /** Sequence number of the next entry. */
  head: number;
  #tailSlot = 0;

  /**
   * Creates an empty ring. Its first entry gets the given sequence number, and it never has more than `countMax` entries.
   */
  constructor(firstSequence: number, countMax: number) {
    let bits = 0;
    while (2 ** bits < countMax) bits += 1;
    this.#mask = 2 ** bits - 1;
    this.#chunkBits = Math.min(bits, Math.log2(CHUNK_ENTRIES_MAX));
    this.#chunkMask = 2 ** this.#chunkBits - 1;
    this.#chunks = new Array<Uint32Array | undefined>(2 ** (bits - this.#chunkBits)).fill(undefined);
    this.#distances = this.#chunks.slice();
    this.tail = firstSequence;
    this.head = firstSequence;
  }

  get count(): number {
    return this.head - this.tail;
  }

  get tailSlot(): number {
    return this.#tailSlot;
  }

  /** Bytes of memory in use. */
  get bytes(): number {
    const chunks = this.#chunks
      .concat(this.#distances)
      .reduce((sum, chunk) => sum + (chunk?.byteLength ?? 0), 0);
    return chunks + (this.#spare?.byteLength ?? 0);
  }

  /** Slot of a sequence number in [tail, head). */
  slotOf(sequence: number): number {
    return (this.#tailSlot + (sequence - this.tail)) & this.#mask;
  }

  /** The array that contains the entry of a slot, starting at `wordOf`. */
  wordsOf(slot: number): Uint32Array {
    return this.#chunks[slot >>> this.#chunkBits] as Uint32Array;
  }

  wordOf(slot: number): number {
    return (slot & this.#chunkMask) * ENTRY_WORDS;
  }

  /** Allocates the slot of a new entry. The ring must not be full. */
  push(): number {
    const slot = (this.#tailSlot + this.count) & this.#mask;
    const chunk = slot >>> this.#chunkBits;
    if (this.#chunks[chunk] === undefined) {
      this.#chunks[chunk] = this.#spare ?? new Uint32Array((this.#chunkMask + 1) * ENTRY_WORDS);
      this.#spare = undefined;
    }
    const distances = this.#distances[chunk];
    if (distances !== undefined) distances[slot & this.#chunkMask] = 0;
    this.head += 1;
    return slot;
  }

  /** The entry in `slot` has the key of the older one in `hidden`. */
  hide(slot: number, hidden: number): void {
    const distances = (this.#distances[slot >>> this.#chunkBits] ??= new Uint32Array(this.#chunkMask + 1));
    distances[slot & this.#chunkMask] = (slot - hidden) & this.#mask;
  }

  /** The slot of the entry that this one hides; -1 if there is none, or it has been removed. */
  hiddenBy(slot: number): number {
    const distance = this.#distances[slot >>> this.#chunkBits]?.[slot & this.#chunkMask] ?? 0;
    const older = (slot - this.#tailSlot) & this.#mask;
    return distance === 0 || distance > older ? -1 : (slot - distance) & this.#mask;
  }

  /** Removes the oldest entry. The ring must not be empty. */
  shift(): void {
    const left = this.#tailSlot;
    this.#tailSlot = (left + 1) & this.#mask;
    this.tail += 1;
    const chunk = left >>> this.#chunkBits;
    const newest = this.slotOf(this.head - 1) >>> this.#chunkBits;
    const inUse = this.count > 0 && (this.#tailSlot >>> this.#chunkBits === chunk || newest === chunk);
    if (inUse) return;
    this.#spare = this.#chunks[chunk];
    this.#chunks[chunk] = undefined;
    this.#distances[chunk] = undefined;
  }

  /** Number of contiguous slots starting at this one. */
  runOf(slot: number): number {
    return this.#chunkMask + 1 - (slot & this.#chunkMask);
  }

  /** The bytes of `count` contiguous entries starting at a slot. */
  bytesOf(slot: number, count: number): Buffer {
    const { buffer } = this.wordsOf(slot);
    return Buffer.from(buffer, (slot & this.#chunkMask) * ENTRY_BYTES, count * ENTRY_BYTES);
  }
}
