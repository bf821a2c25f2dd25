import { BLOCK_KEYS, type KeyBlock } from './key-block.ts';

/** Each grows by itself, so that no step takes long. The lowest byte of a hash selects one. */
const SHARDS = 256;
/** Shards fill at the same pace. They start with one to two times this size, so that they do not all double in the same turn. */
const CELLS_MIN = 32;
const FREE = 0;

/** A hash table with linear probing. A cell holds the number of a block and a slot in it, plus one. */
interface Shard {
  cells: Uint32Array;
  count: number;
}

/** Finds the latest key with a hash in the blocks of all topics. Its content follows from the blocks, so it is never stored. */
export class KeyIndex {
  readonly #shards: (Shard | undefined)[] = [];
  readonly #blocks: (KeyBlock | undefined)[] = [];
  readonly #numbers = new Map<KeyBlock, number>();
  readonly #freeNumbers: number[] = [];

  find(topicNumber: number, hash: Buffer): { readonly block: KeyBlock; readonly slot: number } | null {
    const shard = this.#shards[hash.readUInt32LE(0) % SHARDS];
    const cell = shard?.cells[this.#seek(shard, topicNumber, hash)] ?? FREE;
    return cell === FREE ? null : { block: this.#blockOf(cell), slot: slotOf(cell) };
  }

  /** The key takes the place of an earlier one with the same hash. */
  add(block: KeyBlock, slot: number): void {
    const shardNumber = block.wordOf(slot) % SHARDS;
    const shard = (this.#shards[shardNumber] ??= {
      cells: new Uint32Array(CELLS_MIN + (shardNumber % CELLS_MIN)),
      count: 0,
    });
    if (4 * shard.count >= 3 * shard.cells.length) this.#resize(shard, 2 * shard.cells.length);
    const at = this.#seek(shard, block.topicNumber, block.hashOf(slot));
    if (shard.cells[at] === FREE) shard.count += 1;
    shard.cells[at] = this.#numberOf(block) * BLOCK_KEYS + slot + 1;
  }

  remove(block: KeyBlock): void {
    const number = this.#numberOf(block);
    for (let slot = 0; slot < block.count; slot += 1) {
      const shard = this.#shards[block.wordOf(slot) % SHARDS] as Shard;
      const at = this.#seek(shard, block.topicNumber, block.hashOf(slot));
      if (shard.cells[at] === number * BLOCK_KEYS + slot + 1) this.#free(shard, at);
    }
    this.#numbers.delete(block);
    this.#blocks[number] = undefined;
    this.#freeNumbers.push(number);
  }

  /** The cell of this key, or the free one that it would get. */
  #seek({ cells }: Shard, topicNumber: number, hash: Buffer): number {
    const word = hash.readUInt32LE(0);
    for (let at = homeOf(word, cells); ; at = (at + 1) % cells.length) {
      const cell = cells[at] as number;
      if (cell === FREE) return at;
      const block = this.#blockOf(cell);
      const slot = slotOf(cell);
      if (block.wordOf(slot) === word && block.topicNumber === topicNumber && block.hashOf(slot).equals(hash))
        return at;
    }
  }

  /** Moves later cells up, so that no search ends early at the gap. */
  #free(shard: Shard, from: number): void {
    const { cells } = shard;
    const { length } = cells;
    let gap = from;
    for (let at = (gap + 1) % length; cells[at] !== FREE; at = (at + 1) % length) {
      const home = homeOf(this.#wordOf(cells[at] as number), cells);
      if ((at - home + length) % length < (at - gap + length) % length) continue;
      cells[gap] = cells[at] as number;
      gap = at;
    }
    cells[gap] = FREE;
    shard.count -= 1;
    if (length >= 2 * CELLS_MIN && 8 * shard.count < length) this.#resize(shard, length / 2);
  }

  #resize(shard: Shard, length: number): void {
    const cells = new Uint32Array(length);
    for (const cell of shard.cells) {
      if (cell === FREE) continue;
      let at = homeOf(this.#wordOf(cell), cells);
      while (cells[at] !== FREE) at = (at + 1) % length;
      cells[at] = cell;
    }
    shard.cells = cells;
  }

  #numberOf(block: KeyBlock): number {
    let number = this.#numbers.get(block);
    if (number === undefined) {
      number = this.#freeNumbers.pop() ?? this.#blocks.length;
      this.#numbers.set(block, number);
      this.#blocks[number] = block;
    }
    return number;
  }

  #blockOf(cell: number): KeyBlock {
    return this.#blocks[Math.floor((cell - 1) / BLOCK_KEYS)] as KeyBlock;
  }

  #wordOf(cell: number): number {
    return this.#blockOf(cell).wordOf(slotOf(cell));
  }
}

function slotOf(cell: number): number {
  return (cell - 1) % BLOCK_KEYS;
}

function homeOf(word: number, cells: Uint32Array): number {
  return (word >>> 8) % cells.length;
}
