import { join } from 'node:path/posix';
import { nextTurn } from '@ledgermq/platform';
import { Checkpoint } from './checkpoint.ts';
import type { DerivedStateConfig } from './derived-config.ts';
import { fillFromSnapshot } from './derived-import.ts';
import type { Disk } from '../disk/disk.ts';
import { StoreError } from '../disk/errors.ts';
import { listOf, openParts, type DerivedParts } from './derived-parts.ts';
import { OwnerRows } from './owner-rows.ts';
import { StateDb } from '../disk/state-db.ts';
import type { StateLevel } from '../disk/state-db.ts';
import { noStoreMetrics, type StoreMetrics } from '../disk/store-metrics.ts';

const STATE_DB_DIRECTORY = 'state-db';

export interface DerivedStatePorts {
  readonly disk: Disk;
  /** Creates the database for a directory; `nodeLevel` in production. A directory is never used for two databases. */
  readonly level: (directory: string) => StateLevel;
  /** `Clock.immediate`. */
  readonly immediate: (fn: () => void) => void;
  /**
   * Resolves when the log is durable up to an index: `SegmentLog.syncedUpTo`. Checkpoints wait for it. Without it, the
   * owner must apply only synced entries.
   */
  readonly syncedUpTo?: (index: number) => Promise<void>;
  /** Called when a read finds damage after opening; the read also throws. See `DerivedState.markDamaged`. */
  readonly onDamage?: (error: StoreError) => void;
  readonly metrics?: StoreMetrics;
}

/** The snapshot that replaces the state: its content and its index. */
export interface SnapshotContent {
  readonly index: number;
  readonly content: AsyncIterable<Buffer>;
}

/** The open files and the database of one folder. */
export interface DerivedFolder {
  readonly parts: DerivedParts;
  readonly ownerRows: OwnerRows;
  readonly stateDb: StateDb;
  readonly checkpoint: Checkpoint;
}

/** Opens a folder as of its last checkpoint; a new folder has one at index 0. If it throws, everything is closed again. */
export async function openFolder(
  ports: DerivedStatePorts,
  path: string,
  config: DerivedStateConfig,
): Promise<DerivedFolder> {
  const { disk, immediate, onDamage, metrics = noStoreMetrics } = ports;
  const { syncedUpTo = (): Promise<void> => Promise.resolve() } = ports;
  disk.mkdir(path);
  const undo: (() => void | Promise<void>)[] = [];
  try {
    requireDatabase(disk, path);
    const stateDb = await StateDb.open(ports.level(join(path, STATE_DB_DIRECTORY)), config.owner, () =>
      nextTurn({ immediate }),
    );
    undo.push(() => stateDb.close());
    const restored = await stateDb.load();
    const parts = openParts({ disk, directory: path, config, restored, onDamage });
    for (const part of listOf(parts)) undo.push(() => part.close());
    // The names of the files must be as durable as the checkpoints that will reference them.
    await disk.syncDirectory(path);
    for (const part of listOf(parts)) await part.removeStale();
    const checkpoint = new Checkpoint(
      { parts, stateDb, immediate, syncedUpTo, metrics },
      restored.mark?.appliedIndex ?? 0,
    );
    return { parts, ownerRows: new OwnerRows(restored.entries), stateDb, checkpoint };
  } catch (error) {
    for (const step of undo.reverse()) await step();
    throw error;
  }
}

/** Creates a folder with the state of a snapshot, durable when it resolves. */
export async function buildFromSnapshot(
  ports: DerivedStatePorts,
  path: string,
  config: DerivedStateConfig,
  snapshot: SnapshotContent,
): Promise<DerivedFolder> {
  const folder = await openFolder(ports, path, config);
  try {
    const { index, content } = snapshot;
    await fillFromSnapshot(folder, index, content, () => nextTurn(ports));
    return folder;
  } catch (error) {
    await closeFolder(folder);
    // The caller gets the original error. The next start removes the folder too.
    await ports.disk.removeTree(path).catch(() => undefined);
    throw error;
  }
}

export async function closeFolder({
  parts,
  stateDb,
}: Pick<DerivedFolder, 'parts' | 'stateDb'>): Promise<void> {
  for (const part of listOf(parts)) part.close();
  await stateDb.close();
}

/** Without its file CURRENT, LevelDB treats a folder as new and mixes in the remaining files. Throws INDEX_CORRUPT. */
function requireDatabase(disk: Disk, path: string): void {
  const directory = join(path, STATE_DB_DIRECTORY);
  const names = disk.exists(directory) ? disk.list(directory) : [];
  const file = join(directory, 'CURRENT');
  if (names.some((name) => /^(\d+\.(log|ldb|sst)|MANIFEST-\d+)$/.test(name)) && !names.includes('CURRENT')) {
    throw new StoreError('INDEX_CORRUPT', `${file} is missing`, { file });
  }
}
