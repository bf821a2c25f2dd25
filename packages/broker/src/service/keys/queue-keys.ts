import type { QueueRead } from '../../replica/group-port.ts';
import { Buffer } from 'node:buffer';
import { LRUCache } from 'lru-cache';
import { recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import type { ServiceContext } from '../common/service-context.ts';
import { keyOf, SHARDING_KEY } from './key-cache.ts';

const BLOCK_OFFSETS = 256;
/** 4 MiB, for half a million messages. */
const BLOCKS_MAX = 2_048;
const UNKNOWN = -1;
const READ_BYTES_MAX = 256 * 1024;
/** What is read in one event-loop iteration at most, and fetched from the disk at once. */
const TURN_BYTES_MAX = 2 * 1024 * 1024;
const FETCHES_MAX = 4;

/** The hash of a message's sharding key, or 0 if it has none. Null if it cannot be read yet; a later call will find it. */
export type KeyLookup = (offset: number) => number | null;

/** Reads the sharding keys of stored messages, and remembers the latest. It never waits for the disk. */
export class QueueKeys {
  readonly #context: ServiceContext;
  readonly #blocks = new LRUCache<string, Float64Array>({ maxSize: BLOCKS_MAX, sizeCalculation: () => 1 });
  /** The blocks that wait for the disk. */
  readonly #fetching = new Set<Float64Array>();
  #turnBytes = 0;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /** The result is valid in this event-loop iteration. */
  of(topic: string, queueId: number): KeyLookup {
    const queue = `${this.#context.replica.topics.topic(topic)?.number}/${queueId}`;
    let last: { readonly start: number; readonly block: Float64Array } | null = null;
    return (offset) => {
      const at = offset % BLOCK_OFFSETS;
      const start = offset - at;
      if (last?.start !== start) last = { start, block: this.#blockNamed(`${queue}/${start}`) };
      const { block } = last;
      if (block[at] === UNKNOWN && this.#turnBytes < TURN_BYTES_MAX)
        this.#read(topic, queueId, offset, block);
      return block[at] === UNKNOWN ? null : (block[at] as number);
    };
  }

  #blockNamed(name: string): Float64Array {
    let block = this.#blocks.get(name);
    if (block === undefined) this.#blocks.set(name, (block = new Float64Array(BLOCK_OFFSETS).fill(UNKNOWN)));
    return block;
  }

  /** Fills a part of the block, from the offset on. */
  #read(topic: string, queueId: number, offset: number, block: Float64Array): void {
    const { replica, clock } = this.#context;
    const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
    const start = offset - (offset % BLOCK_OFFSETS);
    if (offset < minOffset) block[offset - start] = 0;
    if (offset < minOffset || offset >= maxOffset) return;
    const limits = {
      countMax: BLOCK_OFFSETS,
      bytesMax: READ_BYTES_MAX,
      filter: null,
      end: start + BLOCK_OFFSETS,
    };
    const read = replica.queues.read(topic, queueId, offset, limits);
    if (read.type === 'cold') {
      this.#fetch(topic, queueId, offset, block, read);
      return;
    }
    block.fill(0, offset - start, read.nextBeginOffset - start);
    if (read.type !== 'found') return;
    if (this.#turnBytes === 0) clock.immediate(() => void (this.#turnBytes = 0));
    this.#turnBytes += read.bytes;
    const records = Buffer.allocUnsafe(read.bytes);
    read.copyTo(records, 0);
    for (let at = 0; at < records.length; at += recordTotalSize(records, at))
      block[recordQueueOffset(records, at) - start] = keyOf(records, at, SHARDING_KEY);
  }

  /** Only what is fetched last is certain to stay in memory, and only during the callback. So that is the first message. */
  #fetch(
    topic: string,
    queueId: number,
    offset: number,
    block: Float64Array,
    { addresses, sizes }: Extract<QueueRead, { readonly type: 'cold' }>,
  ): void {
    if (this.#fetching.has(block) || this.#fetching.size >= FETCHES_MAX) return;
    const { queues, faults } = this.#context.replica;
    const fetched = (failure: Error | null): void => {
      try {
        if (failure !== null) throw failure;
        this.#read(topic, queueId, offset, block);
      } catch (error) {
        faults.report('key-holds', 'cannot read old messages, retrying later', error);
      }
      this.#fetching.delete(block);
    };
    this.#fetching.add(block);
    const fetchFirstAgain = (): void => {
      try {
        queues.fetch(addresses.slice(0, 1), fetched, sizes);
      } catch (error) {
        // The log may have been closed meanwhile.
        fetched(error as Error);
      }
    };
    queues.fetch(addresses, fetchFirstAgain, sizes);
  }
}
