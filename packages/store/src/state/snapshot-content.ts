import { StoreError } from '../disk/errors.ts';
import { readInt53, writeInt53 } from '../disk/int53.ts';

/**
 * The content of a snapshot, little-endian. Equal states produce equal bytes on all replicas and disks:
 *
 *   0 u32 magic   4 u32 version   8 appliedIndex 8
 *   then one section for each part, in the order of `sectionsOf`. Sections made from rows end with u32 all ones.
 *   Version 1 has no timers.
 *
 * It omits what may differ between replicas: the assignment of blocks, sequence numbers, first offsets.
 */
const MAGIC = 0x584d514c;
const VERSION = 2;
const HEAD_BYTES = 16;
const END = 0xffffffff;
const END_BYTES = 4;

export function encodeHead(appliedIndex: number): Buffer {
  const bytes = Buffer.alloc(HEAD_BYTES);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  writeInt53(bytes, appliedIndex, 8);
  return bytes;
}

/** The version at the start of a snapshot's content, if this release does not know it; otherwise null. */
export function unknownContentVersion(bytes: Buffer): number | null {
  if (bytes.length < HEAD_BYTES || bytes.readUInt32LE(0) !== MAGIC) return null;
  const version = bytes.readUInt32LE(4);
  return version < 1 || version > VERSION ? version : null;
}

export function encodeEnd(): Buffer {
  return Buffer.alloc(END_BYTES, 0xff);
}

/** A section that only some versions contain. */
export interface VersionedSection {
  readonly since: number;
  readonly reader: SectionReader;
}

/** Reads one section. */
export interface SectionReader {
  /** Reads the next item at `at` and returns its size in bytes, or 0 if it is incomplete. */
  take(bytes: Buffer, at: number): number;
  readonly ended: boolean;
}

/** Reads a section made from rows: items for `take`, up to the end marker. */
export function readRows(take: SectionReader['take']): SectionReader {
  let ended = false;
  return {
    get ended() {
      return ended;
    },
    take: (bytes, at) => {
      if (bytes.length - at < END_BYTES) return 0;
      if (bytes.readUInt32LE(at) !== END) return take(bytes, at);
      ended = true;
      return END_BYTES;
    },
  };
}

/** Reads the content of a snapshot in pieces of any size. Throws SNAPSHOT_CORRUPT if it is invalid. */
export class ContentReader {
  #sections: readonly VersionedSection[];
  readonly #onHead: (appliedIndex: number) => void;
  #headTaken = false;
  /** The section being read. */
  #section = 0;
  #rest: Buffer = Buffer.alloc(0);

  constructor(sections: readonly VersionedSection[], onHead: (appliedIndex: number) => void) {
    this.#sections = sections;
    this.#onHead = onHead;
  }

  push(part: Buffer): void {
    const bytes = this.#rest.length === 0 ? part : Buffer.concat([this.#rest, part]);
    let at = 0;
    for (let taken = this.#take(bytes, at); taken > 0; taken = this.#take(bytes, at)) at += taken;
    this.#rest = Buffer.from(bytes.subarray(at));
  }

  /** All pieces were pushed. */
  end(): void {
    if (this.#section < this.#sections.length || this.#rest.length > 0)
      throw corruptContent('has a wrong length');
  }

  #take(bytes: Buffer, at: number): number {
    if (!this.#headTaken) return this.#takeHead(bytes, at);
    const section = this.#sections[this.#section]?.reader;
    if (section === undefined) return 0;
    const taken = section.take(bytes, at);
    if (section.ended) this.#section += 1;
    return taken;
  }

  #takeHead(bytes: Buffer, at: number): number {
    if (bytes.length - at < HEAD_BYTES) return 0;
    const version = bytes.readUInt32LE(at + 4);
    if (bytes.readUInt32LE(at) !== MAGIC || version < 1 || version > VERSION)
      throw corruptContent('has an unknown format');
    this.#sections = this.#sections.filter(({ since }) => since <= version);
    this.#onHead(requireInt53(bytes, at + 8));
    this.#headTaken = true;
    return HEAD_BYTES;
  }
}

export function requireInt53(bytes: Buffer, at: number): number {
  const number = readInt53(bytes, at);
  if (number === null) throw corruptContent('contains an invalid number');
  return number;
}

export function corruptContent(what: string): StoreError {
  return new StoreError('SNAPSHOT_CORRUPT', `the content of a snapshot ${what}`);
}
