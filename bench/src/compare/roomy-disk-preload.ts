/**
 * Loaded into the processes of an earlier release, which refuses sends once 90 % of its disk are used. It leaves what other programs
 * have stored out of the disk's size, so that the ratios amount to the limits in bytes of a local cluster. The free space stays true.
 */
import fs, { type StatsFs } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** 15 % of this are the 1 GiB below which a local cluster deletes messages. */
const SIZE_BYTES_MIN = 1024 ** 3 / 0.15;

const { statfsSync } = fs;

function roomyStatfs(...args: Parameters<typeof statfsSync>): ReturnType<typeof statfsSync> {
  const stats = statfsSync(...args);
  if (typeof stats.blocks !== 'number') return stats;
  const { frsize, blocks, bfree, bavail } = stats as StatsFs;
  const size = Math.max(2 * bavail, Math.ceil(SIZE_BYTES_MIN / frsize));
  return Object.assign(stats, { blocks: Math.min(blocks, size + bfree - bavail) });
}

Object.assign(fs, { statfsSync: roomyStatfs });
syncBuiltinESMExports();
