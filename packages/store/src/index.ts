export { ConsumeQueueStore } from './consume-queue/consume-queue-store.ts';
export { QueueUnits } from './consume-queue/queue-units.ts';
export { DedupWindow } from './dedup/dedup-window.ts';
export { Ballast } from './disk/ballast.ts';
export { dataLockFolder, lockDataDirectory, likelyHolderOf } from './disk/data-directory-lock.ts';
export { syncDirectoryNow } from './disk/directory-sync.ts';
export { diskSpaceAt } from './disk/disk-space.ts';
export type { Disk, DiskFile, DiskLock } from './disk/disk.ts';
export { StoreError } from './disk/errors.ts';
export { readContent, withFile } from './disk/file-use.ts';
export { folderUsage, type FolderUsage } from './disk/folder-usage.ts';
export { NodeDisk } from './disk/node-disk.ts';
export { OverlayDisk } from './disk/overlay-disk.ts';
export { Quarantine, quarantineFolder, renameFormerQuarantine } from './disk/quarantine.ts';
export { ReadBudget, type ReadTurns } from './disk/read-budget.ts';
export { nodeLevel, type StateEntry, type StateLevel } from './disk/state-db.ts';
export {
  noStoreMetrics,
  type QuarantineReason,
  type Counter,
  type EventCounter,
  type StoreFileKind,
  type StoreMetrics,
} from './disk/store-metrics.ts';
export { requireKnownFormats } from './file-formats.ts';
export { KEY_LABELS, type KeyEntry } from './key-index/key-chain.ts';
export { readKeyFileSize } from './key-index/key-file-size.ts';
export { hashKeyOfAllTopics, hashKeyOfTopic, hashTopic } from './key-index/key-hash.ts';
export { keyIndexDefaults, type KeyIndexConfig } from './key-index/key-index-config.ts';
export { KeyIndex, type KeyIndexPosition } from './key-index/key-index.ts';
export type { KeyQuery, KeySearch } from './key-index/key-search.ts';
export { segmentLogDefaults, type SegmentLogConfig } from './log/config.ts';
export { durableMarkFileName, noPosition, readDurableMark } from './log/durable-mark.ts';
export { hardStateFileName } from './log/recovery/log-directory.ts';
export { LogSalvage } from './log/recovery/log-salvage.ts';
export { SegmentLog } from './log/segment-log.ts';
export { SnapshotFiles } from './snapshot/snapshot-files.ts';
export type { DerivedStateConfig } from './state/derived-config.ts';
export { DerivedExport } from './state/derived-export.ts';
export type { DerivedStatePorts, SnapshotContent } from './state/derived-folder.ts';
export { DerivedState, openDerivedState, replaceDerivedState } from './state/derived-state.ts';
export { TimerIndex } from './timers/timer-index.ts';
export { HardStateFile, readHardState, readOwner } from './votes/hard-state-file.ts';
export { noteDoubt, openMemberFiles, type MemberFiles } from './votes/member-files.ts';
export type { Thinning } from './snapshot/snapshot-thinning.ts';
