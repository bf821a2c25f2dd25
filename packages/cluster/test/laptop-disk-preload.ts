// Makes the disk of a node seem to have 240 GiB, of which as many MiB are free as the query of this module's URL says.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const BLOCK_BYTES = 4096;
const free = Number(new URL(import.meta.url).search.slice(1)) * 256;
const stats = { frsize: BLOCK_BYTES, blocks: (240 * 2 ** 30) / BLOCK_BYTES, bfree: free, bavail: free };

Object.assign(fs, { statfsSync: () => stats });
syncBuiltinESMExports();
