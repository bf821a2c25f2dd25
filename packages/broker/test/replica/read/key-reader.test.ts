import { Buffer } from 'node:buffer';
import { ManualClock } from '@ledgermq/harness';
import type { KeySearch } from '@ledgermq/store';
import test from 'ava';
import { encodeHostAddress, readRecords, recordSize, writeRecord } from '@ledgermq/protocol';
import type { KeyLookup, KeyLookupResult } from '../../../src/replica/group-port.ts';
import { IndexedKeyReader } from '../../../src/replica/read/key-reader.ts';

const host = encodeHostAddress('127.0.0.1', 1);
const lookup: KeyLookup = {
  topic: 'T',
  key: 'k',
  uniqKeyOnly: false,
  begin: 0,
  end: 10_000,
  countMax: 64,
  bytesMax: 1_000_000,
};

function record(address: number, keys: string, bodyBytes: number): Buffer {
  const spec = {
    topic: 'T',
    queueId: 0,
    flag: 0,
    sysFlag: 0,
    bornTimestamp: 0,
    bornHost: host,
    storeTimestamp: 5,
    storeHost: host,
    reconsumeTimes: 0,
    preparedTransactionOffset: 0,
    queueOffset: address,
    physicalOffset: address,
    body: Buffer.alloc(bodyBytes),
    properties: `KEYS\u0001${keys}\u0002`,
  };
  const bytes = Buffer.alloc(recordSize(spec));
  writeRecord(bytes, 0, spec);
  return bytes;
}

/** Messages at the addresses 0, 1, 2 ... Those in `warm` are in memory. A fetch keeps only the last one. */
function fixture(
  messages: readonly (readonly [keys: string, bodyBytes: number])[],
  pauses = false,
  isCurrent = true,
): {
  readonly clock: ManualClock;
  readonly warm: Set<number>;
  readonly fetches: (readonly number[])[];
  /** Maximum number of bytes read in one event-loop iteration. */
  readonly turnBytesMax: () => number;
  readonly find: (change?: Partial<KeyLookup>) => { found: KeyLookupResult | null | undefined };
} {
  const clock = new ManualClock();
  const warm = new Set<number>();
  const fetches: (readonly number[])[] = [];
  const stored = messages.map(([keys, bytes], address) => record(address, keys, bytes));
  let turnBytes = 0;
  let most = 0;
  const indexer = {
    last: { timestamp: 5, address: stored.length - 1 },
    identity: null,
    isTrimmed: false,
    catchUp: (ready: (isCurrent: boolean) => void): void => ready(isCurrent),
    beginSearch: (query: Omit<KeySearch['query'], 'startAddress'>): KeySearch => ({
      query: { ...query, startAddress: 0 },
      accept: () => false,
      found: [],
      place: null,
      stepsInTurn: 0,
      stepsLeft: 0,
      lastAddress: -1,
    }),
    search: (walk: KeySearch, accept: (address: number) => boolean): boolean => {
      const { query, found } = walk;
      turnBytes = 0;
      if (pauses && walk.place === null) {
        // The walk pauses before its first candidate, and another reader fills the cache meanwhile.
        walk.place = { file: 0, entry: null };
        warm.clear();
        return false;
      }
      for (let at = stored.length - 1; at >= 0 && found.length < query.countMax; at -= 1)
        if (accept(at)) found.push(at);
      return true;
    },
  };
  const records = {
    readRecord: (address: number): Buffer | 'cold' | null => {
      if (!warm.has(address)) return 'cold';
      turnBytes += stored[address]?.length ?? 0;
      most = Math.max(most, turnBytes);
      return stored[address] ?? null;
    },
    fetch: (addresses: readonly number[], done: (error: Error | null) => void): void => {
      fetches.push(addresses);
      clock.setTimer(1, () => {
        warm.clear();
        warm.add(addresses.at(-1) ?? -1);
        done(null);
      });
    },
  };
  const reader = new IndexedKeyReader(indexer, records, clock);
  return {
    clock,
    warm,
    fetches,
    turnBytesMax: () => most,
    find: (change = {}) => {
      const result: { found: KeyLookupResult | null | undefined } = { found: undefined };
      reader.findByKey({ ...lookup, ...change }, (found) => {
        result.found = found;
      });
      return result;
    },
  };
}

function addressesOf(found: KeyLookupResult | null | undefined): number[] {
  return (found?.records ?? []).flatMap((bytes) => readRecords(bytes).map((one) => one.physicalOffset));
}

test('old messages are fetched, and all are found however few fit in memory', (t) => {
  const { clock, find, fetches } = fixture(
    Array.from({ length: 20 }, (_, i) => [i % 3 === 0 ? 'x' : 'k', 10]),
  );
  const result = find();
  t.is(result.found, undefined, 'nothing is read at once');
  clock.advance(1_000);
  t.deepEqual(
    addressesOf(result.found),
    Array.from({ length: 20 }, (_, i) => i).filter((i) => i % 3 !== 0),
  );
  t.true(fetches.every((addresses) => addresses.length <= 8));
});

test('an older message that would still fit does not replace a newer one', (t) => {
  const { clock, find } = fixture([
    ['k', 10],
    ['k', 5_000],
    ['k', 10],
  ]);
  const result = find({ bytesMax: 1_000 });
  clock.advance(100);
  t.deepEqual(addressesOf(result.found), [2]);
});

test('many large messages with equal hash codes are checked over several iterations', (t) => {
  const messages = Array.from({ length: 200 }, () => ['other', 1_000_000] as const);
  const { clock, find, warm, turnBytesMax } = fixture(messages);
  for (let i = 0; i < 200; i += 1) warm.add(i);
  const result = find();
  t.is(result.found, undefined);
  clock.endTurn();
  t.deepEqual(addressesOf(result.found), []);
  t.true(turnBytesMax() < 10_000_000);
});

test('the number of concurrent searches is limited, and each one gets a result', (t) => {
  const { clock, find, fetches } = fixture([['k', 10]]);
  const results = Array.from({ length: 50 }, () => find());
  t.is(fetches.length, 4);
  clock.advance(1_000);
  t.true(results.every(({ found }) => addressesOf(found).length === 1));
});

test('a search that pauses after a fetch misses no message that is evicted meanwhile', (t) => {
  const { clock, find } = fixture(
    Array.from({ length: 3 }, () => ['k', 10] as const),
    true,
  );
  const result = find();
  for (let turn = 0; turn < 100; turn += 1) {
    clock.advance(1);
    clock.endTurn();
  }
  t.deepEqual(addressesOf(result.found), [0, 1, 2]);
});

test('a result says whether the index has failed to catch up', (t) => {
  for (const isCurrent of [true, false])
    t.is(fixture([], false, isCurrent).find().found?.isBuilding, !isCurrent);
});

test('waiting searches begin a few in each event-loop iteration', (t) => {
  const { clock, find } = fixture([['k', 10]]);
  const results = Array.from({ length: 1_000 }, () => find());
  const ended = (): number => results.filter(({ found }) => found !== undefined).length;
  clock.step(1);
  t.true(ended() <= 24, `${ended()} have ended`);
  clock.endTurn();
  t.is(ended(), 1_000);
});
