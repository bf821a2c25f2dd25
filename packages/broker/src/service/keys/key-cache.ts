import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { LRUCache } from 'lru-cache';
import { findProperty, locateRecord, MessageProperty, tagsCodeOfBytes } from '@ledgermq/protocol';
import { tagCursorName, type CursorName } from '../../machine/tables/leases/key-cursors.ts';

export const SHARDING_KEY: Buffer = Buffer.from(MessageProperty.SHARDING_KEY);
const TAGS = Buffer.from(MessageProperty.TAGS);

const BLOCK_OFFSETS = 1_024;
/** 8 MiB, for two million messages. */
const BLOCKS_MAX = 2_048;
const UNKNOWN = 0;
/** A key may have this hash too, so whoever finds a message checks its record. */
const NO_KEY = 0xffffffff;

/** Two keys with the same hash wait for each other, which keeps the order of both. */
export function hashOf(key: Buffer | string): number {
  return crc32(key) || 1;
}

/** The hash of a property of the record; 0 if it has none. */
export function keyOf(records: Buffer, at: number, name: Buffer): number {
  const { propertiesAt, propertiesBytes } = locateRecord(records, at);
  const found = findProperty(records, propertiesAt, propertiesBytes, name);
  return found === null ? 0 : hashOf(records.subarray(found.at, found.at + found.bytes));
}

/** The key by which a queue orders a record; 0 if it has none. */
export type KeyOfRecord = (records: Buffer, at: number) => number;

export function shardingKeyOf(records: Buffer, at: number): number {
  return keyOf(records, at, SHARDING_KEY);
}

/** The cursor of a tag to which the record would belong. */
export function tagCursorOf(records: Buffer, at: number): CursorName {
  const { propertiesAt, propertiesBytes } = locateRecord(records, at);
  const tag = findProperty(records, propertiesAt, propertiesBytes, TAGS);
  const hasKey = findProperty(records, propertiesAt, propertiesBytes, SHARDING_KEY) !== null;
  return tagCursorName(tag === null ? 0 : tagsCodeOfBytes(records, tag.at, tag.bytes), hasKey);
}

/**
 * The sharding keys of the messages that this master has read lately, by `Queue.identity` and offset. With them, a cursor finds the next
 * messages of its key without reading those of other keys again. What is missing is read from the log.
 */
export class KeyCache {
  readonly #blocks = new LRUCache<string, Uint32Array>({ maxSize: BLOCKS_MAX, sizeCalculation: () => 1 });
  #last = { queue: -1, start: 0, keys: new Uint32Array(0) as Uint32Array };

  /** @param key 0 if the message has none, or does not exist */
  note(queue: number, offset: number, key: number): void {
    this.#blockOf(queue, offset)[offset % BLOCK_OFFSETS] = key === 0 ? NO_KEY : key;
  }

  has(queue: number, offset: number): boolean {
    return this.#blockOf(queue, offset)[offset % BLOCK_OFFSETS] !== UNKNOWN;
  }

  /** Whether the message is known to have another key. This adds nothing to the cache. */
  hasOther(queue: number, offset: number, key: number): boolean {
    const at = offset % BLOCK_OFFSETS;
    const known = this.#blocks.peek(`${queue}/${offset - at}`)?.[at] ?? UNKNOWN;
    return known !== UNKNOWN && known !== key;
  }

  /** The first offset from `from` on that has this key or an unknown one; `to` if there is none before that. */
  seek(queue: number, key: number, from: number, to: number): number {
    for (let offset = from; offset < to;) {
      const keys = this.#blockOf(queue, offset);
      const start = offset - (offset % BLOCK_OFFSETS);
      const end = Math.min(BLOCK_OFFSETS, to - start);
      for (let at = offset - start; at < end; at += 1)
        if (keys[at] === key || keys[at] === UNKNOWN) return start + at;
      offset = start + end;
    }
    return to;
  }

  #blockOf(queue: number, offset: number): Uint32Array {
    const start = offset - (offset % BLOCK_OFFSETS);
    if (this.#last.queue === queue && this.#last.start === start) return this.#last.keys;
    const name = `${queue}/${start}`;
    let keys = this.#blocks.get(name);
    if (keys === undefined) this.#blocks.set(name, (keys = new Uint32Array(BLOCK_OFFSETS)));
    this.#last = { queue, start, keys };
    return keys;
  }
}
