import { nextTurn } from '@ledgermq/platform';
import type { Checkpoint, CheckpointRequest } from './checkpoint.ts';
import { derivedStateDefaults } from './derived-config.ts';
import type { DerivedStateConfig } from './derived-config.ts';
import { DerivedDirectory } from './derived-directory.ts';
import { DerivedExport } from './derived-export.ts';
import { buildFromSnapshot, closeFolder, openFolder } from './derived-folder.ts';
import type { DerivedFolder, DerivedStatePorts, SnapshotContent } from './derived-folder.ts';
import type { DerivedPart } from './derived-part.ts';
import { listOf, sectionsOf } from './derived-parts.ts';
import type { Disk, DiskLock } from '../disk/disk.ts';
import { StoreError } from '../disk/errors.ts';
import type { ConsumeQueueStore } from '../consume-queue/consume-queue-store.ts';
import type { StateEntry } from '../disk/state-db.ts';
import type { DedupWindow } from '../dedup/dedup-window.ts';
import type { TimerIndex } from '../timers/timer-index.ts';

interface DerivedOpening {
  readonly ports: DerivedStatePorts;
  readonly config: DerivedStateConfig;
  readonly lock: DiskLock;
  readonly directory: DerivedDirectory;
}

/**
 * All state derived from the log, as of the last checkpoint when opened. The owner applies the entries after
 * `appliedIndex`, requests a checkpoint when `needsCheckpoint` is true (or by its own criteria), and applies nothing while
 * `mustWait` is true.
 */
export class DerivedState {
  readonly consumeQueues: ConsumeQueueStore;
  readonly dedupWindow: DedupWindow;
  readonly timers: TimerIndex;
  readonly #folder: DerivedFolder;
  readonly #parts: readonly DerivedPart[];
  readonly #checkpoint: Checkpoint;
  readonly #opening: DerivedOpening;
  #pending: Promise<void> = Promise.resolve();
  readonly #cleaning: Promise<void>;
  #closed = false;

  constructor(opening: DerivedOpening, folder: DerivedFolder) {
    this.#opening = opening;
    // Deleting large files takes a long time. The next start repeats it if it fails or is interrupted.
    this.#cleaning = opening.directory.removeOthers().catch(() => undefined);
    this.#folder = folder;
    this.#parts = listOf(folder.parts);
    this.consumeQueues = folder.parts.queues.store;
    this.dedupWindow = folder.parts.dedup.window;
    this.timers = folder.parts.timers.index;
    this.#checkpoint = folder.checkpoint;
  }

  /** Index of the last durable checkpoint. The log is replayed from there; earlier entries may be deleted. */
  get appliedIndex(): number {
    return this.#checkpoint.appliedIndex;
  }

  /**
   * The owner's records, in key order, as of opening. Returned only once, because the owner converts them and a second copy
   * would waste memory.
   */
  takeEntries(): readonly StateEntry[] {
    return this.#folder.ownerRows.take();
  }

  get checkpointRunning(): boolean {
    return this.#checkpoint.running;
  }

  /** Whether a limit on the size of a checkpoint is close. */
  get needsCheckpoint(): boolean {
    for (const part of this.#parts) if (part.needsCheckpoint) return true;
    return false;
  }

  /** While true, no entry may be applied until a checkpoint started after `needsCheckpoint` is complete. */
  get mustWait(): boolean {
    for (const part of this.#parts) if (part.mustWait) return true;
    return false;
  }

  /** See `Checkpoint.write`. */
  checkpoint(request: CheckpointRequest): Promise<void> {
    if (this.#closed) return Promise.reject(new StoreError('STORAGE_FAILED', 'the derived state is closed'));
    const written = this.#checkpoint.write(request);
    if (this.#checkpoint.running) this.#pending = written;
    return written;
  }

  /**
   * The state as of the last checkpoint, which must be at `index`, as the content of a snapshot. Must be called in the
   * event-loop iteration in which that checkpoint resolved. Entries can be applied and checkpoints written meanwhile,
   * within the limits of `mustWait`. Throws INDEX_RANGE for another index, LIMIT_EXCEEDED while a checkpoint is being
   * written.
   */
  exportSnapshot(index: number): DerivedExport {
    const { appliedIndex } = this.#checkpoint;
    if (this.#closed) throw new StoreError('STORAGE_FAILED', 'the derived state is closed');
    if (this.checkpointRunning) throw new StoreError('LIMIT_EXCEEDED', 'a checkpoint is being written');
    if (appliedIndex !== index) {
      throw new StoreError('INDEX_RANGE', `the last checkpoint is at ${appliedIndex}, not at ${index}`);
    }
    const { immediate, onDamage } = this.#opening.ports;
    return new DerivedExport({
      onDamage,
      appliedIndex,
      sections: sectionsOf([...this.#parts, this.#folder.ownerRows]),
      content: () => this.#folder.stateDb.contentNow(),
      otherRowsCheck: this.#folder.stateDb.timersCheck,
      owner: this.#opening.config.owner,
      turn: () => nextTurn({ immediate }),
    });
  }

  /**
   * The differences between the parts and those of a state rebuilt from the log. Data that snapshots contain is not
   * compared completely.
   */
  differences(rebuilt: DerivedState): readonly string[] {
    return this.#parts.flatMap((part, i) => part.differences(rebuilt.#parts[i] as DerivedPart));
  }

  /**
   * Replaces this state with that of a snapshot. The new state is built separately and activated atomically, so a crash
   * leaves one of the two. Returns the new state, which takes over the directory; this object is closed. Rejects with
   * SNAPSHOT_CORRUPT, without any change, if the content is invalid.
   */
  async importSnapshot(snapshot: SnapshotContent): Promise<DerivedState> {
    const { ports, config, directory, lock } = this.#opening;
    if (this.#closed) throw new StoreError('STORAGE_FAILED', 'the derived state is closed');
    const next = await directory.next();
    const folder = await buildFromSnapshot(ports, next.path, config, snapshot);
    try {
      await this.#end();
      await directory.switchTo(next.number);
    } catch (error) {
      await closeFolder(folder);
      lock.release();
      throw error;
    }
    return new DerivedState(this.#opening, folder);
  }

  /**
   * Called after a read found damage: the next `openDerivedState` throws INDEX_CORRUPT until the state was replaced.
   * Durable when it returns; blocking.
   */
  markDamaged(): void {
    this.#opening.directory.markDamaged();
  }

  /** Resolves when obsolete states have been deleted. Optional. */
  settled(): Promise<void> {
    return this.#cleaning;
  }

  /** Idempotent. Waits for a running checkpoint, but does not start one. */
  async close(): Promise<void> {
    if (this.#closed) return;
    try {
      await this.#end();
    } finally {
      this.#opening.lock.release();
    }
  }

  /** Closes everything except the lock. */
  async #end(): Promise<void> {
    this.#closed = true;
    // The requester of the checkpoint gets the error.
    await this.#pending.catch(() => undefined);
    await closeFolder(this.#folder);
  }
}

/**
 * Opens the derived state in its own directory, as of its last checkpoint; a new one starts at index 0. Throws
 * INDEX_CORRUPT if a file that the checkpoint references is missing, short or damaged: the directory is then unusable, and
 * `replaceDerivedState` must rebuild the state. Also throws CONFIG_INVALID, DIRECTORY_LOCKED, STATE_DB_FAILED and disk
 * errors.
 */
export async function openDerivedState(
  ports: DerivedStatePorts,
  directory: string,
  settings: Partial<DerivedStateConfig> = {},
): Promise<DerivedState> {
  return withLock(ports, directory, settings, openCurrent, (disk, path) => DerivedDirectory.open(disk, path));
}

/**
 * Quarantines the content of the directory and creates a new state, from a snapshot or empty at index 0. A crash leaves the
 * old directory, or an empty state that must be replaced again.
 */
export async function replaceDerivedState(
  ports: DerivedStatePorts,
  directory: string,
  settings: Partial<DerivedStateConfig>,
  snapshot: SnapshotContent | null,
): Promise<DerivedState> {
  const begin = async (opening: DerivedOpening): Promise<DerivedState> => {
    if (snapshot === null) return openCurrent(opening);
    const next = await opening.directory.next();
    const folder = await buildFromSnapshot(ports, next.path, opening.config, snapshot);
    try {
      await opening.directory.switchTo(next.number);
    } catch (error) {
      await closeFolder(folder);
      throw error;
    }
    return new DerivedState(opening, folder);
  };
  return withLock(ports, directory, settings, begin, (disk, path) =>
    DerivedDirectory.replace(disk, path, ports.metrics),
  );
}

async function withLock(
  ports: DerivedStatePorts,
  path: string,
  settings: Partial<DerivedStateConfig>,
  open: (opening: DerivedOpening) => Promise<DerivedState>,
  find: (disk: Disk, path: string) => DerivedDirectory,
): Promise<DerivedState> {
  const config = { ...derivedStateDefaults, ...settings };
  requireLittleEndian();
  const { disk } = ports;
  disk.mkdir(path);
  const lock = disk.lock(path);
  try {
    return await open({ ports, config, lock, directory: find(disk, path) });
  } catch (error) {
    lock.release();
    throw error;
  }
}

async function openCurrent(opening: DerivedOpening): Promise<DerivedState> {
  const { ports, config, directory } = opening;
  return new DerivedState(opening, await openFolder(ports, directory.current, config));
}

/** The flat files contain words in memory layout, low byte first. */
function requireLittleEndian(): void {
  if (new Uint8Array(new Uint32Array([1]).buffer)[0] !== 1) {
    throw new StoreError('CONFIG_INVALID', 'the store runs on little-endian machines only');
  }
}
