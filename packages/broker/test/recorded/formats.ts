import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path/posix';
import protobuf from 'protobufjs';
import { silentLogger } from '@ledgermq/platform';
import { allocateFrame, configurationOf, EntryKind, sealEntry } from '@ledgermq/raft';
import {
  KeyIndex,
  openDerivedState,
  openMemberFiles,
  segmentLogDefaults,
  SnapshotFiles,
} from '@ledgermq/store';
import { MemoryDisk, MemoryLevel } from '@ledgermq/store/testing';
import { KeyBlock } from '../../src/machine/tables/deduplication/key-block.ts';

/** What a release writes to disks and to other nodes. */
export interface Formats {
  /** Name and type of each protobuf field and enum value, by message and number. */
  readonly fields: Readonly<Record<string, string>>;
  /** For fixed contents, by kind of file: the first bytes, which hold the version, and a digest of all. */
  readonly layouts: Readonly<Record<string, { readonly head: string; readonly digest: string }>>;
}

const PROTOS = ['packages/broker/src/machine/command.proto', 'packages/raft/src/wire/raft.proto'];
/** A magic number and a version. */
const HEAD_BYTES = 6;

/** @param root of the repository */
export async function formatsOf(root: string): Promise<Formats> {
  const fields = PROTOS.flatMap((path) =>
    fieldsIn(protobuf.parse(readFileSync(join(root, path), 'utf8')).root),
  );
  const layouts = [...(await sampleFiles())].map(([name, bytes]) => {
    const digest = createHash('sha256').update(bytes).digest('hex').slice(0, 16);
    return [name, { head: bytes.toString('hex', 0, HEAD_BYTES), digest }] as const;
  });
  return { fields: Object.fromEntries(fields), layouts: Object.fromEntries(layouts) };
}

/** The highest cluster version of each release. */
export function releasesIn(folder: string): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(join(folder, 'releases.json'), 'utf8')) as Record<string, number>;
}

/** Writes the recording of a cluster version, unless a release has that version. */
export function recordFormats(folder: string, version: number, formats: Formats): void {
  const [release] = Object.entries(releasesIn(folder)).find(([, highest]) => highest >= version) ?? [];
  if (release !== undefined)
    throw new Error(`Release ${release} has cluster version ${version}. Raise ClusterVersion.CURRENT first.`);
  writeFileSync(join(folder, `${version}.json`), `${JSON.stringify(formats, null, 2)}\n`);
}

function fieldsIn(node: protobuf.ReflectionObject): [string, string][] {
  if (node instanceof protobuf.Enum)
    return Object.entries(node.values).map(([name, number]) => [`${node.name}.${number}`, name]);
  const nested = node instanceof protobuf.Namespace ? node.nestedArray.flatMap(fieldsIn) : [];
  if (!(node instanceof protobuf.Type)) return nested;
  const own = node.fieldsArray.map((field): [string, string] => {
    const key = field instanceof protobuf.MapField ? `${field.keyType} to ` : '';
    const label = field.repeated ? 'repeated ' : field.partOf ? 'optional ' : '';
    return [`${node.name}.${field.id}`, `${field.name}: ${label}${key}${field.type}`];
  });
  return [...own, ...nested];
}

/** Writes every kind of file with fixed contents, without the state machine. */
async function sampleFiles(): Promise<Map<string, Buffer>> {
  const disk = new MemoryDisk();
  const level = new MemoryLevel();
  const ports = { disk, level: () => level.connect(), immediate: queueMicrotask, logger: silentLogger };
  disk.mkdir('/n');
  const { log, hardState } = await openMemberFiles({
    ...ports,
    logDirectory: '/n/log',
    hardStatePath: '/n/hard-state',
    config: { ...segmentLogDefaults, tailCacheBytes: 65_536 },
    owner: 7,
  });
  hardState.save({ term: 3, commit: 0, votedFor: 'n2', memberState: 'full' });
  const seal = { kind: EntryKind.Data, index: 1, term: 3, address: 0, prevHash: 0 };
  const entry = sealEntry(allocateFrame(8).fill(5), seal);
  log.append([entry]);
  await log.sync();
  const position = log.lastPosition();
  hardState.close();
  await log.close();

  const derived = await openDerivedState(ports, '/n/derived', { owner: 7, uniqKeyHashSeed: 1 });
  for (let offset = 0; offset < 300; offset += 1)
    derived.consumeQueues.append(0, offset, 100 + offset, 11, 12, 1_000 + offset);
  derived.dedupWindow.insert(1, Buffer.from('key'), 0, 3, 0, 0, 2, 102, 1_002);
  derived.timers.add(5_000, 103, 9);
  await derived.checkpoint({
    appliedIndex: 1,
    puts: [{ key: 'row', value: Buffer.from('value') }],
    deletes: [],
  });
  const snapshots = SnapshotFiles.open(ports, '/n/snapshots');
  await snapshots.take(position, configurationOf(['n1']), derived.exportSnapshot(1));
  const content: Buffer[] = [];
  for await (const part of snapshots.content(1)) content.push(part);
  snapshots.close();
  await derived.close();

  const keys = KeyIndex.begin(
    disk,
    '/n/key-index',
    { slotsPerFile: 4, entriesPerFile: 2 },
    { index: 0, hash: 0 },
    'gone',
  );
  for (const hash of [1, 2, 3]) keys.add(hash, 100 + hash, 1_000 + hash);
  keys.complete(position);
  await keys.close();

  const files = filesIn(disk, '/n');
  return new Map([
    // A snapshot contains the content, whose version is its own.
    ...files.map(([path, bytes]) => [path, path.endsWith('.snap') ? bytes.subarray(0, 40) : bytes] as const),
    ['log entry', Buffer.concat([entry.frame.subarray(32, 34), Buffer.alloc(6), entry.frame])],
    ['snapshot content', Buffer.concat(content)],
    ['state database', await rowsIn(level)],
    ['deduplication keys of a row', keysOfRow()],
  ]);
}

function keysOfRow(): Buffer {
  const block = new KeyBlock(1);
  block.add(
    { hash: Buffer.from('sixteen bytes...'), now: 2 ** 40, windowMs: 5, queueId: 6 },
    2 ** 33,
    2 ** 50,
  );
  return block.keys;
}

function filesIn(disk: MemoryDisk, directory: string): (readonly [string, Buffer])[] {
  return disk.list(directory).flatMap((name) => {
    const path = join(directory, name);
    if (['log', 'derived', '1', 'snapshots', 'key-index', 'quarantine'].includes(name))
      return filesIn(disk, path);
    const file = disk.open(path, 'read');
    const bytes = Buffer.alloc(file.size());
    file.read(bytes, 0);
    return [[path.slice('/n/'.length), bytes] as const];
  });
}

/** The marker comes first, because it has the version. */
async function rowsIn(stored: MemoryLevel): Promise<Buffer> {
  const level = stored.connect();
  await level.open();
  const rows: Buffer[] = [];
  const range = {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    gte: Buffer.of(0),
    lt: Buffer.of(255),
  } as const;
  for await (const [key, value] of level.iterator(range)) {
    if (key.toString() === 'm') rows.unshift(value.subarray(0, 4), Buffer.alloc(4), value);
    else rows.push(key, value);
  }
  await level.close();
  return Buffer.concat(rows);
}
