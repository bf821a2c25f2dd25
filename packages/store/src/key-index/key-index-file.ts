import { crc32 } from 'node:zlib';
import type { Disk, DiskFile } from '../disk/disk.ts';
import { corruptFile, type StoreError } from '../disk/errors.ts';
import { readInt53, readInt53s, writeInt53s, WORD_RANGE } from '../disk/int53.ts';
import { WORD_CHECK_SEED } from '../consume-queue/word-check.ts';
import { type HeaderFormat, encodeWordHeader, versionIn } from '../disk/header-format.ts';
import { closeOnError, readAt } from '../disk/file-use.ts';

export const KEY_HEADER_BYTES = 64;
const KEY_FOOTER_BYTES = 64;
export const KEY_ENTRY_WORDS = 5;
export const KEY_ENTRY_BYTES = 20;
/** "LMQK" in file order. */
const MAGIC = 0x4b514d4c;
const VERSION = 1;
const HEADER_CHECKED_BYTES = 24;
/** Maximum number of slots or entries per file; a header with a larger value is invalid. */
const SIZE_MAX = 2 ** 26;
const FOOTER_CHECKED_BYTES = 48;
const NAME = /^(\d{15})\.keys$/;

export const keyFileFormat: HeaderFormat = {
  name: 'key index',
  byteOrder: 'little-endian',
  magic: MAGIC,
  version: VERSION,
  checksumAt: () => HEADER_CHECKED_BYTES,
};

/** The valid entries of a key index file. */
export interface KeyFileRange {
  readonly entries: number;
  /** Checksum over the words of all entries. */
  readonly check: number;
  /** Store times of its messages in ms; not necessarily ascending. */
  readonly minTimestamp: number;
  readonly maxTimestamp: number;
  /** Log address of its last message. Addresses never decrease within a file. */
  readonly lastAddress: number;
}

export const emptyKeyRange: KeyFileRange = Object.freeze({
  entries: 0,
  check: WORD_CHECK_SEED,
  minTimestamp: 0,
  maxTimestamp: 0,
  lastAddress: 0,
});

export interface KeyFileSize {
  readonly slots: number;
  readonly entriesMax: number;
}

/**
 * A file of the key index, little-endian:
 *
 *   0 u32 magic   4 u32 version   8 u32 slots   12 u32 entriesMax   16 u64 base time, ms   24 u32 crc32 of bytes 0..23
 *   64 entries of 20 bytes, in log order: u32 key hash, u53 log address, u11 label,
 *      i32 seconds since the base time, u32 number of the previous entry in the same slot, counted from 1, 0 for none
 *   after entriesMax entries: the slots, u32 each: number of the newest entry, counted from 1
 *   then the footer: u64 entries, u64 checksum, u64 minTimestamp, u64 maxTimestamp, u64 lastAddress,
 *      u32 crc32 of the slots, u32 zero, u32 crc32 of these 48 bytes
 *
 * Slots and footer are written when the file is full. Until then the marker of the index contains the number of valid
 * entries, and the slots are computed from them.
 */
export class KeyIndexFile {
  readonly number: number;
  readonly size: KeyFileSize;
  readonly baseTime: number;
  readonly #file: DiskFile;

  private constructor(number: number, file: DiskFile, size: KeyFileSize, baseTime: number) {
    this.number = number;
    this.size = size;
    this.baseTime = baseTime;
    this.#file = file;
  }

  static nameOf(number: number): string {
    return `${String(number).padStart(15, '0')}.keys`;
  }

  /** Number in a file name; null for any other file. */
  static numberOf(name: string): number | null {
    const digits = NAME.exec(name)?.[1];
    return digits === undefined ? null : Number(digits);
  }

  /** Creates a new file. An existing file with this name was never part of the index and is overwritten. */
  static create(disk: Disk, path: string, number: number, size: KeyFileSize, baseTime: number): KeyIndexFile {
    const words = [size.slots, size.entriesMax, baseTime >>> 0, Math.floor(baseTime / WORD_RANGE)];
    return closeOnError(disk.open(path, 'read-write-create'), (file) => {
      file.truncateNow(0);
      file.write(encodeWordHeader(keyFileFormat, words, KEY_HEADER_BYTES), 0);
      return new KeyIndexFile(number, file, size, baseTime);
    });
  }

  /** Throws INDEX_CORRUPT if it is missing, or has an invalid header or a different size. */
  static open(disk: Disk, path: string, number: number, size: KeyFileSize, write: boolean): KeyIndexFile {
    if (!disk.exists(path)) throw corruptFile(path, 'is missing');
    return closeOnError(disk.open(path, write ? 'read-write' : 'read'), (file) => {
      const header = readAt(file, 0, KEY_HEADER_BYTES);
      const baseTime = isWhole(header) ? readInt53(header, 16) : null;
      if (baseTime === null) throw corruptFile(path, 'has a bad header');
      const found = [header.readUInt32LE(4), header.readUInt32LE(8), header.readUInt32LE(12)];
      if (found.join() !== [VERSION, size.slots, size.entriesMax].join()) {
        throw corruptFile(path, 'was created with other settings');
      }
      return new KeyIndexFile(number, file, size, baseTime);
    });
  }

  /** The size in the header of a file; null for an invalid header. */
  static sizeIn(header: Buffer): KeyFileSize | null {
    if (!isWhole(header)) return null;
    const [slots, entriesMax] = [header.readUInt32LE(8), header.readUInt32LE(12)];
    const usable = [slots, entriesMax].every((size) => size > 0 && size <= SIZE_MAX);
    return usable ? { slots, entriesMax } : null;
  }

  get path(): string {
    return this.#file.path;
  }

  /** Reads entries, starting at a number counted from 0, into `target`. Throws INDEX_CORRUPT at the end of the file. */
  readEntries(first: number, target: Buffer): void {
    this.#read(target, KEY_HEADER_BYTES + first * KEY_ENTRY_BYTES);
  }

  writeEntries(first: number, bytes: Buffer): void {
    this.#file.write(bytes, KEY_HEADER_BYTES + first * KEY_ENTRY_BYTES);
  }

  /** Number of the newest entry in a slot, counted from 1; 0 for none. Only for files with a footer. */
  readSlot(slot: number): number {
    return this.#read(Buffer.allocUnsafe(4), this.#slotsAt + slot * 4).readUInt32LE(0);
  }

  /** Writes slots and footer of a full file, without syncing. */
  writeEnd(slots: Uint32Array, range: KeyFileRange): void {
    const bytes = Buffer.from(slots.buffer, slots.byteOffset, slots.byteLength);
    const footer = Buffer.alloc(KEY_FOOTER_BYTES);
    writeInt53s(footer, keyRangeFields(range), 0);
    footer.writeUInt32LE(crc32(bytes), 40);
    footer.writeUInt32LE(crc32(footer.subarray(0, FOOTER_CHECKED_BYTES)), FOOTER_CHECKED_BYTES);
    this.#file.writeParts([bytes, footer], this.#slotsAt);
  }

  /** The footer of a full file. Throws INDEX_CORRUPT if it is invalid. */
  readEnd(): KeyFileRange & { readonly slotsCrc: number } {
    const footer = Buffer.alloc(KEY_FOOTER_BYTES);
    const at = this.#slotsAt + this.size.slots * 4;
    const bytes = this.#file.read(footer, at);
    const crc = crc32(footer.subarray(0, FOOTER_CHECKED_BYTES));
    const fields = readInt53s(footer, 0, 5);
    if (bytes < footer.length || footer.readUInt32LE(FOOTER_CHECKED_BYTES) !== crc || fields === null) {
      throw this.corrupt('has a bad footer', at);
    }
    return { ...keyRangeOf(fields), slotsCrc: footer.readUInt32LE(40) };
  }

  readSlots(): Buffer {
    return this.#read(Buffer.alloc(this.size.slots * 4), this.#slotsAt);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  close(): void {
    this.#file.close();
  }

  corrupt(what: string, offset: number): StoreError {
    return corruptFile(this.path, what, offset);
  }

  #read(target: Buffer, at: number): Buffer {
    if (this.#file.read(target, at) < target.length) throw this.corrupt('is too short', at);
    return target;
  }

  get #slotsAt(): number {
    return KEY_HEADER_BYTES + this.size.entriesMax * KEY_ENTRY_BYTES;
  }
}

function isWhole(header: Buffer): boolean {
  return header.length >= KEY_HEADER_BYTES && versionIn(keyFileFormat, header) !== null;
}

/** The fields of a range, in the order of the footer and of the marker. */
export function keyRangeFields({
  entries,
  check,
  minTimestamp,
  maxTimestamp,
  lastAddress,
}: KeyFileRange): number[] {
  return [entries, check >>> 0, minTimestamp, maxTimestamp, lastAddress];
}

export function keyRangeOf(fields: readonly number[]): KeyFileRange {
  const [entries = 0, check = 0, minTimestamp = 0, maxTimestamp = 0, lastAddress = 0] = fields;
  return { entries, check: check | 0, minTimestamp, maxTimestamp, lastAddress };
}
