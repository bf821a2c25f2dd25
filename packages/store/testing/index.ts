// In-memory disks and key-value stores, and disks with fault injection, for tests and simulation.
export { testDay } from './cases-of-day.ts';
export type { DiskSleep, ReadCost, SyncCost } from './disk-faults.ts';
export { FaultyNodeDisk } from './faulty-node-disk.ts';
export { MemoryDisk } from './memory-disk.ts';
export { MemoryLevel } from './memory-level.ts';
export { memoryParts, type MemoryParts } from './memory-parts.ts';
export { scratchFolder } from './scratch-folder.ts';
export type { CrashMode, CrashRandom } from './unsynced-changes.ts';
