import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import type { DiskFile, OpenMode } from '../../src/disk/disk.ts';
import { StoreError } from '../../src/disk/errors.ts';
import { hashKeyOfAllTopics, hashKeyOfTopic, hashTopic } from '../../src/key-index/key-hash.ts';
import type { KeyIndexConfig } from '../../src/key-index/key-index-config.ts';
import { KeyIndex } from '../../src/key-index/key-index.ts';
import type { KeyQuery } from '../../src/key-index/key-search.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import type { CrashMode } from '../../testing/unsynced-changes.ts';
import { randomFrom } from '../derived-fixture.ts';

const SEED = 1_211;
const DIRECTORY = '/store/keys';
const tiny: Partial<KeyIndexConfig> = {
  slotsPerFile: 3,
  entriesPerFile: 7,
  filesMax: 40,
  queryStepsMax: 10_000,
};
const ALL: KeyQuery = { hash: 0, begin: 0, end: Number.MAX_SAFE_INTEGER, countMax: 64, startAddress: 0 };

function begin(disk: MemoryDisk, settings: Partial<KeyIndexConfig> = tiny): KeyIndex {
  return KeyIndex.begin(disk, DIRECTORY, settings, { index: 0, hash: 0 }, 'doubtful');
}

function reopen(disk: MemoryDisk, settings: Partial<KeyIndexConfig> = tiny): KeyIndex {
  const index = KeyIndex.open(disk, DIRECTORY, settings);
  if (index === null) throw new Error('there is no index');
  return index;
}

function hashOf(topic: string, key: string): number {
  const [topicBytes, keyBytes] = [Buffer.from(topic), Buffer.from(key)];
  return hashKeyOfTopic(hashTopic(topicBytes, 0, topicBytes.length), keyBytes, 0, keyBytes.length);
}

const yes = (): boolean => true;

test('the hash distinguishes topic and key', (t) => {
  t.not(hashOf('T', 'k'), hashOf('T', 'l'));
  t.not(hashOf('T', 'k'), hashOf('U', 'k'));
  t.not(hashOf('ab', 'c'), hashOf('a', 'bc'));
  t.is(hashOf('T', 'k'), hashOf('T', 'k'));
  t.true(hashOf('T', 'k') >= 0 && hashOf('T', 'k') < 2 ** 32);
});

test('consecutive keys share few slots', (t) => {
  const keys = Array.from({ length: 4096 }, (_, i) => `order-${i}`);
  // Each kind of hash has half of the slots.
  const ofTopic = new Set(keys.map((key) => hashOf('T', key) % 8192));
  const ofAll = new Set(keys.map((key) => hashKeyOfAllTopics(0, Buffer.from(key), 0, key.length) % 8192));
  // A random distribution leaves 1/e of the slots empty.
  for (const { size } of [ofTopic, ofAll]) t.true(size > 2_400, String(size));
  t.true(ofTopic.isDisjointFrom(ofAll));
});

test('a label leaves the address whole, and a query can select by it', (t) => {
  const index = begin(new MemoryDisk());
  const addresses = [1, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER];
  for (const [at, address] of addresses.entries()) index.add(5, address, 1_000, 2_047 - at);
  t.deepEqual(index.query({ ...ALL, hash: 5 }, yes), addresses.toReversed());
  t.deepEqual(index.query({ ...ALL, hash: 5, hasLabel: (label) => label === 2_046 }, yes), [2 ** 32 + 1]);
  t.deepEqual(index.query({ ...ALL, hash: 5, before: 2 ** 32 + 1 }, yes), [1]);
});

interface Added {
  readonly hash: number;
  readonly address: number;
  readonly time: number;
}

type Step =
  | { readonly type: 'add'; readonly key: number; readonly time: number; readonly sameMessage: boolean }
  | { readonly type: 'checkpoint' }
  | { readonly type: 'reopen' }
  | { readonly type: 'crash'; readonly mode: CrashMode; readonly during: boolean }
  | { readonly type: 'drop'; readonly share: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      type: fc.constant('add' as const),
      key: fc.nat(6),
      time: fc.integer({ min: 1_000_000, max: 1_090_000 }),
      sameMessage: fc.boolean(),
    }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('checkpoint' as const) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('reopen' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('crash' as const),
      mode: fc.constantFrom<CrashMode>('kill', 'lose', 'tear', 'reorder'),
      during: fc.boolean(),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('drop' as const), share: fc.nat(100) }) },
);

/** The index and a plain reference list; both receive the same operations. */
class Model {
  readonly disk: MemoryDisk = new MemoryDisk();
  index: KeyIndex = begin(this.disk);
  /** Keys by the index of the entry that held them. */
  log: Added[] = [];
  start = 0;

  async run(step: Step, seed: number): Promise<void> {
    const { index, disk } = this;
    switch (step.type) {
      case 'add': {
        const last = this.log.at(-1);
        const address = last === undefined ? 0 : step.sameMessage ? last.address : last.address + 100;
        this.#add({ hash: hashOf('T', String(step.key)), address, time: step.time });
        break;
      }
      case 'checkpoint':
        await index.checkpoint();
        break;
      case 'reopen':
        await index.close();
        this.#goOn();
        break;
      case 'crash':
        if (step.during) void index.checkpoint().catch(() => undefined);
        disk.crash(step.mode, randomFrom(seed));
        await index.close().catch(() => undefined);
        this.#goOn();
        break;
      case 'drop':
        this.start = Math.max(this.start, Math.floor(((this.log.at(-1)?.address ?? 0) * step.share) / 100));
        await index.dropBefore(this.start);
        break;
    }
  }

  /** Newest first, as the index should return them. */
  expected(query: KeyQuery): number[] {
    const addresses = this.log
      .filter(
        ({ hash, address, time }) =>
          hash === query.hash && address >= query.startAddress && time >= query.begin && time <= query.end,
      )
      .map(({ address }) => address);
    return [...new Set(addresses)].reverse().slice(0, query.countMax);
  }

  timeFits(query: KeyQuery): (address: number) => boolean {
    return (address) =>
      this.log.some(
        (one) =>
          one.hash === query.hash &&
          one.address === address &&
          one.time >= query.begin &&
          one.time <= query.end,
      );
  }

  #add(added: Added): void {
    this.log.push(added);
    this.index.add(added.hash, added.address, added.time);
    this.index.complete({ index: this.log.length, hash: this.log.length * 7 });
  }

  /** A restart reapplies everything after the checkpoint. */
  #goOn(): void {
    this.index = reopen(this.disk);
    const { index, hash } = this.index.completeTo;
    if (hash !== index * 7) throw new Error('index and hash do not belong together');
    const rest = this.log.slice(index);
    this.log = this.log.slice(0, index);
    for (const added of rest) this.#add(added);
  }
}

test('results match a simple list after any operations', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), fc.nat(), async (steps, seed) => {
      const model = new Model();
      for (const [i, one] of steps.entries()) await model.run(one, seed + i);
      for (const key of [0, 1, 2, 3, 4, 5, 6, 7]) {
        for (const [begin, end, countMax] of [
          [0, 2e6, 64],
          [1_020_500, 1_060_400, 64],
          [0, 2e6, 3],
        ] as const) {
          const query = { hash: hashOf('T', String(key)), begin, end, countMax, startAddress: model.start };
          t.deepEqual(model.index.query(query, model.timeFits(query)), model.expected(query));
        }
      }
      const faults = [...model.index.verify()].filter(({ fault }) => fault !== null);
      t.deepEqual(faults, []);
      const held = new Set([...model.index.entries()].map(({ address }) => address));
      t.true(model.log.every(({ address }) => address < model.start || held.has(address)));
      await model.index.close();
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test('a checkpoint is restored without later entries', async (t) => {
  const disk = new MemoryDisk();
  const index = begin(disk);
  for (let i = 1; i <= 20; i += 1) {
    index.add(hashOf('T', 'k'), i * 10, 1_000 + i);
    index.complete({ index: i, hash: i });
    if (i === 17) await index.checkpoint();
  }
  disk.crash('lose', randomFrom(1));
  const again = reopen(disk);
  t.deepEqual(again.completeTo, { index: 17, hash: 17 });
  t.deepEqual(
    again.query({ ...ALL, hash: hashOf('T', 'k') }, yes),
    Array.from({ length: 17 }, (_, i) => (17 - i) * 10),
  );
  await again.tidy();
  t.deepEqual(
    disk.list(DIRECTORY).filter((name) => name.endsWith('.retired')),
    [],
  );
});

test('above the limit of files the oldest are deleted, also on disk', async (t) => {
  const disk = new MemoryDisk();
  const index = begin(disk, { ...tiny, filesMax: 3 });
  for (let i = 0; i < 70; i += 1) index.add(hashOf('T', 'k'), i, 1_000);
  await index.dropBefore(0);
  t.is(disk.list(DIRECTORY).filter((name) => name.endsWith('.keys')).length, 2);
  t.is(index.query({ ...ALL, hash: hashOf('T', 'k') }, yes)[0], 69);
  t.is(index.entryCount, 14);
});

test('a query returns at most 64 messages, and checks a limited number of keys', (t) => {
  const index = begin(new MemoryDisk(), { queryStepsMax: 500 });
  for (let i = 0; i < 1_000; i += 1) index.add(hashOf('T', 'k'), i, 1_000);
  t.is(index.query({ ...ALL, hash: hashOf('T', 'k'), countMax: 1_000 }, yes).length, 64);
  let looked = 0;
  const none = index.query({ ...ALL, hash: hashOf('T', 'k') }, () => {
    looked += 1;
    return false;
  });
  t.deepEqual(none, []);
  t.is(looked, 500);
});

test('a long search takes several iterations and misses nothing while keys are added', (t) => {
  const settings = { slotsPerFile: 3, entriesPerFile: 2_500, filesMax: 40 };
  const index = begin(new MemoryDisk(), settings);
  const hash = hashOf('T', 'k');
  const add = (from: number, to: number): void => {
    for (let i = from; i < to; i += 1) index.add(hash, i, 1_000);
  };
  add(0, 9_000);
  const seen: number[] = [];
  const search = index.beginSearch({ ...ALL, hash });
  let turns = 0;
  for (let ended = false; !ended; turns += 1) {
    const before = seen.length;
    ended = index.search(search, (address) => {
      seen.push(address);
      return address % 1_000 === 0;
    });
    t.true(seen.length - before <= 1_024);
    add(9_000 + turns * 500, 9_500 + turns * 500);
  }
  t.true(turns >= 9);
  t.deepEqual(
    seen,
    Array.from({ length: 9_000 }, (_, i) => 8_999 - i),
  );
  t.deepEqual(search.found, [8_000, 7_000, 6_000, 5_000, 4_000, 3_000, 2_000, 1_000, 0]);
});

test('a candidate with another key of the same hash is rejected by its record', (t) => {
  const index = begin(new MemoryDisk());
  for (let i = 0; i < 10; i += 1) index.add(77, i * 10, 1_000);
  t.deepEqual(
    index.query({ ...ALL, hash: 77 }, (address) => address === 30),
    [30],
  );
});

async function filled(): Promise<{ disk: MemoryDisk; names: string[] }> {
  const disk = new MemoryDisk();
  const index = begin(disk);
  for (let i = 1; i <= 17; i += 1) {
    index.add(hashOf('T', `k${i % 3}`), i * 10, 1_000);
    index.complete({ index: i, hash: i });
  }
  await index.checkpoint();
  await index.close();
  return { disk, names: disk.list(DIRECTORY) };
}

test('damage detected while opening is distinguished from a missing index', async (t) => {
  t.is(KeyIndex.open(new MemoryDisk(), DIRECTORY, tiny), null);
  const cases: ((disk: MemoryDisk) => void | Promise<void>)[] = [
    (disk) => disk.remove(`${DIRECTORY}/000000000000001.keys`),
    (disk) => disk.corrupt(`${DIRECTORY}/000000000000003.keys`, 70, Buffer.from([255])),
    (disk) => disk.corrupt(`${DIRECTORY}/000000000000002.keys`, 3, Buffer.from([255])),
    (disk) => disk.corrupt(`${DIRECTORY}/000000000000002.keys`, 64 + 7 * 20 + 12 + 3, Buffer.from([255])),
    (disk) => {
      for (const at of [30, 4096 + 30]) disk.corrupt(`${DIRECTORY}/mark`, at, Buffer.from([255]));
    },
  ];
  for (const damage of cases) {
    const { disk } = await filled();
    await damage(disk);
    const error = t.throws(() => reopen(disk), { instanceOf: StoreError });
    t.is(error.code, 'INDEX_CORRUPT');
    // After the restart nothing is lost, and no old file interferes.
    const index = begin(disk);
    t.is(index.entryCount, 0);
    t.true(disk.list(`${DIRECTORY}/quarantine`).length >= 3);
    index.add(1, 1, 1);
    await index.checkpoint();
  }
  const { disk } = await filled();
  t.throws(() => reopen(disk, { ...tiny, entriesPerFile: 8 }), { code: 'INDEX_CORRUPT' });
});

test('verify finds damage in a full file, and a damaged file never causes an endless query', async (t) => {
  const { disk, names } = await filled();
  t.is(names.filter((name) => name.endsWith('.keys')).length, 3);
  // The link of the last entry of the first file points to that entry itself.
  disk.corrupt(`${DIRECTORY}/000000000000001.keys`, 64 + 6 * 20 + 16, Buffer.from([7, 0, 0, 0]));
  const index = reopen(disk);
  t.deepEqual(
    [...index.verify()].map(({ fault }) => fault === null),
    [false, true, true],
  );
  t.throws(() => index.query({ ...ALL, hash: hashOf('T', 'k1') }, yes), { code: 'INDEX_CORRUPT' });
});

test('a failed write or sync is fatal until the index is opened again', async (t) => {
  const { disk } = await filled();
  const index = reopen(disk);
  disk.addFault({ operation: 'sync', code: 'DISK_FAILED' });
  index.add(1, 1_000, 1);
  index.complete({ index: 18, hash: 18 });
  await t.throwsAsync(index.checkpoint(), { code: 'DISK_FAILED' });
  t.throws(() => index.add(1, 1_001, 1), { code: 'DISK_FAILED' });
  await index.close();
  t.is(reopen(disk).completeTo.index, 17);
});

/** Counts its open files. */
class CountedDisk extends MemoryDisk {
  openFiles = 0;

  override open(path: string, mode: OpenMode): DiskFile {
    const file = super.open(path, mode);
    const close = file.close.bind(file);
    this.openFiles += 1;
    file.close = () => {
      close();
      this.openFiles -= 1;
    };
    return file;
  }
}

test('after a failed checkpoint, close leaves no file open', async (t) => {
  const disk = new CountedDisk();
  const index = begin(disk);
  for (let i = 0; i < 25; i += 1) index.add(i, i, 1_000);
  index.complete({ index: 1, hash: 1 });
  disk.addFault({ operation: 'sync', pathEnd: '.keys', skip: 1, code: 'DISK_FULL' });
  await t.throwsAsync(index.checkpoint());
  await index.close();
  t.is(disk.openFiles, 0);
});

test('an index of a deleted log is replaced without quarantine', async (t) => {
  const { disk } = await filled();
  const index = KeyIndex.begin(disk, DIRECTORY, tiny, { index: 90, hash: 5 }, 'gone');
  t.deepEqual(index.query({ ...ALL, hash: hashOf('T', 'k1') }, yes), []);
  index.add(hashOf('T', 'k1'), 10_000, 1);
  index.complete({ index: 91, hash: 6 });
  await index.checkpoint();
  await index.tidy();
  await index.close();
  t.deepEqual(disk.list(DIRECTORY), ['000000000000001.keys', 'mark']);
  const again = reopen(disk);
  t.deepEqual(again.query({ ...ALL, hash: hashOf('T', 'k1') }, yes), [10_000]);
  t.deepEqual(again.completeTo, { index: 91, hash: 6 });
});

test('only files of the index are removed, whatever the other names are', async (t) => {
  const { disk } = await filled();
  for (const name of ['notes.retired', '1.keys.retired', '000000000000050.keys.retired'])
    disk.open(`${DIRECTORY}/${name}`, 'create').close();
  const index = reopen(disk);
  await index.tidy();
  const names = disk.list(DIRECTORY).filter((name) => name.endsWith('.retired'));
  t.deepEqual(names.sort(), ['1.keys.retired', 'notes.retired']);
  await index.close();
});
