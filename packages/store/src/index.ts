export { StoreError } from './disk/errors.ts';
export type { StoreErrorCode, StoreErrorDetail } from './disk/errors.ts';
export type { Disk, DiskFile, DiskLock, NameSize, OpenMode } from './disk/disk.ts';
export { dataLockFolder, lockDataDirectory } from './disk/data-directory-lock.ts';
export type { DataDirectoryLock } from './disk/data-directory-lock.ts';
export { NodeDisk } from './disk/node-disk.ts';
export { segmentLogDefaults } from './log/config.ts';
export type { SegmentLogConfig } from './log/config.ts';
export { SegmentLog } from './log/segment-log.ts';
export type { RecoveryReport } from './log/recovery/log-recovery.ts';
export { durableMarkFileName, noPosition, readDurableMark } from './log/durable-mark.ts';
export type { LogVerdict } from './log/recovery/log-verify.ts';
export { hardStateFileName } from './log/recovery/log-directory.ts';
export { HardStateFile, readHardState, readOwner } from './votes/hard-state-file.ts';
export type { LogBeside } from './votes/hard-state-file.ts';
export { noteDoubt, openMemberFiles } from './votes/member-files.ts';
export type { MemberFiles, MemberFilesOptions } from './votes/member-files.ts';
export { DerivedState, openDerivedState, replaceDerivedState } from './state/derived-state.ts';
export type { DerivedStatePorts, SnapshotContent } from './state/derived-folder.ts';
export { DerivedExport } from './state/derived-export.ts';
export type { DerivedStateConfig } from './state/derived-config.ts';
export { ConsumeQueueStore } from './consume-queue/consume-queue-store.ts';
export { QueueUnits } from './consume-queue/queue-units.ts';
export { DedupIndex } from './dedup/dedup-index.ts';
export { DedupWindow } from './dedup/dedup-window.ts';
export { TimerIndex } from './timers/timer-index.ts';
export { SnapshotFiles } from './snapshot/snapshot-files.ts';
export type { SnapshotFilesPorts } from './snapshot/snapshot-files.ts';
export { nodeLevel } from './disk/state-db.ts';
export type { StateEntry, StateLevel } from './disk/state-db.ts';

// Derived state: ConsumeQueue, deduplication window, state database, checkpoints.
export { derivedStateDefaults } from './state/derived-config.ts';
export type { CheckpointRequest } from './state/checkpoint.ts';
export type { TimeBoundary } from './consume-queue/queue-search.ts';
export type { StateOperation, StatePut } from './disk/state-db.ts';

export { KEY_QUERY_COUNT_MAX, KeyIndex } from './key-index/key-index.ts';
export type { KeyIndexPosition } from './key-index/key-index.ts';
export type { KeyQuery } from './key-index/key-search.ts';
export type { KeySearch } from './key-index/key-search.ts';
export { keyIndexDefaults } from './key-index/key-index-config.ts';
export type { KeyIndexConfig } from './key-index/key-index-config.ts';
export type { KeyFileVerdict } from './key-index/key-file-verify.ts';
export type { KeyEntry } from './key-index/key-chain.ts';
export { hashKeyOfTopic, hashTopic } from './key-index/key-hash.ts';

export { OverlayDisk } from './disk/overlay-disk.ts';
export { Quarantine, quarantineFolder, renameFormerQuarantine } from './disk/quarantine.ts';
export type { QuarantineReason } from './disk/store-metrics.ts';
export { readKeyFileSize } from './key-index/key-file-size.ts';

export { noStoreMetrics } from './disk/store-metrics.ts';
export type {
  Counter,
  Distribution,
  EventCounter,
  StoreFileKind,
  StoreMetrics,
} from './disk/store-metrics.ts';
export { folderUsage } from './disk/folder-usage.ts';
export type { FolderUsage } from './disk/folder-usage.ts';
