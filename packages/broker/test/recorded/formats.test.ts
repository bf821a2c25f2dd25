import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { RELEASE } from '../../src/metrics/release.ts';
import { formatsOf, type Formats } from './formats.ts';

function recorded(version: number): Formats {
  const file = new URL(`../../../testdata/formats/${version}.json`, import.meta.url);
  return JSON.parse(readFileSync(file, 'utf8')) as Formats;
}

const current = await formatsOf(fileURLToPath(new URL('../../../../..', import.meta.url)));

test('no .proto and no file layout has changed without a new cluster version', (t) => {
  t.deepEqual(current, recorded(ClusterVersion.CURRENT), 'see "Changing a format" in docs/upgrading.md');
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

test('a node reports the version of its package as its release', (t) => {
  t.like(JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')), {
    version: RELEASE,
  });
});
