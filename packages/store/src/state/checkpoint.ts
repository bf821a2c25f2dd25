import { nextTurn } from '@ledgermq/platform';
import { StoreError } from '../disk/errors.ts';
import type { DerivedPart, PartChanges } from './derived-part.ts';
import { listOf, type DerivedParts } from './derived-parts.ts';
import type { StateDb, StatePut } from '../disk/state-db.ts';
import type { StoreMetrics } from '../disk/store-metrics.ts';

export interface CheckpointPorts {
  readonly parts: DerivedParts;
  readonly stateDb: StateDb;
  /** Calls back after the input of the current event-loop iteration was read: `Clock.immediate`. */
  readonly immediate: (fn: () => void) => void;
  /** See `DerivedStatePorts.syncedUpTo`. */
  readonly syncedUpTo: (index: number) => Promise<void>;
  readonly metrics: StoreMetrics;
}

export interface CheckpointRequest {
  /** Index of the last applied entry at the time of the call. */
  readonly appliedIndex: number;
  /** Changes of the caller's own state since its last request. The buffers must not change until the checkpoint ends. */
  readonly puts: readonly StatePut[];
  /** Keys to delete; applied before the puts. */
  readonly deletes: readonly (Buffer | string)[];
  /**
   * Returns further changes. Called once per event-loop iteration until it returns none. They must reflect the state at the
   * time of the call.
   */
  readonly more?: () => Pick<CheckpointRequest, 'puts' | 'deletes'> | null;
}

/**
 * Makes the derived state durable as of one log index, while later entries are being applied:
 *
 * 1. In the event-loop iteration of the call: record what changed in each part, so that later changes are not included.
 *    Recorded queue entries stay in memory until they are in the file, and never change.
 * 2. Write to the files of the parts, a limited amount per iteration.
 * 3. Sync the files in the thread pool. Nothing durable may reference the new data before that. Also wait until the log
 *    is durable up to the index: the state must never be ahead of a log that lost its unsynced end.
 * 4. Commit one atomic, synced batch to the state database, with appliedIndex, the caller's changes and the rows of the
 *    parts. This is the checkpoint; until here the previous one is intact.
 * 5. Only now release what only the previous checkpoint referenced.
 */
export class Checkpoint {
  readonly #ports: CheckpointPorts;
  readonly #parts: readonly DerivedPart[];
  #appliedIndex: number;
  #running = false;
  #failure: StoreError | null = null;

  /** `appliedIndex`: that of the last committed checkpoint, 0 if there is none. */
  constructor(ports: CheckpointPorts, appliedIndex: number) {
    this.#ports = ports;
    this.#parts = listOf(ports.parts);
    this.#appliedIndex = appliedIndex;
  }

  /** Index of the last committed checkpoint: after a restart the log is replayed from there. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get running(): boolean {
    return this.#running;
  }

  /**
   * Resolves when the checkpoint is durable. LIMIT_EXCEEDED (another one is running) and INDEX_RANGE (the index is below
   * the last one) have no effect. Any other rejection is final: after a crash either the old or the new checkpoint is
   * found, and later calls fail with STORAGE_FAILED.
   */
  async write(request: CheckpointRequest): Promise<void> {
    if (this.#failure !== null) {
      throw new StoreError('STORAGE_FAILED', 'an earlier checkpoint failed', { cause: this.#failure });
    }
    if (this.#running) throw new StoreError('LIMIT_EXCEEDED', 'a checkpoint is already being written');
    const { appliedIndex } = request;
    if (!Number.isSafeInteger(appliedIndex) || appliedIndex < this.#appliedIndex) {
      throw new StoreError('INDEX_RANGE', `a checkpoint at ${appliedIndex} is before ${this.#appliedIndex}`);
    }
    this.#running = true;
    const { metrics } = this.#ports;
    const since = metrics.now();
    try {
      await this.#write(request);
      metrics.checkpointMs.observe(metrics.now() - since);
    } catch (error) {
      this.#failure =
        error instanceof StoreError
          ? error
          : new StoreError('STORAGE_FAILED', 'a checkpoint failed', { cause: error });
      throw this.#failure;
    } finally {
      this.#running = false;
    }
  }

  async #write({ appliedIndex, puts, deletes, more }: CheckpointRequest): Promise<void> {
    const { parts, stateDb, immediate, syncedUpTo, metrics } = this.#ports;
    const since = metrics.now();
    const changes = this.#parts.map((part) => part.noteChanges());
    const keys = parts.dedup.noted;
    const batch = {
      mark: { appliedIndex, dedupWindow: keys },
      puts: [...puts],
      deletes: [...deletes],
    };
    metrics.checkpointPauseMs.observe(metrics.now() - since);
    for (let some = more?.() ?? null; some !== null; some = more?.() ?? null) {
      for (const put of some.puts) batch.puts.push(put);
      for (const key of some.deletes) batch.deletes.push(key);
      await nextTurn({ immediate });
    }
    do {
      await nextTurn({ immediate });
    } while (writeSome(changes));
    await Promise.all([...this.#parts.map((part) => part.sync()), syncedUpTo(appliedIndex)]);
    await stateDb.commit({
      ...batch,
      indexPuts: changes.map((change) => change.puts()),
      indexDeletes: changes.map(({ deletes: keysGone }) => keysGone),
    });
    for (const change of changes) change.committed();
    this.#appliedIndex = appliedIndex;
    if (parts.dedup.window.closeFormerFiles()) await parts.dedup.removeStale();
  }
}

/** False when no part has anything left to write. */
function writeSome(changes: readonly PartChanges[]): boolean {
  let left = false;
  for (const change of changes) if (change.writeSome()) left = true;
  return left;
}
