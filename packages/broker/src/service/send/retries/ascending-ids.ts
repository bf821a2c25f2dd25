/** The last characters of a key, which a client increases from key to key: the time and a counter. */
const TIME_CHARACTERS = 8;
const COUNTER_CHARACTERS = 4;
const COUNTER_RANGE = 2 ** (4 * COUNTER_CHARACTERS);
const LAST_DIGIT = 0x39;
/** A power of two. */
const GROUPS = 1_024;
const FNV_PRIME = 0x01000193;

/**
 * Determines without a lookup, for most new messages, that no earlier message had the same key. RocketMQ's clients create
 * keys in ascending order: the prefix identifies the process, and the suffix is a time and a counter.
 *
 * Keys are in the same group if their prefixes have equal hashes. Keys from other clients are split and ordered in the same
 * way. A key that comes after all others of its group is certainly new.
 */
export class AscendingIds {
  readonly #seed: number;
  /** The highest key suffix in each group; -1 if the group has no keys. */
  #highest: Float64Array = new Float64Array(GROUPS).fill(-1);
  /** The same for the keys that were added before the last call of `forget`. */
  #highestBefore: Float64Array = new Float64Array(GROUPS).fill(-1);
  /** The group of the key that was read last. */
  #group = 0;
  #time = 0;
  #counter = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Returns the hash of a key. The other methods refer to the key that was read last. */
  read(key: string): number {
    const counterAt = Math.max(0, key.length - COUNTER_CHARACTERS);
    const timeAt = Math.max(0, counterAt - TIME_CHARACTERS);
    let hash = this.#seed;
    let at = 0;
    for (; at < timeAt; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), FNV_PRIME);
    this.#group = (hash ^ (hash >>> 15)) & (GROUPS - 1);
    let time = 0;
    for (; at < counterAt; at += 1) {
      const code = key.charCodeAt(at);
      hash = Math.imul(hash ^ code, FNV_PRIME);
      time = (time << 4) | digitOf(code);
    }
    let counter = 0;
    for (; at < key.length; at += 1) {
      const code = key.charCodeAt(at);
      hash = Math.imul(hash ^ code, FNV_PRIME);
      counter = (counter << 4) | digitOf(code);
    }
    this.#time = time;
    this.#counter = counter;
    return hash ^ (hash >>> 15);
  }

  /** Whether the key comes after all keys of its group that were added and not forgotten. */
  get isHighest(): boolean {
    const end = this.#end;
    return end > (this.#highest[this.#group] as number) && end > (this.#highestBefore[this.#group] as number);
  }

  add(): void {
    this.#highest[this.#group] = Math.max(this.#highest[this.#group] as number, this.#end);
  }

  /** Forgets the keys that were added before the previous call. */
  forget(): void {
    const forgotten = this.#highestBefore;
    this.#highestBefore = this.#highest;
    this.#highest = forgotten.fill(-1);
  }

  get #end(): number {
    return (this.#time >>> 0) * COUNTER_RANGE + this.#counter;
  }
}

/** The value of a hexadecimal digit, and an arbitrary value for other characters. */
function digitOf(code: number): number {
  return (code + (code > LAST_DIGIT ? 9 : 0)) & 15;
}
