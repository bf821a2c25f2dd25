import { Buffer } from 'node:buffer';
import { join } from 'node:path/posix';
import { crc32 } from 'node:zlib';
import { parsedJson, shape } from '@ledgermq/protocol';
import { dataLockFolder, readContent, type Disk } from '@ledgermq/store';
import { letterCaseFault } from '@ledgermq/platform';
import { BrokerError } from '../errors.ts';
import { replicaFolder } from '../replica/storage/replica-folder.ts';
import { factsIn, type Fact } from './fact.ts';
import type { Service } from './hosting.ts';
import type { FileRecord } from './own-facts.ts';

/** What a node keeps of its cluster. */
export interface StoredState {
  readonly identity: string;
  /** Whether another node has accepted this one. */
  readonly admitted: boolean;
  readonly service: Service;
  readonly file: FileRecord;
  readonly facts: readonly Fact[];
}

/** Whether a node has saved this state. A restore writes one that no node has accepted, and that records no configuration file. */
export function hasRun({ admitted, file }: StoredState): boolean {
  return admitted || Object.keys(file).length > 0;
}

export const STATE_FILE = 'cluster-state.json';
/** An empty file in a data directory whose replicas stay closed; see `ClusterState.yieldTo`. */
export const OTHER_HISTORY_FILE = 'other-history.mark';
const FORMAT = 1;
/** An empty file in the directory of a group that was created at run time. It has no content that could be damaged. */
const MARK = /^incarnation-(\d+)$/;

const { text, flag, natural, object } = shape;
const isEnvelope = object({ format: natural, crc32: natural, state: object({}) });
const isState = object({ identity: text, admitted: flag, service: object({}), file: object({}) });

/** The cluster's state and the directories of the groups in the data directory of a node. */
export class ClusterFiles {
  readonly #disk: Disk;
  readonly #dataDir: string;
  readonly #path: string;

  constructor(disk: Disk, dataDir: string) {
    this.#disk = disk;
    this.#dataDir = dataDir;
    this.#path = join(dataDir, STATE_FILE);
  }

  /**
   * Null if there is no file.
   *
   * @throws BrokerError STORE_FAILED for the file of a later release
   */
  load(): StoredState | 'damaged' | null {
    if (!this.#disk.exists(this.#path)) return null;
    const envelope = parsedJson(readContent(this.#disk, this.#path).toString());
    if (!isEnvelope(envelope)) return 'damaged';
    const {
      format,
      crc32: checksum,
      state,
    } = envelope as { format: number; crc32: number; state: StoredState };
    if (checksumOf(format, JSON.stringify(state)) !== checksum) return 'damaged';
    if (format !== FORMAT)
      throw new BrokerError(
        'STORE_FAILED',
        `"${this.#path}" has format ${format}, of a later release; nothing was changed`,
      );
    return isState(state) ? { ...state, facts: factsIn(state.facts) } : 'damaged';
  }

  /** Keeps a damaged file for inspection. */
  setAside(): void {
    this.#disk.rename(this.#path, `${this.#path}.damaged`);
  }

  /** Replaces the file atomically and durably. Only one call may be in progress. */
  async save(state: StoredState): Promise<void> {
    const json = JSON.stringify(state);
    const draft = this.#disk.open(`${this.#path}.new`, 'read-write-create');
    try {
      draft.truncateNow(0);
      draft.write(
        Buffer.from(`{"format":${FORMAT},"crc32":${checksumOf(FORMAT, json)},"state":${json}}\n`),
        0,
      );
      await draft.sync();
    } finally {
      draft.close();
    }
    this.#disk.rename(draft.path, this.#path);
    await this.#disk.syncDirectory(this.#dataDir);
  }

  hasOtherHistory(): boolean {
    return this.#disk.exists(join(this.#dataDir, OTHER_HISTORY_FILE));
  }

  async noteOtherHistory(): Promise<void> {
    this.#disk.open(join(this.#dataDir, OTHER_HISTORY_FILE), 'read-write-create').close();
    await this.#disk.syncDirectory(this.#dataDir);
  }

  /** The names of the directories that have a log. On a disk that ignores letter case, the lock's file LOG looks like one. */
  replicaDirectories(): string[] {
    return this.#disk.list(this.#dataDir).filter((name) => name !== dataLockFolder && this.hasLog(name));
  }

  hasLog(directory: string): boolean {
    return this.#disk.exists(join(this.#dataDir, directory, replicaFolder.log));
  }

  /**
   * Makes the directory with the name of a group that of this incarnation. The data of an earlier one is moved, never deleted.
   *
   * @returns where it was moved; null if there was none
   * @throws BrokerError STORE_FAILED if the directory is that of a later incarnation, or of another group
   */
  async claim(brokerName: string, incarnation: number): Promise<string | null> {
    const disk = this.#disk;
    const directory = join(this.#dataDir, brokerName);
    const found = this.incarnationIn(brokerName);
    const names = found === null ? [] : disk.list(this.#dataDir);
    const shared = names.includes(brokerName) ? null : letterCaseFault(brokerName, names);
    if (shared !== null) throw new BrokerError('STORE_FAILED', shared);
    if (found === incarnation || (found === null && incarnation === 0)) return null;
    if (found !== null && found > incarnation)
      throw new BrokerError('STORE_FAILED', `"${directory}" belongs to a later group with this name`);
    const moved = found === null ? null : `${directory}.before-${incarnation}`;
    if (moved !== null) disk.rename(directory, moved);
    disk.mkdir(directory);
    disk.open(join(directory, `incarnation-${incarnation}`), 'create').close();
    await disk.syncDirectory(directory);
    await disk.syncDirectory(this.#dataDir);
    return moved;
  }

  /** Null if the directory is missing or empty. */
  incarnationIn(brokerName: string): number | null {
    const directory = join(this.#dataDir, brokerName);
    const names = this.#disk.exists(directory) ? this.#disk.list(directory) : [];
    return names.length === 0 ? null : Math.max(...names.map((name) => Number(MARK.exec(name)?.[1] ?? 0)));
  }
}

function checksumOf(format: number, json: string): number {
  return crc32(`${format} ${json}`);
}
