// Conformance suites for implementations of the ports.
export { entriesAfter, logStorageSuite, type LogStorageFixture } from './log-storage-suite.ts';
export { snapshotOf, snapshotStorageSuite, type SnapshotStorageFixture } from './snapshot-storage-suite.ts';
