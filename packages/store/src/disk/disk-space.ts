import { statfsSync, type StatsFs } from 'node:fs';

export interface DiskSpace {
  readonly freeBytes: number;
  /** Excludes blocks reserved for root, so that free and used bytes add up to it. */
  readonly totalBytes: number;
}

/** The space of the file system that contains a directory. */
export function diskSpaceAt(directory: string): DiskSpace {
  return spaceOf(statfsSync(directory));
}

/** Blocks are counted in `frsize`. `bsize` is the preferred size of a transfer, 256 times as much on Docker Desktop's mounts. */
export function spaceOf({
  frsize,
  blocks,
  bfree,
  bavail,
}: Pick<StatsFs, 'frsize' | 'blocks' | 'bfree' | 'bavail'>): DiskSpace {
  return { freeBytes: bavail * frsize, totalBytes: (blocks - bfree + bavail) * frsize };
}
