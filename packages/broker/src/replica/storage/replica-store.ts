import { join } from 'node:path/posix';
import type { Clock, Logger } from '@ledgermq/platform';
import type { LogIndex } from '@ledgermq/raft';
import {
  folderUsage,
  noteDoubt,
  openMemberFiles,
  quarantineFolder,
  renameFormerQuarantine,
  requireKnownFormats,
  SnapshotFiles,
  type DerivedStateConfig,
  type Disk,
  type HardStateFile,
  type ReadTurns,
  type SegmentLog,
  type SegmentLogConfig,
  type StateLevel,
  type StoreMetrics,
} from '@ledgermq/store';
import { quarantineSurplus, type SurplusPorts } from './log-surplus.ts';
import { replicaFolder } from './replica-folder.ts';
import { ReplicaState } from './replica-state.ts';

export interface ReplicaStoreOptions {
  /** Directory of the replica. */
  readonly directory: string;
  readonly log: SegmentLogConfig;
  readonly derived: Partial<DerivedStateConfig>;
  readonly disk: Disk;
  readonly level: (directory: string) => StateLevel;
  readonly clock: Pick<Clock, 'now' | 'immediate'>;
  readonly logger: Logger;
  /** See `ReplicaOptions`. */
  readonly reads?: ReadTurns | undefined;
  /** See `fileOwner`. */
  readonly owner: number;
  /** Damage was detected in derived data that is in use. The process must end; the next start rebuilds the data. */
  readonly onDamage: (error: Error) => void;
  readonly metrics: StoreMetrics & Pick<SurplusPorts, 'surplus'>;
  /** See `ReplicaOptions`. */
  readonly surplusFrom?: LogIndex | null;
}

/** All data of a replica on disk: log, hard state, snapshots and derived state. */
export class ReplicaStore {
  readonly log: SegmentLog;
  readonly hardState: HardStateFile;
  readonly snapshots: SnapshotFiles;
  readonly state: ReplicaState;
  /** Whether the log was found to have lost entries that the derived state or a snapshot contains. */
  readonly logLost: boolean;

  private constructor(parts: Pick<ReplicaStore, 'log' | 'hardState' | 'snapshots' | 'state' | 'logLost'>) {
    this.log = parts.log;
    this.hardState = parts.hardState;
    this.snapshots = parts.snapshots;
    this.state = parts.state;
    this.logLost = parts.logLost;
  }

  /**
   * Opens and recovers all parts. `repair` is called with the log, to fill in missing entries before other parts are
   * opened. If opening fails, everything is closed again.
   */
  static async open(
    options: ReplicaStoreOptions,
    repair: (log: SegmentLog) => Promise<void>,
  ): Promise<ReplicaStore> {
    const { disk, directory, logger, clock, level, metrics } = options;
    requireKnownFormats(disk, directory);
    disk.mkdir(directory);
    for (const folder of ['', ...Object.values(replicaFolder)]) {
      renameFormerQuarantine(disk, join(directory, folder));
    }
    const { log, hardState } = await openMemberFiles({
      disk,
      logDirectory: join(directory, replicaFolder.log),
      hintDirectory: join(directory, replicaFolder.logHints),
      ...(options.reads !== undefined && { reads: options.reads }),
      hardStatePath: join(directory, replicaFolder.hardState),
      config: options.log,
      logger,
      owner: options.owner,
      metrics,
    });
    let logLost = false;
    const loseLog = (): Promise<void> => {
      logLost = true;
      return forget(hardState, logger);
    };
    const undo: (() => void | Promise<void>)[] = [() => log.close(), () => hardState.close()];
    try {
      await repair(log);
      await noteDoubt({ log, hardState });
      const ports = { disk, immediate: (fn: () => void) => clock.immediate(fn), logger, metrics };
      const snapshots = SnapshotFiles.open(ports, join(directory, replicaFolder.snapshots));
      undo.push(() => snapshots.close());
      const { surplusFrom = null } = options;
      if (surplusFrom !== null)
        await quarantineSurplus(surplusFrom, {
          log,
          snapshots,
          clock,
          logger,
          quarantined: () => folderUsage(disk, join(directory, replicaFolder.log, quarantineFolder)),
          surplus: metrics.surplus,
        });
      rejectForeign(snapshots, log);
      // A member with a snapshot is not new, so its log was lost.
      if (hardState.load().memberState === 'blank' && snapshots.list().length > 0) await loseLog();
      const state = await ReplicaState.open({
        directory,
        config: { ...options.derived, owner: options.owner },
        disk,
        level,
        clock,
        logger,
        metrics,
        log,
        snapshots,
        onDamage: options.onDamage,
        onLogBehind: loseLog,
      });
      return new ReplicaStore({ log, hardState, snapshots, state, logLost });
    } catch (error) {
      for (const close of undo.reverse()) await close();
      throw error;
    }
  }

  async close(): Promise<void> {
    try {
      await this.state.close();
    } finally {
      this.snapshots.close();
      await this.hardState.settled();
      this.hardState.close();
      await this.log.close();
    }
  }
}

/** Rejects snapshots that belong to another log: the entry at their position has a different hash. */
function rejectForeign(snapshots: SnapshotFiles, log: SegmentLog): void {
  for (const { position } of [...snapshots.list()]) {
    const held = position.index < log.firstIndex() - 1 ? null : log.positionAt(position.index);
    if (held !== null && held.hash !== position.hash) snapshots.reject(position.index);
  }
}

/** This member may have acknowledged entries that it has lost. It must not vote until it has caught up. */
async function forget(hardState: HardStateFile, logger: Logger): Promise<void> {
  const state = hardState.load();
  if (state.memberState === 'repairing') return;
  hardState.save({ ...state, memberState: 'repairing' });
  await hardState.settled();
  logger.warn(
    'the log lost entries that were already applied, this member will not vote until it has caught up',
    {},
  );
}
