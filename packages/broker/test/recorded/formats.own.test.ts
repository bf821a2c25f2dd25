import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { scratchFolder } from '@ledgermq/harness';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { RELEASE } from '../../src/metrics/release.ts';
import { formatsOf, recordFormats, releasesIn, type Formats } from './formats.ts';

const ROOT = fileURLToPath(new URL('../../../../..', import.meta.url));
const FOLDER = fileURLToPath(new URL('../../../testdata/formats', import.meta.url));

function recorded(version: number, folder = FOLDER): Formats {
  return JSON.parse(readFileSync(join(folder, `${version}.json`), 'utf8')) as Formats;
}

const current = await formatsOf(ROOT);

test('no .proto and no file layout has changed without a new cluster version', (t) => {
  t.deepEqual(
    current,
    recorded(ClusterVersion.CURRENT),
    'see "Changing a format" in docs/internals/formats.md',
  );
});

for (let version: number = ClusterVersion.LOWEST; version < ClusterVersion.CURRENT; version += 1) {
  const earlier = recorded(version);

  test(`every field of cluster version ${version} has kept its number and type`, (t) => {
    t.like(current.fields, earlier.fields);
  });

  test(`a file whose layout differs from cluster version ${version} says so in its header`, (t) => {
    const silent = Object.entries(earlier.layouts).filter(([name, { head, digest }]) => {
      const now = current.layouts[name];
      return now?.head === head && now.digest !== digest;
    });
    t.deepEqual(silent, []);
  });
}

test('every release with a recorded data directory is listed with its cluster version', (t) => {
  const beforeFirstRelease = '14dd859';
  const commits = readdirSync(join(FOLDER, '../releases')).map((name) => name.replace(/[-.].*/, ''));
  t.deepEqual([beforeFirstRelease, ...Object.keys(releasesIn(FOLDER))].sort(), [...new Set(commits)].sort());
});

test('only the formats of an unreleased cluster version can be recorded', (t) => {
  const folder = scratchFolder(t);
  cpSync(FOLDER, folder, { recursive: true });
  const released = Math.max(...Object.values(releasesIn(folder)));
  const changed: Formats = { fields: {}, layouts: {} };
  t.throws(() => recordFormats(folder, released, changed), { message: /Raise ClusterVersion.CURRENT/ });
  t.deepEqual(recorded(released, folder), recorded(released));
  recordFormats(folder, released + 1, changed);
  t.deepEqual(recorded(released + 1, folder), changed);
});

test('a node reports the version of its package as its release', (t) => {
  t.like(JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')), {
    version: RELEASE,
  });
});
