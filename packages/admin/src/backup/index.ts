/** Apart from the rest of the package, because it loads the store with its native database. Not part of the public API. */
export { backupChange, type BackupWish } from './back-up.ts';
export { checkBackup, type BackupCheck } from './check.ts';
export { plainly } from './failures.ts';
export type { BackupMachine } from './machine.ts';
export { existingPart } from './restore-checks.ts';
export { restoreChange, type RestoreWish, type RestoreTask } from './restore.ts';
