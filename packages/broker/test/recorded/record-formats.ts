/*
 * Records the formats of the current cluster version in testdata/formats, for formats.test.ts:
 *
 *   npm run formats [-- --unreleased]
 */
import { existsSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { formatsOf } from './formats.ts';

const file = new URL(`../../../testdata/formats/${ClusterVersion.CURRENT}.json`, import.meta.url);
if (existsSync(file) && !process.argv.includes('--unreleased')) {
  throw new Error(
    `The formats of cluster version ${ClusterVersion.CURRENT} are recorded. Raise ClusterVersion.CURRENT, or add ` +
      '--unreleased if no release has that version yet.',
  );
}
const formats = await formatsOf(fileURLToPath(new URL('../../../../..', import.meta.url)));
writeFileSync(file, `${JSON.stringify(formats, null, 2)}\n`);
