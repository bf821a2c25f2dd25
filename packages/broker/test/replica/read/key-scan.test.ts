import { Buffer } from 'node:buffer';
import { setImmediate as turn } from 'node:timers/promises';
import { ManualClock } from '@ledgermq/harness';
import { silentLogger } from '@ledgermq/platform';
import { recordTotalSize } from '@ledgermq/protocol';
import { hashKeyOfAllTopics, KeyIndex, quarantineFolder, type KeyIndexConfig } from '@ledgermq/store';
import { MemoryDisk } from '@ledgermq/store/testing';
import test from 'ava';
import { StoreCounters } from '../../../src/metrics/store-counters.ts';
import type { KeyScanLookup, KeyScanResult } from '../../../src/replica/group-port.ts';
import { KEY_SCHEME, KeySeed, visitKeys } from '../../../src/replica/read/entry-keys.ts';
import { KeyIndexer, keyIndexerDefaults } from '../../../src/replica/read/key-indexer.ts';
import { IndexedKeyReader } from '../../../src/replica/read/key-reader.ts';
import { EntryChain } from '../../machine/entry-chain.ts';

const DIRECTORY = '/key-index';
const SMALL = { entriesPerFile: 8, slotsPerFile: 4 };

/** A log in memory, with its index and its reader. */
class Fixture {
  readonly clock: ManualClock = new ManualClock();
  readonly disk: MemoryDisk = new MemoryDisk();
  readonly chain: EntryChain = new EntryChain();
  readonly counters: StoreCounters = new StoreCounters(this.clock);
  readonly indexer: KeyIndexer;
  /** Addresses whose records never get into memory. */
  readonly lost: Set<number> = new Set();
  reads = 0;
  readonly #reader: IndexedKeyReader;

  constructor(files: Partial<KeyIndexConfig> = SMALL, queryCatchUpBytes = 1e9) {
    const { chain, clock, disk } = this;
    const log = {
      ...{
        entries: () => [],
        firstIndex: () => 1,
        startAddress: () => 0,
        syncedUpTo: () => Promise.resolve(),
      },
      fetchEntry: (_index: number, done: (error: null) => void) => done(null),
      entriesInMemory: (from: number, to: number) => chain.read(from, Math.min(to, from + 1)),
      positionAt: (index: number) => chain.entries[index - 1] ?? { index: 0, term: 0, address: 0, hash: 0 },
    };
    this.indexer = new KeyIndexer(
      { ...keyIndexerDefaults, files, queryCatchUpBytes, querySliceBytes: 1 },
      {
        ...{ disk, directory: DIRECTORY, log, clock, logger: silentLogger, metrics: this.counters },
        appliedIndex: () => chain.entries.length,
        onFatal: (error) => void Promise.reject(error),
      },
    );
    const fetch = (_addresses: readonly number[], done: (error: null) => void): void => done(null);
    this.#reader = new IndexedKeyReader(this.indexer, { readRecord: (at) => this.#record(at), fetch }, clock);
  }

  send(topic: string, properties: Record<string, string>): void {
    this.chain.data([{ topic, uniqKey: `id-${this.chain.entries.length}`, properties }]);
  }

  scan(lookup: Partial<KeyScanLookup> & { readonly key: string }): KeyScanResult {
    const results: (KeyScanResult | null)[] = [];
    const limits = { accepts: () => true, countMax: 100, bytesMax: 1e6 };
    this.#reader.scan({ ...limits, ...lookup }, (found) => results.push(found));
    while (results.length === 0) this.clock.endTurn();
    if (results[0] === null || results[0] === undefined) throw new Error('there is no index');
    return results[0];
  }

  /** The numbers of the entries with the messages of all pages. */
  all(lookup: Parameters<Fixture['scan']>[0]): number[] {
    const found: number[] = [];
    for (let before: number | null = Infinity; before !== null;) {
      const { hits, next } = this.scan({ ...lookup, before });
      found.push(
        ...hits.map((hit) => this.chain.entries.findLastIndex(({ address }) => address < hit.address)),
      );
      before = next;
    }
    return found;
  }

  #record(at: number): Buffer | 'cold' | null {
    this.reads += 1;
    const entry = this.chain.entries.findLast(({ address }) => address < at);
    if (entry === undefined || this.lost.has(at)) return 'cold';
    const from = at - entry.address;
    return entry.frame.subarray(from, from + recordTotalSize(entry.frame, from));
  }
}

test('keys, sharding keys and deduplication keys are found in all topics, on pages of any size', (t) => {
  const fixture = new Fixture();
  fixture.indexer.start();
  fixture.send('A', { KEYS: 'x k' });
  fixture.send('B', { __SHARDINGKEY: 'k' });
  fixture.send('C', { DEDUP_KEY: 'k', __SHARDINGKEY: 'k and more' });
  fixture.send('A', { KEYS: 'k k', __SHARDINGKEY: 'k', DEDUP_KEY: 'k' });
  fixture.send('rmq_sys_wheel_timer', { REAL_TOPIC: 'B', KEYS: 'k' });
  fixture.send('D', { KEYS: 'kk', LEDGERMQ_INPUT: 'k' });
  for (const countMax of [1, 2, 100]) t.deepEqual(fixture.all({ key: 'k', countMax }), [4, 3, 2, 1, 0]);
  t.deepEqual(fixture.all({ key: 'k and more' }), [2]);
  t.deepEqual(fixture.all({ key: 'and' }), []);
  t.deepEqual(fixture.all({ key: 'k', isInput: true }), [5]);
  t.deepEqual(fixture.all({ key: 'k', waitingOnly: true }), [4]);
  fixture.reads = 0;
  t.deepEqual(fixture.all({ key: 'k', topic: 'B' }), [4, 1]);
  t.is(fixture.reads, 2, 'the messages of other topics are not read');
});

test('a sharding key or deduplication key that equals a key has no entry of its own', (t) => {
  const entriesOf = (properties: Record<string, string>): number => {
    const chain = new EntryChain();
    chain.data([{ topic: 'T', uniqKey: 'id', properties }]);
    let count = 0;
    visitKeys(chain.entries[0]!, () => (count += 1));
    return count;
  };
  t.is(entriesOf({ __SHARDINGKEY: 'k' }), entriesOf({}) + 1);
  t.is(entriesOf({ KEYS: 'j k', __SHARDINGKEY: 'k', DEDUP_KEY: 'j' }), entriesOf({ KEYS: 'j k' }));
});

test('a key that shares its slot with a frequent one is still found, in several scans', async (t) => {
  const files = { entriesPerFile: 100_000, slotsPerFile: 2 };
  const fixture = new Fixture(files);
  fixture.send('T', { __SHARDINGKEY: 'rare' });
  const [entry] = fixture.chain.entries;
  const settings = { ...files, scheme: KEY_SCHEME };
  const index = KeyIndex.begin(fixture.disk, DIRECTORY, settings, { index: 0, hash: 0 }, 'gone');
  visitKeys(entry!, (...key) => index.add(...key));
  const hot = hashKeyOfAllTopics(KeySeed.KEY, Buffer.from('hot'), 0, 3);
  for (let at = 0; at < 300_000; at += 1) index.add(hot, 1e6 + at, 0);
  index.complete(entry!);
  await index.checkpoint();
  await index.close();
  fixture.indexer.start();
  t.like(fixture.scan({ key: 'rare' }), { hits: { length: 0 }, next: 1e6 + 300_000 - 262_144 + 1 });
  t.deepEqual(fixture.all({ key: 'rare' }), [0]);
  t.is(fixture.reads, 1);
});

test('the index of an earlier release is rebuilt, and says so until it is whole', async (t) => {
  const fixture = new Fixture(SMALL, 1);
  for (let at = 0; at < 5; at += 1) fixture.send('T', { __SHARDINGKEY: 'k' });
  const old = KeyIndex.begin(fixture.disk, DIRECTORY, SMALL, { index: 0, hash: 0 }, 'gone');
  for (let at = 0; at < 30; at += 1) old.add(at, at, 0);
  old.complete(fixture.chain.entries.at(-1)!);
  await old.checkpoint();
  await old.close();
  fixture.indexer.start();
  t.like(fixture.scan({ key: 'k' }), { hits: { length: 1 }, next: null, gap: 'building' });
  for (let at = 0; at < 20; at += 1) {
    fixture.clock.advance(10);
    await turn();
  }
  t.like(fixture.scan({ key: 'k' }), { hits: { length: 5 }, next: null, gap: null });
  const names = fixture.disk.list(DIRECTORY);
  t.false(
    names.some((name) => name === quarantineFolder || name.endsWith('.retired')),
    names.join(),
  );
});

test('a message that cannot be read is a gap, and hides no other', (t) => {
  const fixture = new Fixture();
  fixture.indexer.start();
  for (let at = 0; at < 3; at += 1) fixture.send('T', { KEYS: 'k' });
  fixture.lost.add(fixture.scan({ key: 'k' }).hits[1]!.address);
  t.like(fixture.scan({ key: 'k' }), { hits: { length: 2 }, gap: 'unreadable' });
});
