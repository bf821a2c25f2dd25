import { JobProperty, MessageProperty, STEP_INPUT } from '@ledgermq/protocol';

const PAIR_END = 0x02;
const SPACE = 0x20;
const UNIQ_KEY: Buffer = Buffer.from('UNIQ_KEY\u0001');
const KEYS: Buffer = Buffer.from('KEYS\u0001');
const SHARDING_KEY: Buffer = Buffer.from(`${MessageProperty.SHARDING_KEY}\u0001`);
const DEDUPLICATION_KEY: Buffer = Buffer.from(`${JobProperty.DEDUPLICATION_KEY}\u0001`);
const INPUT: Buffer = Buffer.from(`${STEP_INPUT}\u0001`);
/** Further keys of a message are not indexed. */
export const KEYS_PER_MESSAGE_MAX = 1_024;

/**
 * Locates the keys in a record's properties: first its UNIQ_KEY, then the words in KEYS, and last its sharding key and
 * its deduplication key. One object is reused for all records. See `RecordProperties` for the format.
 */
export class RecordKeys {
  /** Number of RocketMQ's keys in the last scanned record. The first is the UNIQ_KEY if `hasUniqKey` is set. */
  count = 0;
  /** The same with the sharding key and the deduplication key, unless they equal an earlier key. */
  countWithOthers = 0;
  hasUniqKey = false;
  /** Where the id of the input is, if a step has emitted the record. */
  inputAt = 0;
  /** 0 if there is none. */
  inputBytes = 0;
  readonly #places = new Int32Array(KEYS_PER_MESSAGE_MAX + 2);
  readonly #lengths = new Int32Array(KEYS_PER_MESSAGE_MAX + 2);

  /** Offset of a key in the scanned buffer. */
  at(number: number): number {
    return this.#places[number] ?? 0;
  }

  bytes(number: number): number {
    return this.#lengths[number] ?? 0;
  }

  scan(buffer: Buffer, at: number, bytes: number): void {
    this.count = 0;
    this.hasUniqKey = false;
    let keysAt = 0;
    let keysEnd = 0;
    let shardingAt = 0;
    let shardingEnd = 0;
    let deduplicationAt = 0;
    let deduplicationEnd = 0;
    this.inputBytes = 0;
    const end = at + bytes;
    let start = at;
    while (start < end) {
      const first = buffer[start];
      // Pairs are short, so this is faster than `indexOf`.
      let stop = start;
      while (stop < end && buffer[stop] !== PAIR_END) stop += 1;
      if (first === 0x55 && hasName(buffer, start, stop, UNIQ_KEY)) {
        this.count = 0;
        this.#add(start + UNIQ_KEY.length, stop);
        this.hasUniqKey = true;
      } else if (first === 0x4b && hasName(buffer, start, stop, KEYS)) {
        keysAt = start + KEYS.length;
        keysEnd = stop;
      } else if (first === 0x5f && hasName(buffer, start, stop, SHARDING_KEY)) {
        shardingAt = start + SHARDING_KEY.length;
        shardingEnd = stop;
      } else if (first === 0x44 && hasName(buffer, start, stop, DEDUPLICATION_KEY)) {
        deduplicationAt = start + DEDUPLICATION_KEY.length;
        deduplicationEnd = stop;
      } else if (first === 0x4c && hasName(buffer, start, stop, INPUT)) {
        this.inputAt = start + INPUT.length;
        this.inputBytes = stop - this.inputAt;
      }
      start = stop + 1;
    }
    for (let word = keysAt; word < keysEnd;) {
      let stop = word;
      while (stop < keysEnd && buffer[stop] !== SPACE) stop += 1;
      if (stop > word) this.#add(word, stop);
      word = stop + 1;
    }
    this.countWithOthers = this.count;
    if (shardingEnd > 0) this.#addOther(buffer, shardingAt, shardingEnd - shardingAt);
    if (deduplicationEnd > 0) this.#addOther(buffer, deduplicationAt, deduplicationEnd - deduplicationAt);
  }

  /** Whether the last scanned record, which is in `buffer`, has this key. `uniqKeyOnly` ignores the words in KEYS. */
  includes(buffer: Buffer, key: Buffer, uniqKeyOnly: boolean): boolean {
    return this.#has(buffer, 0, uniqKeyOnly ? Number(this.hasUniqKey) : this.count, key, 0, key.length);
  }

  /** Whether it has this key as a word in KEYS, as its sharding key or as its deduplication key. */
  includesOwn(buffer: Buffer, key: Buffer): boolean {
    return this.#has(buffer, Number(this.hasUniqKey), this.countWithOthers, key, 0, key.length);
  }

  #has(buffer: Buffer, from: number, to: number, key: Buffer, keyAt: number, bytes: number): boolean {
    for (let number = from; number < to; number += 1) {
      if (this.bytes(number) !== bytes) continue;
      const at = this.at(number);
      let same = 0;
      while (same < bytes && buffer[at + same] === key[keyAt + same]) same += 1;
      if (same === bytes) return true;
    }
    return false;
  }

  #addOther(buffer: Buffer, at: number, bytes: number): void {
    if (this.#has(buffer, Number(this.hasUniqKey), this.countWithOthers, buffer, at, bytes)) return;
    this.#places[this.countWithOthers] = at;
    this.#lengths[this.countWithOthers] = bytes;
    this.countWithOthers += 1;
  }

  #add(at: number, end: number): void {
    if (this.count === KEYS_PER_MESSAGE_MAX) return;
    this.#places[this.count] = at;
    this.#lengths[this.count] = end - at;
    this.count += 1;
  }
}

/** Whether a pair starts with this name and has a value. */
function hasName(buffer: Buffer, start: number, stop: number, name: Buffer): boolean {
  if (stop - start <= name.length) return false;
  for (let i = 0; i < name.length; i += 1) {
    if (buffer[start + i] !== name[i]) return false;
  }
  return true;
}
