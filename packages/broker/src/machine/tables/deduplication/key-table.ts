import { Buffer } from 'node:buffer';
import { ledgermq } from '#generated/command.js';
import { OFFSET_ELSEWHERE } from '@ledgermq/protocol';
import { KEY_HASH_BYTES, type RecordKey } from '../../entry-keys.ts';
import type { Encodable, Plain } from '../../proto-fields.ts';
import { changedIf, RowTable, type Commands, type DecodedRow, type Pausing } from '../../table.ts';
import type { Topic, TopicTable } from '../topics.ts';
import { BLOCK_KEYS, firstAddressIn, KeyBlock, type FirstPlace } from './key-block.ts';
import { KeyIndex } from './key-index.ts';

type Row = ledgermq.machine.DeduplicationKeysRow;
type Topics = Pick<TopicTable, 'topic'>;

/** The keys of one incarnation of a topic. */
export interface TopicKeys {
  readonly topic: string;
  readonly topicNumber: number;
  /** Includes expired ones that are not dropped yet. */
  readonly count: number;
  /** The latest expiry of its keys that were dropped early, since this process loaded the table; 0 if there was none. */
  readonly forgottenUntil: number;
}

interface OwnTopicKeys extends TopicKeys {
  count: number;
  forgottenUntil: number;
  /** By the keys of their rows, oldest first. */
  readonly blocks: Map<string, KeyBlock>;
  lastRow: string;
}

/** Rules of the log: the blocks that one command drops, and that one new key displaces. */
const FORGOTTEN_BLOCKS_MAX = 32;
const DISPLACED_BLOCKS_MAX = 2;
const BLOCKS_PER_TURN = 128;

/**
 * The deduplication keys that topics remember, with the place of the first message of each. When it is full, the topic with the most
 * keys loses its oldest, so a busy topic cannot shorten the window of a quiet one. See docs/decisions/0082-deduplication-keys.md.
 */
export class DeduplicationKeyTable extends RowTable<Row> {
  /** Keys that were dropped before their time, since this process started. */
  forgottenEarly = 0;
  /** The topic of the last of those; null if there was none. */
  lastCrowded: string | null = null;
  readonly #countMax: () => number;
  #topics = new Map<number, OwnTopicKeys>();
  /** By the keys of their rows: the log address of the first message. */
  #rows = new Map<string, KeyBlock>();
  #index = new KeyIndex();
  #count = 0;

  readonly commands: Commands<'copyDeduplicationKeys' | 'forgetDeduplicationKeys', { topics: Topics }> = {
    copyDeduplicationKeys: {
      apply: (
        { topicNumber, time: now, hashes, windows, ...command },
        { topics },
        { incarnation: address },
      ) => {
        const topic = topics.topic(command.topic);
        if (topic?.number !== topicNumber || hashes.length !== windows.length * KEY_HASH_BYTES)
          return 'invalid';
        const bytes = Buffer.from(hashes);
        for (const [at, windowMs] of windows.entries()) {
          const key = {
            hash: bytes.subarray(at * KEY_HASH_BYTES, (at + 1) * KEY_HASH_BYTES),
            now,
            windowMs,
            queueId: 0,
          };
          if (this.find(topic, key) === null) this.add(topic, key, OFFSET_ELSEWHERE, address + at, topics);
        }
        return 'changed';
      },
    },
    forgetDeduplicationKeys: {
      apply: ({ topicNumber, time }, { topics }) => {
        let dropped = 0;
        for (; dropped < FORGOTTEN_BLOCKS_MAX && this.hasUseless(topicNumber, time, topics); dropped += 1)
          this.#dropFirst(this.#topics.get(topicNumber) as OwnTopicKeys);
        return changedIf(dropped > 0);
      },
    },
  };

  /** @param countMax must be equal on all replicas */
  constructor(countMax: () => number) {
    super('dedup-keys/', ledgermq.machine.DeduplicationKeysRow, BLOCKS_PER_TURN);
    this.#countMax = countMax;
  }

  get count(): number {
    return this.#count;
  }

  get countMax(): number {
    return this.#countMax();
  }

  all(): Iterable<TopicKeys> {
    return this.#topics.values();
  }

  /** Oldest first. */
  blocksOf({ number }: Pick<Topic, 'number'>): readonly Omit<KeyBlock, 'add'>[] {
    return [...(this.#topics.get(number)?.blocks.values() ?? [])];
  }

  /** Null unless the topic remembers the key at its time. The key of a purged message must not keep out the one that replaces it. */
  find(
    { number, queues }: Pick<Topic, 'number' | 'queues'>,
    { hash, now }: Pick<RecordKey, 'hash' | 'now'>,
  ): FirstPlace | null {
    const found = this.#index.find(number, hash);
    if (found === null || now >= found.block.expiryOf(found.slot)) return null;
    const first = found.block.placeOf(found.slot);
    return first.address < (queues.purge?.before ?? 0) ? null : first;
  }

  /** @param address of the message, which no other key has */
  add({ config, number }: Topic, key: RecordKey, queueOffset: number, address: number, topics: Topics): void {
    const keys = this.#keysOf(config.topicName, number);
    let block = keys.blocks.get(keys.lastRow);
    if (block === undefined || block.count === BLOCK_KEYS)
      this.#addBlock(keys, String(address), (block = new KeyBlock(number)));
    this.willChange(keys.lastRow);
    this.#index.add(block, block.add(key, queueOffset, address));
    keys.count += 1;
    this.#count += 1;
    for (let i = 0; i < DISPLACED_BLOCKS_MAX && this.#count > this.#countMax(); i += 1)
      this.#makeRoom(key.now, topics);
  }

  /** Whether the oldest block of a topic has only expired keys, or the topic is deleted. */
  hasUseless(topicNumber: number, now: number, topics: Topics): boolean {
    const keys = this.#topics.get(topicNumber);
    if (keys === undefined) return false;
    return topics.topic(keys.topic)?.number !== topicNumber || firstOf(keys)[1].expiresAt <= now;
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const firstAddress = ({ keys }: Plain<Row>): number => firstAddressIn(keys);
    const next = yield* this.fill(new DeduplicationKeyTable(this.#countMax), rows, firstAddress);
    return () => {
      this.reset();
      this.#topics = next.#topics;
      this.#rows = next.#rows;
      this.#index = next.#index;
      this.#count = next.#count;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const block = this.#rows.get(key);
    if (block === undefined) return undefined;
    const { topicNumber, keys } = block;
    return { topic: this.#topics.get(topicNumber)?.topic, topicNumber, keys };
  }

  protected addRow({ topic, topicNumber, keys: bytes }: Plain<Row>, key: string): void {
    const keys = this.#keysOf(topic, topicNumber);
    const block = new KeyBlock(topicNumber, bytes);
    this.#addBlock(keys, key, block);
    for (let slot = 0; slot < block.count; slot += 1) this.#index.add(block, slot);
    keys.count += block.count;
    this.#count += block.count;
  }

  protected clear(): void {
    this.#topics = new Map();
    this.#rows = new Map();
    this.#index = new KeyIndex();
    this.#count = 0;
  }

  #keysOf(topic: string, topicNumber: number): OwnTopicKeys {
    let keys = this.#topics.get(topicNumber);
    if (keys === undefined) {
      keys = { topic, topicNumber, count: 0, forgottenUntil: 0, blocks: new Map(), lastRow: '' };
      this.#topics.set(topicNumber, keys);
    }
    return keys;
  }

  #addBlock(keys: OwnTopicKeys, row: string, block: KeyBlock): void {
    keys.blocks.set(row, block);
    keys.lastRow = row;
    this.#rows.set(row, block);
  }

  /** The choice must not depend on the order of the map, which differs after a restore. */
  #makeRoom(now: number, topics: Topics): void {
    let chosen: OwnTopicKeys | null = null;
    let highest = -1;
    for (const keys of this.#topics.values()) {
      const rank = this.hasUseless(keys.topicNumber, now, topics) ? Infinity : keys.count;
      if (rank > highest || (rank === highest && keys.topicNumber < (chosen?.topicNumber ?? 0)))
        [chosen, highest] = [keys, rank];
    }
    if (chosen === null) return;
    const block = this.#dropFirst(chosen);
    if (highest === Infinity) return;
    this.lastCrowded = chosen.topic;
    chosen.forgottenUntil = Math.max(chosen.forgottenUntil, block.expiresAt);
    for (let slot = 0; slot < block.count; slot += 1)
      if (block.expiryOf(slot) > now) this.forgottenEarly += 1;
  }

  #dropFirst(keys: OwnTopicKeys): KeyBlock {
    const [row, block] = firstOf(keys);
    this.willChange(row);
    this.#index.remove(block);
    this.#rows.delete(row);
    keys.blocks.delete(row);
    keys.count -= block.count;
    this.#count -= block.count;
    if (keys.blocks.size === 0) this.#topics.delete(keys.topicNumber);
    return block;
  }
}

function firstOf({ blocks }: OwnTopicKeys): [string, KeyBlock] {
  return blocks.entries().next().value as [string, KeyBlock];
}
