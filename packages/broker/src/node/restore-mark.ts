import { Buffer } from 'node:buffer';
import { join } from 'node:path/posix';
import { readContent, readHardState, type Disk } from '@ledgermq/store';
import { BrokerError } from '../errors.ts';
import { Lineage } from '../replica/peers/lineage.ts';
import { replicaFolder } from '../replica/storage/replica-folder.ts';

/** In the data directory of every node of a restored cluster; see `Lineage`. */
export const RESTORE_ID_FILE = 'restore-id';
/** In the data directory until a restore is complete. */
export const RESTORING_FOLDER = 'restore-in-progress';
const FILE_BYTES_MAX = 65_536;

/** Null unless the node belongs to a restored cluster. */
export function readRestoreId(disk: Disk, dataDir: string): string | null {
  return contentOf(disk, join(dataDir, RESTORE_ID_FILE))?.toString().trim() ?? null;
}

/** Atomic, and durable when it returns. */
export function writeRestoreId(disk: Disk, dataDir: string, id: string): void {
  const path = join(dataDir, RESTORE_ID_FILE);
  const file = disk.open(`${path}.new`, 'read-write-create');
  try {
    file.truncateNow(0);
    file.write(Buffer.from(`${id}\n`), 0);
    file.syncNow();
  } finally {
    file.close();
  }
  disk.rename(file.path, path);
  disk.syncDirectoryNow(dataDir);
}

/** @throws BrokerError STORE_FAILED if a restore was interrupted: the groups that it lacks would start empty */
export function requireCompleteRestore(disk: Disk, dataDir: string): void {
  if (disk.exists(join(dataDir, RESTORING_FOLDER)))
    throw new BrokerError('STORE_FAILED', 'its restore is not complete; run `ledgermq restore` again');
}

/** The lineage of the node with this data directory. */
export function lineageIn(disk: Disk, dataDir: string): Lineage {
  const isUsed = (name: string): boolean => {
    const content = contentOf(disk, join(dataDir, name, replicaFolder.hardState));
    return content !== null && readHardState(content)?.memberState !== 'blank';
  };
  const hasData = (): boolean => {
    try {
      return disk.list(dataDir).some(isUsed);
    } catch {
      // What cannot be read may be data.
      return true;
    }
  };
  const save = (id: string): void => writeRestoreId(disk, dataDir, id);
  return new Lineage(readRestoreId(disk, dataDir), { hasData, save });
}

function contentOf(disk: Disk, path: string): Buffer | null {
  return disk.exists(path) ? readContent(disk, path, FILE_BYTES_MAX) : null;
}
