import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import { basename, dirname, join } from 'node:path/posix';
import { unescape } from 'node:querystring';
import { RaftError, type Entry, type LogIndex } from '@ledgermq/raft';
import { dataLockFolder, type Disk, type DiskFile } from '@ledgermq/store';
import { letterCaseFault } from '@ledgermq/platform';
import { BackupError } from './backup-error.ts';
import { entriesIn } from './entry-stream.ts';
import {
  decodeManifest,
  EMPTY_MANIFEST,
  encodeManifest,
  MANIFEST_BYTES_MAX,
  withGroups,
} from './manifest.ts';
import type { Checked, History, LogFile, Manifest, SnapshotFile } from './manifest.ts';

const MANIFEST = 'manifest.json';
const MANIFEST_DRAFT = 'manifest.json.new';
const GROUPS = 'groups';
const DATA_FILE = /^\d{20}\.(entries|snapshot)$/;
/** What a directory may contain before its first backup. */
const NEUTRAL: readonly string[] = [dataLockFolder, MANIFEST_DRAFT, 'lost+found'];
const READ_BYTES = 1024 * 1024;

/**
 * The files of a backup. A data file is written once and synced before the manifest names it, and the manifest is replaced
 * atomically. So after an interruption the directory has what its manifest says, and at most some files that `sweep` deletes.
 * Whoever changes the directory must hold its lock.
 */
export class BackupDirectory {
  readonly path: string;
  readonly #disk: Disk;
  #manifest: Manifest;

  private constructor(disk: Disk, path: string, manifest: Manifest) {
    this.#disk = disk;
    this.path = path;
    this.#manifest = manifest;
  }

  /** Changes nothing. @throws BackupError */
  static open(disk: Disk, path: string): BackupDirectory {
    const file = join(path, MANIFEST);
    if (!disk.exists(file)) throw new BackupError(`${path} is not a backup: ${file} is missing`);
    const opened = disk.open(file, 'read');
    try {
      if (opened.size() > MANIFEST_BYTES_MAX) throw new BackupError(`${file} is too large for a manifest`);
      const bytes = Buffer.alloc(opened.size());
      const manifest = decodeManifest(bytes.subarray(0, opened.read(bytes, 0)), file);
      return new BackupDirectory(disk, path, withBegunGroups(manifest, disk, join(path, GROUPS)));
    } finally {
      opened.close();
    }
  }

  /** Like `open`, but the directory may be empty or missing. */
  static openOrNew(disk: Disk, path: string): BackupDirectory {
    const found = disk.exists(path) ? disk.list(path).filter((name) => !NEUTRAL.includes(name)) : [];
    if (found.includes(MANIFEST)) return BackupDirectory.open(disk, path);
    if (found.length === 0) return new BackupDirectory(disk, path, EMPTY_MANIFEST);
    throw new BackupError(`${path} has other files, but no ${MANIFEST}; choose a new or empty directory`);
  }

  get manifest(): Manifest {
    return this.#manifest;
  }

  /** Durable when it resolves. */
  async commit(manifest: Manifest): Promise<void> {
    const bytes = encodeManifest(manifest);
    if (bytes.length > MANIFEST_BYTES_MAX)
      throw new BackupError(`${this.path} has too many runs; use --keep, or a new directory`);
    const draft = this.create(join(this.path, MANIFEST_DRAFT));
    try {
      draft.write([bytes]);
      await draft.finish();
    } finally {
      draft.close();
    }
    this.#disk.rename(join(this.path, MANIFEST_DRAFT), join(this.path, MANIFEST));
    await this.#disk.syncDirectory(this.path);
    this.#manifest = manifest;
  }

  logPath(brokerName: string, history: Pick<History, 'number'>, first: LogIndex): string {
    return join(this.#folderOf(brokerName, history), `${String(first).padStart(20, '0')}.entries`);
  }

  snapshotPath(brokerName: string, history: Pick<History, 'number'>, index: LogIndex): string {
    return join(this.#folderOf(brokerName, history), `${String(index).padStart(20, '0')}.snapshot`);
  }

  /** The manifest must not name this file: what an interrupted run has left there is replaced. */
  create(path: string): NewFile {
    this.#requireOwnFolder(dirname(path));
    const folders: string[] = [];
    for (let at = dirname(path); at.length >= this.path.length && !folders.includes(at); at = dirname(at))
      folders.push(at);
    return new NewFile(this.#disk, path, folders);
  }

  /** The entries of a file. Its checksum is compared after the last of them. @throws BackupError */
  async *entries(brokerName: string, history: History, file: LogFile): AsyncGenerator<readonly Entry[]> {
    const path = this.logPath(brokerName, history, file.first);
    try {
      yield* entriesIn(this.#content(path, file));
    } catch (error) {
      throw error instanceof RaftError ? new BackupError(`${path} is damaged: ${error.message}`) : error;
    }
  }

  /** Like `entries`. */
  snapshot(brokerName: string, history: History, file: SnapshotFile): AsyncIterable<Buffer> {
    return this.#content(this.snapshotPath(brokerName, history, file.position.index), file);
  }

  /** Whether all files of a history exist and have their sizes. */
  hasFiles(brokerName: string, history: History): boolean {
    const has = (path: string, bytes: number): boolean => {
      if (!this.#disk.exists(path)) return false;
      const file = this.#disk.open(path, 'read');
      const size = file.size();
      file.close();
      return size === bytes;
    };
    return (
      history.files.every(({ first, bytes }) => has(this.logPath(brokerName, history, first), bytes)) &&
      history.snapshots.every(({ position, bytes }) =>
        has(this.snapshotPath(brokerName, history, position.index), bytes),
      )
    );
  }

  /** Deletes the data files that the manifest does not name. */
  async sweep(): Promise<void> {
    const disk = this.#disk;
    const named = new Set(
      this.#manifest.groups.flatMap(({ brokerName, histories }) =>
        histories.flatMap((history) => [
          ...history.files.map(({ first }) => this.logPath(brokerName, history, first)),
          ...history.snapshots.map(({ position }) => this.snapshotPath(brokerName, history, position.index)),
        ]),
      ),
    );
    const groups = join(this.path, GROUPS);
    for (const name of disk.exists(groups) ? disk.list(groups) : []) {
      if (!/-\d+$/.test(name)) continue;
      const folder = join(groups, name);
      for (const file of disk.list(folder)) {
        if (DATA_FILE.test(file) && !named.has(join(folder, file))) await disk.remove(join(folder, file));
      }
      if (disk.list(folder).length === 0) await disk.removeTree(folder);
    }
  }

  /** On a disk that ignores letter case, two broker groups could overwrite each other's files. */
  #requireOwnFolder(folder: string): void {
    const groups = join(this.path, GROUPS);
    if (dirname(folder) !== groups || !this.#disk.exists(folder)) return;
    const [name, names] = [basename(folder), this.#disk.list(groups)];
    const shared = names.includes(name) ? null : letterCaseFault(name, names);
    if (shared !== null) throw new BackupError(shared);
  }

  #folderOf(brokerName: string, { number }: Pick<History, 'number'>): string {
    return join(this.path, GROUPS, `${encodeURIComponent(brokerName)}-${number}`);
  }

  async *#content(path: string, { bytes, sha256 }: Checked): AsyncGenerator<Buffer> {
    if (!this.#disk.exists(path)) throw new BackupError(`${path} is missing`);
    const file = this.#disk.open(path, 'read');
    try {
      if (file.size() !== bytes)
        throw new BackupError(`${path} is damaged: it has ${file.size()} bytes instead of ${bytes}`);
      const hash = createHash('sha256');
      for (let at = 0; at < bytes; at += READ_BYTES) {
        const buffer = Buffer.allocUnsafe(Math.min(READ_BYTES, bytes - at));
        const part = buffer.subarray(0, await file.readLater(buffer, at));
        hash.update(part);
        yield part;
      }
      if (hash.digest('hex') !== sha256) throw new BackupError(`${path} is damaged: its checksum is wrong`);
    } finally {
      file.close();
    }
  }
}

/** Without an inventory, its folder is the only trace of a group whose first copy was interrupted. */
function withBegunGroups(manifest: Manifest, disk: Disk, groups: string): Manifest {
  if (manifest.inventory !== null || !disk.exists(groups)) return manifest;
  return withGroups(
    manifest,
    disk
      .list(groups)
      .filter((name) => /.-1$/.test(name))
      .map((name) => unescape(name.slice(0, -2))),
  );
}

/** A file that is being written. */
export class NewFile {
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #folders: readonly string[];
  readonly #hash = createHash('sha256');
  #bytes = 0;

  /** @param folders those whose names lead to the file */
  constructor(disk: Disk, path: string, folders: readonly string[]) {
    disk.mkdir(dirname(path));
    this.#disk = disk;
    this.#folders = folders;
    this.#file = disk.open(path, 'read-write-create');
    this.#file.truncateNow(0);
  }

  get bytes(): number {
    return this.#bytes;
  }

  write(parts: readonly Buffer[]): void {
    const data = Buffer.concat(parts);
    this.#file.write(data, this.#bytes);
    this.#hash.update(data);
    this.#bytes += data.length;
  }

  /** Makes content and name durable. */
  async finish(): Promise<Checked> {
    await this.#file.sync();
    for (const folder of this.#folders) await this.#disk.syncDirectory(folder);
    return { bytes: this.#bytes, sha256: this.#hash.digest('hex') };
  }

  close(): void {
    this.#file.close();
  }
}
