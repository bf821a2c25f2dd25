import { join } from 'node:path/posix';
import type { Clock, Logger } from '@ledgermq/platform';
import {
  openDerivedState,
  openMemberFiles,
  OverlayDisk,
  Quarantine,
  readContent,
  readKeyFileSize,
  readOwner,
  requireKnownFormats,
  segmentLogDefaults,
  SnapshotFiles,
  StoreError,
  type DerivedState,
  type DerivedStateConfig,
  type DerivedStatePorts,
  type Disk,
  type MemberFiles,
  type SegmentLog,
  type StateLevel,
} from '@ledgermq/store';
import { replicaFolder } from '../../replica/storage/replica-folder.ts';
import { derivedSettings } from '../../replica/storage/replica-state.ts';
import { compareStates } from './compare-states.ts';
import { Findings, type Finding, type StorePart, type VerifyProgress } from './findings.ts';
import type { DerivedData } from './derived-data.ts';
import { buildKeyIndex, checkKeyIndex } from './key-index-check.ts';
import { rebuildBase, rebuildState, type RebuildInput } from './rebuilt-state.ts';

export interface VerifyOptions {
  /** Directory of one replica. It must not be in use. */
  readonly directory: string;
  /** A new, empty directory on `disk` for rebuilt data. */
  readonly scratch: string;
  readonly disk: Disk;
  readonly level: (directory: string) => StateLevel;
  /** Copies a state database, because opening it changes its files. */
  readonly copyLevel: (from: string, to: string) => Promise<void>;
  readonly clock: Pick<Clock, 'immediate'>;
  /**
   * Whether to quarantine and rebuild damaged derived data. The log, the hard state and snapshots are never changed.
   */
  readonly repair: boolean;
  readonly onProgress: (progress: VerifyProgress) => void;
}

export interface VerifyReport {
  readonly findings: readonly Finding[];
  /** The parts that were quarantined and rebuilt. */
  readonly repaired: readonly StorePart[];
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Index up to which the state was compared with the log; null if that was impossible. */
  readonly comparedTo: number | null;
}

/**
 * Reads all data of a replica and compares the derived data with the log. Without `repair` nothing on disk is changed:
 * recovery works on copies in memory.
 *
 * Throws DIRECTORY_LOCKED if the directory is in use, FORMAT_UNKNOWN if another release wrote it, and disk errors.
 */
export async function verifyReplica(options: VerifyOptions): Promise<VerifyReport> {
  requireKnownFormats(options.disk, options.directory);
  return new ReplicaVerification(options).run();
}

class ReplicaVerification {
  readonly #options: VerifyOptions;
  readonly #overlay: OverlayDisk;
  /** Closed before a repair, because Windows cannot rename a folder with open files. */
  readonly #derivedOverlay: OverlayDisk;
  readonly #findings: Findings = new Findings();
  readonly #repaired: StorePart[] = [];
  #comparedTo: number | null = null;
  /** Owner of the files according to the hard state file; see `fileOwner`. */
  #owner = 0;
  /** Index of the last entry that is known to be committed. */
  #appliedTo = 0;

  constructor(options: VerifyOptions) {
    this.#options = options;
    this.#overlay = new OverlayDisk(options.disk);
    this.#derivedOverlay = new OverlayDisk(options.disk);
  }

  async run(): Promise<VerifyReport> {
    let files: MemberFiles | null = null;
    let snapshots: SnapshotFiles | null = null;
    try {
      files = await this.#openMemberFiles();
      const { log } = files;
      this.#checkLog(log);
      snapshots = await this.#openSnapshots();
      this.#checkBase(log, snapshots);
      const range = { firstIndex: log.firstIndex(), lastIndex: log.lastPosition().index };
      if (this.#findings.isDamaged('log')) {
        this.#findings.note('state', 'derived data was not compared, because the log is damaged');
      } else if (this.#findings.isDamaged('hard-state')) {
        // The owner of all other files is compared with that of the hard state file.
        this.#findings.note('state', 'derived data was not compared, because its owner is unknown');
      } else {
        const derived = [this.#state(log, snapshots), this.#keyIndex(log)];
        for (const data of derived) await data.check();
        if (this.#options.repair) await this.#repair(derived);
      }
      const { list } = this.#findings;
      return { ...range, findings: list, repaired: this.#repaired, comparedTo: this.#comparedTo };
    } finally {
      snapshots?.close();
      files?.hardState.close();
      await files?.log.close();
      this.#overlay.close();
      this.#derivedOverlay.close();
    }
  }

  async #openMemberFiles(): Promise<MemberFiles> {
    this.#owner = ownerIn(this.#overlay, this.#pathOf('hardState'));
    const files = await openMemberFiles({
      disk: this.#overlay,
      logDirectory: this.#pathOf('log'),
      hardStatePath: this.#pathOf('hardState'),
      config: { ...segmentLogDefaults, tailCacheBytes: 1024 * 1024 },
      logger: this.#loggerFor('log'),
      owner: this.#owner,
    });
    const { found } = files.hardState;
    if (found !== 'sound') this.#findings.damage('hard-state', `the term and vote file is ${found}`);
    return files;
  }

  #checkLog(log: SegmentLog): void {
    const { damage, inDoubt, tornBytes } = log.recovery;
    if (damage !== null) this.#findings.damage('log', damage.message);
    if (inDoubt)
      this.#findings.damage('log', 'the durable mark is lost, so the last acknowledged entry is unknown');
    if (tornBytes > 0)
      this.#findings.note(
        'log',
        `the last ${tornBytes} bytes are incomplete after a crash; the next start truncates them`,
      );
    for (const { afterIndex, beforeIndex } of log.holes) {
      this.#findings.damage('log', `entries between ${afterIndex} and ${beforeIndex} are damaged`);
    }
    if (log.voteFloor.index > 0) {
      const last = log.lastPosition().index;
      this.#findings.damage('log', `it ends at ${last}, but once contained entry ${log.voteFloor.index}`);
    }
    const total = log.endAddress() - log.startAddress();
    let done = 0;
    for (const { fault, bytes } of log.verify()) {
      done += bytes;
      if (fault !== null) this.#findings.damage('log', fault.message);
      this.#options.onProgress({ part: 'log', done, total });
    }
  }

  get #settings(): Partial<DerivedStateConfig> {
    return derivedSettings({ owner: this.#owner });
  }

  async #openSnapshots(): Promise<SnapshotFiles> {
    const ports = { disk: this.#overlay, immediate: this.#immediate, logger: this.#loggerFor('snapshots') };
    const snapshots = SnapshotFiles.open(ports, this.#pathOf('snapshots'));
    const all = [...snapshots.list()];
    for (const [done, { position }] of all.entries()) {
      // A damaged snapshot is logged and disappears from the list.
      await snapshots.verify(position.index);
      this.#options.onProgress({ part: 'snapshots', done: done + 1, total: all.length });
    }
    return snapshots;
  }

  #checkBase(log: SegmentLog, snapshots: SnapshotFiles): void {
    const last = log.lastPosition().index;
    for (const { position } of snapshots.list()) {
      const held = log.positionAt(position.index);
      if (held !== null && held.hash !== position.hash) {
        this.#findings.damage('snapshots', `the snapshot at entry ${position.index} belongs to another log`);
      }
    }
    if (rebuildBase({ log, snapshots }, last) === undefined) {
      this.#findings.damage(
        'snapshots',
        `the log starts at entry ${log.firstIndex()}, and there is no snapshot at or after its start`,
      );
    }
  }

  #state(log: SegmentLog, snapshots: SnapshotFiles): DerivedData {
    return {
      part: 'state',
      folder: 'derived',
      check: () => this.#checkState(log, snapshots),
      prepare: (upTo) => {
        const base = rebuildBase({ log, snapshots }, upTo);
        if (base === undefined) return null;
        const input = this.#rebuildInput(log, snapshots, this.#pathOf('derived'), upTo);
        return async () => (await rebuildState(input, base)).derived.close();
      },
    };
  }

  #keyIndex(log: SegmentLog): DerivedData {
    const { disk } = this.#options;
    const directory = this.#pathOf('keyIndex');
    const onProgress = this.#progressOf('key-index', log);
    const index = (): Omit<Parameters<typeof checkKeyIndex>[0], 'disk' | 'findings'> => {
      return { directory, log, settings: readKeyFileSize(disk, directory) ?? {}, onProgress };
    };
    return {
      part: 'key-index',
      folder: 'keyIndex',
      check: () => checkKeyIndex({ ...index(), disk: this.#derivedOverlay, findings: this.#findings }),
      prepare: (upTo) => () => buildKeyIndex({ ...index(), disk }, upTo),
    };
  }

  async #checkState(log: SegmentLog, snapshots: SnapshotFiles): Promise<void> {
    const { disk } = this.#options;
    const last = log.lastPosition().index;
    this.#appliedTo = Math.min(last, log.markedIndex);
    if (!disk.exists(this.#pathOf('derived'))) {
      this.#findings.note('state', 'it does not exist; the next start creates it');
      return;
    }
    let own: DerivedState | null = null;
    try {
      own = await openDerivedState(await this.#ownPorts(), this.#pathOf('derived'), this.#settings);
      const { appliedIndex } = own;
      if (appliedIndex < log.firstIndex() - 1 || appliedIndex > last) {
        this.#findings.damage('state', `it is complete up to entry ${appliedIndex}, which is not in the log`);
        return;
      }
      this.#appliedTo = appliedIndex;
      await this.#compare(own, log, snapshots);
    } catch (error) {
      if (!(error instanceof StoreError) || !['INDEX_CORRUPT', 'STATE_DB_FAILED'].includes(error.code))
        throw error;
      this.#findings.damage('state', error.message);
    } finally {
      await own?.close();
    }
  }

  async #compare(own: DerivedState, log: SegmentLog, snapshots: SnapshotFiles): Promise<void> {
    const { appliedIndex } = own;
    const base = rebuildBase({ log, snapshots }, appliedIndex);
    if (appliedIndex === 0 || base === undefined) {
      if (appliedIndex > 0)
        this.#findings.note('state', 'it was not compared, because the log has no earlier snapshot');
      return;
    }
    const directory = join(this.#options.scratch, 'rebuilt');
    const input = this.#rebuildInput(log, snapshots, directory, appliedIndex);
    const { derived, fromFirstRelease } = await rebuildState(input, base);
    await derived.close();
    // Opened again to read the rows from disk.
    const rebuilt = await openDerivedState(input.ports, directory, this.#settings);
    try {
      for (const text of await compareStates(own, rebuilt, appliedIndex, fromFirstRelease))
        this.#findings.damage('state', text);
      this.#comparedTo = appliedIndex;
    } finally {
      await rebuilt.close();
    }
  }

  async #repair(derived: readonly DerivedData[]): Promise<void> {
    const { disk, directory } = this.#options;
    this.#derivedOverlay.close();
    const aside = new Quarantine(disk, directory);
    for (const { part, folder, prepare } of derived) {
      if (!this.#findings.isDamaged(part)) continue;
      const rebuild = prepare(this.#appliedTo);
      if (rebuild === null) {
        this.#findings.note(part, 'it was not repaired, because it cannot be rebuilt from this replica');
        continue;
      }
      aside.takeFile(replicaFolder[folder], 'damaged');
      await disk.syncDirectory(directory);
      await rebuild();
      this.#repaired.push(part);
    }
  }

  #rebuildInput(log: SegmentLog, snapshots: SnapshotFiles, directory: string, upTo: number): RebuildInput {
    const { disk, level } = this.#options;
    const ports = { disk, level, immediate: this.#immediate };
    return {
      log,
      snapshots,
      ports,
      directory,
      owner: this.#owner,
      upTo,
      onProgress: this.#progressOf('state', log),
    };
  }

  /** The stored state. Changes go to an overlay in memory and to a copy of the database. */
  async #ownPorts(): Promise<DerivedStatePorts> {
    const { disk, scratch, level, copyLevel } = this.#options;
    const derived = this.#pathOf('derived');
    const copies = join(scratch, 'databases');
    for (const name of disk.list(derived)) {
      const database = join(derived, name, 'state-db');
      if (disk.exists(database)) await copyLevel(database, join(copies, name));
    }
    return {
      disk: this.#derivedOverlay,
      level: (path) => {
        const copy = join(copies, path.split('/').at(-2) ?? '');
        disk.mkdir(copy);
        return level(copy);
      },
      immediate: this.#immediate,
    };
  }

  readonly #immediate = (fn: () => void): void => {
    this.#options.clock.immediate(fn);
  };

  #progressOf(part: StorePart, log: SegmentLog): (index: number) => void {
    const [first, last] = [log.firstIndex(), log.lastPosition().index];
    return (index) => {
      this.#options.onProgress({ part, done: index - first + 1, total: last - first + 1 });
    };
  }

  #pathOf(name: keyof typeof replicaFolder): string {
    return join(this.#options.directory, replicaFolder[name]);
  }

  /** Recovery warnings become notes. Damage is reported in other ways as well, except for snapshots. */
  #loggerFor(part: StorePart): Logger {
    const tell = (text: string, fields: Readonly<Record<string, unknown>> = {}): void => {
      const line = `${text} ${JSON.stringify(fields)}`;
      if (part === 'snapshots') this.#findings.damage(part, line);
      else this.#findings.note(part, line);
    };
    return { debug: () => undefined, info: () => undefined, warn: tell, error: tell };
  }
}

function ownerIn(disk: Disk, path: string): number {
  return disk.exists(path) ? readOwner(readContent(disk, path)) : 0;
}
