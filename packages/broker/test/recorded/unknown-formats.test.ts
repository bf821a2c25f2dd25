import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { NodeDisk, requireKnownFormats } from '@ledgermq/store';
import { realGroup } from '../damage/real-group.ts';
import { digestsIn, findingsIn, unpackRelease } from './release-directory.ts';

type Change = (file: Buffer) => void;

const LATER = 9;

function bigEndian(checksumAt: number, from = 0, versionAt = 5): Change {
  return (file) => {
    file[from + versionAt] = LATER;
    file.writeUInt32BE(crc32(file.subarray(from, from + checksumAt)), from + checksumAt);
  };
}

function littleEndian(checksumAt: number): Change {
  return (file) => {
    file[4] = LATER;
    file.writeUInt32LE(crc32(file.subarray(0, checksumAt)), checksumAt);
  };
}

const snapshotHeader: Change = (file) => bigEndian(56 + file.readUInt32BE(8))(file);
const snapshotContent: Change = (file) => {
  const contentAt = 60 + file.readUInt32BE(8);
  file[contentAt + 4] = LATER;
  file.writeUInt32BE(crc32(file.subarray(contentAt, -4)), file.length - 4);
};

const kinds: readonly (readonly [string, RegExp, Change])[] = [
  ['segment', /\.log$/, bigEndian(60)],
  ['first entry of a segment', /\.log$/, bigEndian(44, 64, 33)],
  ['hard state', /^hard-state$/, bigEndian(508)],
  ['second slot of the hard state', /^hard-state$/, bigEndian(508, 4096)],
  ['durable mark', /durable-mark$/, bigEndian(508)],
  ['snapshot header', /\.snap$/, snapshotHeader],
  ['snapshot content', /\.snap$/, snapshotContent],
  ['number of the derived state', /derived\/current$/, bigEndian(508)],
  ['consume queue', /queue-index\.dat$/, littleEndian(16)],
  ['deduplication window', /uniq-keys/, littleEndian(20)],
  ['key index', /\.keys$/, littleEndian(24)],
  ['mark of the key index', /key-index\/mark$/, bigEndian(508)],
];

function changed(t: ExecutionContext, name: RegExp, change: Change): ReturnType<typeof unpackRelease> {
  const release = unpackRelease(t, 'e2a4339b');
  const paths = Object.keys(release.files).filter((path) => name.test(path) && !path.includes('state-db'));
  const path = join(release.directory, paths.sort().at(-1) ?? '');
  const content = readFileSync(path);
  change(content);
  writeFileSync(path, content);
  return release;
}

async function refusedUnchanged(t: ExecutionContext, root: string, message: RegExp): Promise<void> {
  const directory = join(root, 'n1');
  const before = digestsIn(directory);
  const group = realGroup(root, { brokerName: 'broker-a', ids: ['n1'] });
  await t.throwsAsync(group.open('n1'), { code: 'FORMAT_UNKNOWN', message });
  t.deepEqual(digestsIn(directory), before);
  await t.throwsAsync(findingsIn(directory), { code: 'FORMAT_UNKNOWN', message });
}

for (const [kind, name, change] of kinds) {
  test(`a later version of the ${kind} is refused, and nothing is changed`, async (t) => {
    await refusedUnchanged(t, changed(t, name, change).root, /version 9/);
  });
}

test('a directory from before the first release is refused, and nothing is changed', async (t) => {
  await refusedUnchanged(t, unpackRelease(t, '14dd859').root, /hard-state has another layout/);
});

test('an entry of a later version at the end of the log is not cut off as a torn write', async (t) => {
  const { root, directory } = changed(t, /\.log$/, (file) => {
    const last = file.lastIndexOf('LMQE');
    const entry = Buffer.from(file.subarray(last, last + 48));
    bigEndian(44, 0, 33)(entry);
    entry.copy(file, last);
  });
  const segments = (): unknown =>
    Object.entries(digestsIn(join(directory, 'log'))).filter(([name]) => name !== 'durable-mark');
  const before = segments();
  const group = realGroup(root, { brokerName: 'broker-a', ids: ['n1'] });
  await t.throwsAsync(group.open('n1'), { code: 'FORMAT_UNKNOWN' });
  t.deepEqual(segments(), before);
});

test('a damaged version number is damage, not another version', (t) => {
  for (const [, name] of kinds) {
    const { directory } = changed(t, name, (file) => file.fill(LATER, 4, 6));
    t.notThrows(() => requireKnownFormats(new NodeDisk(), directory));
  }
});
