import { resolve } from 'node:path';
import { dirname, join, relative } from 'node:path/posix';
import { system } from '@ledgermq/platform';
import { diskError } from './disk-error.ts';
import type { Disk, DiskLock } from '../src/disk/disk.ts';
import { FaultyDisk, type FaultyDiskOptions } from './faulty-disk.ts';
import { FaultyNodeInode } from './faulty-node-inode.ts';
import { isWithin } from './name-journal.ts';

export interface FaultyNodeDiskOptions extends FaultyDiskOptions {
  /** The underlying disk: a NodeDisk. */
  readonly base: Disk;
  /** An existing directory that contains all paths. Only this disk may change files in it. */
  readonly root: string;
  /**
   * A directory on the same file system, outside the root, created and owned by this disk. Holds deleted and replaced files
   * for as long as a power failure could restore them.
   */
  readonly attic: string;
  /**
   * Whether syncs are passed to the base (default). Power failures are simulated here, so this affects only the duration of
   * syncs.
   */
  readonly syncsBase?: boolean;
}

/**
 * Real files with the faults and crashes of a `MemoryDisk`, for tests. After `crash`, all programs see the files as a power
 * failure could have left them. Operations run on the caller's thread or when `schedule` runs them, so time may be virtual.
 * Unsynced data is held in memory.
 *
 * Crashes do not affect files created by other means (a state database), unless they are opened, renamed or deleted through
 * this disk: they then count as durable.
 */
export class FaultyNodeDisk extends FaultyDisk<FaultyNodeInode> {
  readonly #base: Disk;
  readonly #root: string;
  readonly #attic: string;
  readonly #syncsBase: boolean;
  readonly #locks: Set<DiskLock> = new Set();
  #stowed = 0;
  /** Pending deletions of files that can no longer be restored. */
  readonly #clearing: Set<Promise<void>> = new Set();
  /** All files that have a location, under their name or in the attic. */
  readonly #inodes: Set<FaultyNodeInode> = new Set();
  /** Files without a location that may still be open. */
  readonly #nameless: Set<FaultyNodeInode> = new Set();

  constructor(options: FaultyNodeDiskOptions) {
    super(options);
    this.#base = options.base;
    this.#root = system.withSlashes(resolve(options.root));
    this.#attic = system.withSlashes(resolve(options.attic));
    this.#syncsBase = options.syncsBase ?? true;
    if (isWithin(this.#attic, this.#root)) throw diskError('DISK_FAILED', this.#attic, 'lies in the root');
    this.#base.mkdir(this.#attic);
  }

  override freeBytes(directory: string): number {
    return Math.min(super.freeBytes(directory), this.#base.freeBytes(this.#root));
  }

  override totalBytes(directory: string): number {
    return Math.min(super.totalBytes(directory), this.#base.totalBytes(this.#root));
  }

  lock(directory: string): DiskLock {
    const lock = this.#base.lock(this.nameOf(directory));
    this.#locks.add(lock);
    return {
      release: (): void => {
        lock.release();
        this.#locks.delete(lock);
      },
    };
  }

  /** Releases descriptors and locks, and deletes the attic before it resolves. */
  async close(): Promise<void> {
    this.dropLocks();
    this.#closeFiles();
    await Promise.all(this.#clearing);
    await this.#base.removeTree(this.#attic);
  }

  protected override nameOf(path: string): string {
    const name = system.withSlashes(resolve(path));
    if (!isWithin(name, this.#root)) throw diskError('DISK_FAILED', name, `lies outside of ${this.#root}`);
    return name;
  }

  protected override sizeOf(name: string): number | null {
    const known = super.sizeOf(name);
    if (known !== null || this.hasDirectory(name)) return known;
    const file = this.#base.open(name, 'read');
    try {
      return file.size();
    } finally {
      file.close();
    }
  }

  protected override findForeign(name: string): FaultyNodeInode | null {
    if (!this.#base.exists(name) || this.hasDirectory(name)) return null;
    const file = this.#base.open(name, 'read');
    const inode = this.#inodeAt(name, file.size());
    file.close();
    return inode;
  }

  protected makeFile(name: string): FaultyNodeInode {
    this.#base.open(name, 'create').close();
    return this.#inodeAt(name, 0);
  }

  protected makeDirectory(name: string): void {
    this.#base.mkdir(name);
  }

  protected hasDirectory(name: string): boolean {
    if (this.journal.names.has(name) || !this.#base.exists(name)) return false;
    try {
      this.#base.list(name);
      return true;
    } catch {
      return false;
    }
  }

  protected hasName(name: string): boolean {
    return this.#base.exists(name);
  }

  protected namesIn(directory: string): string[] {
    return this.#base.list(directory);
  }

  protected moveFile(inode: FaultyNodeInode, to: string | null): void {
    if (to === null) {
      this.#stow(inode);
      return;
    }
    const replaced = this.journal.names.get(to);
    if (replaced !== undefined) this.#stow(replaced);
    this.#move(inode, to);
  }

  protected moveDirectory(from: string, to: string | null): void {
    const target = to ?? this.#newPlace();
    this.#base.rename(from, target);
    for (const inode of this.journal.reachable()) {
      if (isWithin(inode.location, from)) inode.location = join(target, relative(from, inode.location));
    }
  }

  protected override syncedDirectory(name: string): void {
    if (this.#syncsBase) this.#base.syncDirectoryNow(name);
    this.#clear();
  }

  protected dropLocks(): void {
    for (const lock of this.#locks) lock.release();
    this.#locks.clear();
  }

  protected showPlatter(): void {
    const { names } = this.journal;
    const places = new Map([...names].map(([name, inode]) => [inode, name]));
    // Moves files out of each other's way first: two files may have to swap places.
    for (const inode of this.#inodes) {
      const isOut = !isWithin(inode.location, this.#root);
      if (!isOut && places.get(inode) !== inode.location) this.#stow(inode);
    }
    for (const [inode, name] of places) {
      if (inode.location === name) continue;
      this.#base.mkdir(dirname(name));
      this.#move(inode, name);
    }
    this.#clear();
    this.#closeFiles();
  }

  #closeFiles(): void {
    for (const inode of [...this.#inodes, ...this.#nameless]) inode.close();
    this.#nameless.clear();
  }

  #inodeAt(name: string, size: number): FaultyNodeInode {
    const inode = new FaultyNodeInode({ disk: this.#base, syncs: this.#syncsBase }, name, size);
    this.#inodes.add(inode);
    return inode;
  }

  #stow(inode: FaultyNodeInode): void {
    this.#move(inode, this.#newPlace());
  }

  #move(inode: FaultyNodeInode, to: string): void {
    this.#base.rename(inode.location, to);
    inode.location = to;
  }

  #newPlace(): string {
    this.#stowed += 1;
    return join(this.#attic, String(this.#stowed));
  }

  /** Deletes files that no name or pending name change refers to. Open files stay readable until they are closed. */
  #clear(): void {
    const reachable = this.journal.reachable();
    for (const inode of this.#inodes) {
      if (reachable.has(inode)) continue;
      this.#inodes.delete(inode);
      inode.hold();
      this.#nameless.add(inode);
      const clearing = this.#base
        .remove(inode.location)
        .catch(() => undefined)
        .finally(() => this.#clearing.delete(clearing));
      this.#clearing.add(clearing);
    }
  }
}
