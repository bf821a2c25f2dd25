import { dirname, join, normalize } from 'node:path/posix';
import { system } from '@ledgermq/platform';
import { diskError } from './disk-error.ts';
import {
  DiskFaults,
  type DiskDelay,
  type DiskFault,
  type DiskOperation,
  type DiskSleep,
  type ReadCost,
  type SyncCost,
} from './disk-faults.ts';
import type { Disk, DiskFile, DiskLock, NameSize, OpenMode } from '../src/disk/disk.ts';
import { StoreError } from '../src/disk/errors.ts';
import { FaultyFile, type FaultyFileHost, type FaultyInode } from './faulty-file.ts';
import { MemoryProcess } from './memory-process.ts';
import { isWithin, NameJournal } from './name-journal.ts';
import type { CrashMode, CrashRandom } from './unsynced-changes.ts';

export interface FaultyDiskOptions {
  /** Total file size at which writes start to fail with DISK_FULL (default: no limit). */
  readonly capacityBytes?: number;
  /** Runs the completion of work that a real disk does in the thread pool (default: a microtask). */
  readonly schedule?: (complete: () => void) => void;
  /** Required only for delays. */
  readonly sleep?: DiskSleep;
}

/**
 * A disk with fault injection that gives the guarantees of a real disk and no more: `crash` may lose, tear or reorder
 * unsynced data; a name is durable only after a sync of its directory; name changes reach the disk in order, as in a
 * journalling file system. Directories need no sync. Deterministic: all choices come from the random source passed to
 * `crash`, and work off the event loop completes when `schedule` runs it.
 *
 * Subclasses determine where the files are: in memory or in a real file system.
 */
export abstract class FaultyDisk<Inode extends FaultyInode> implements Disk {
  protected readonly journal: NameJournal<Inode> = new NameJournal<Inode>();
  readonly #faults: DiskFaults;
  readonly #schedule: (complete: () => void) => void;
  #capacityBytes: number;
  /** Total file size; null if it must be recalculated. */
  #usedBytes: number | null = null;
  /** Incremented by each crash; invalidates handles and pending work of earlier process lifetimes. */
  #life = 0;

  constructor(options: FaultyDiskOptions) {
    this.#capacityBytes = options.capacityBytes ?? Number.MAX_SAFE_INTEGER;
    this.#schedule = options.schedule ?? queueMicrotask;
    this.#faults = new DiskFaults(options.sleep ?? null);
  }

  open(path: string, mode: OpenMode): DiskFile {
    const name = this.nameOf(path);
    this.#begin('open', name);
    let inode = this.#find(name);
    if (inode !== undefined && mode === 'create') throw diskError('FILE_EXISTS', name, 'exists');
    if (inode === undefined) {
      if (mode === 'read' || mode === 'read-write') throw diskError('FILE_MISSING', name, 'is missing');
      this.#requireDirectory(dirname(name));
      inode = this.makeFile(name);
      this.#change(inode, null, name);
    }
    return new FaultyFile(this.#hostOf(name), name, inode, mode === 'read');
  }

  list(directory: string): string[] {
    const name = this.nameOf(directory);
    this.#begin('list', name);
    this.#requireDirectory(name);
    return this.namesIn(name);
  }

  listSizes(directory: string, countMax: number): Promise<NameSize[]> {
    const name = this.nameOf(directory);
    return this.#later('list', name, () => {
      this.#faults.trip('list', name);
      this.#requireDirectory(name);
      return this.namesIn(name)
        .slice(0, countMax)
        .map((one) => ({ name: one, bytes: this.sizeOf(join(name, one)) }));
    });
  }

  mkdir(directory: string): void {
    const name = this.nameOf(directory);
    this.#begin('mkdir', name);
    this.makeDirectory(name);
  }

  exists(path: string): boolean {
    const name = this.nameOf(path);
    return this.journal.names.has(name) || this.hasName(name);
  }

  rename(from: string, to: string): void {
    const source = this.nameOf(from);
    const target = this.nameOf(to);
    this.#begin('rename', source);
    if (this.hasDirectory(source)) {
      this.#requireDirectory(dirname(target));
      this.moveDirectory(source, target);
      this.#changeTree(source, target);
      return;
    }
    const inode = this.#need(source);
    this.#requireDirectory(dirname(target));
    if (source === target) return;
    this.moveFile(inode, target);
    this.#change(inode, source, target);
  }

  remove(path: string): Promise<void> {
    const name = this.nameOf(path);
    return this.#later('remove', name, () => {
      this.#faults.trip('remove', name);
      const inode = this.#need(name);
      this.moveFile(inode, null);
      this.#change(inode, name, null);
    });
  }

  removeTree(directory: string): Promise<void> {
    const name = this.nameOf(directory);
    return this.#later('remove', name, () => {
      this.#faults.trip('remove', name);
      this.#requireDirectory(name);
      this.moveDirectory(name, null);
      this.#changeTree(name, null);
    });
  }

  copyRange(from: string, at: number, bytes: number, to: string): Promise<void> {
    const source = this.nameOf(from);
    return this.#later('copy', source, () => {
      this.#faults.trip('copy', source);
      const inode = this.#need(source);
      const buffer = Buffer.alloc(Math.max(0, Math.min(bytes, inode.size - at)));
      const content = buffer.subarray(0, inode.read(buffer, at));
      const target = this.open(to, 'create');
      target.write(content, 0);
      target.close();
    });
  }

  syncDirectory(directory: string): Promise<void> {
    const name = this.nameOf(directory);
    return this.#later('sync', name, () => {
      this.#syncDirectory(name);
    });
  }

  syncDirectoryNow(directory: string): void {
    const name = this.nameOf(directory);
    this.#faults.block('sync', name);
    this.#syncDirectory(name);
  }

  freeBytes(_directory: string): number {
    if (this.#capacityBytes === Number.MAX_SAFE_INTEGER) return this.#capacityBytes;
    if (this.#usedBytes === null) {
      this.#usedBytes = 0;
      for (const inode of this.journal.names.values()) this.#usedBytes += inode.size;
    }
    return Math.max(0, this.#capacityBytes - this.#usedBytes);
  }

  totalBytes(_directory: string): number {
    return this.#capacityBytes;
  }

  abstract lock(directory: string): DiskLock;

  /** The disk as seen by one process. Unusable after the next crash, unlike the disk itself. */
  process(): Disk {
    const life = this.#life;
    return new MemoryProcess(this, () => {
      this.#requireLife(life);
    });
  }

  /** Injects a failure into a later operation. */
  addFault(fault: DiskFault): void {
    this.#faults.add(fault);
  }

  clearFaults(): void {
    this.#faults.clear();
  }

  /** Delays operations until `clearDelays`. */
  addDelay(delay: DiskDelay): void {
    this.#faults.slow(delay);
  }

  clearDelays(): void {
    this.#faults.clearDelays();
  }

  /** Requires a `sleep` port. */
  setSyncCost(cost: SyncCost | null): void {
    this.#faults.syncCost = cost;
  }

  /** Requires a `sleep` port. */
  setReadCost(cost: ReadCost | null): void {
    this.#faults.readCost = cost;
  }

  /** While true, no sync off the event loop returns. Blocking syncs do, because nobody could end the fault otherwise. */
  setSyncsHang(hang: boolean): void {
    this.#faults.setSyncsHang(hang);
  }

  setCapacity(bytes: number): void {
    this.#capacityBytes = bytes;
  }

  /**
   * Kills all processes that use this disk: open files and pending operations fail, locks are released.
   * - 'kill': only the processes die; the page cache survives.
   * - 'lose': all unsynced data is lost.
   * - 'tear': a prefix of each file's unsynced writes survives; the last of them may be cut at any byte.
   * - 'reorder': any of the 512-byte sectors of each unsynced write may survive; the others read as zeros if they are
   *   beyond the previous end of the file.
   */
  crash(mode: CrashMode, random: CrashRandom): void {
    this.#life += 1;
    this.dropLocks();
    if (mode === 'kill') return;
    for (const inode of this.journal.reachable()) inode.crash(mode, random);
    this.journal.crash(mode, random);
    this.showPlatter();
    this.recount();
  }

  /** A copy of the content that a reader sees. */
  contentOf(path: string): Buffer {
    const inode = this.#need(this.nameOf(path));
    const content = Buffer.alloc(inode.size);
    inode.read(content, 0);
    return content;
  }

  /** Paths of the files in a directory whose names would survive a power failure. */
  platterFiles(directory: string): string[] {
    return [...this.journal.durable.keys()].filter((path) => dirname(path) === directory);
  }

  /** Sorted paths of the files in a directory tree that would survive a power failure now. */
  platterPaths(directory: string): string[] {
    const name = this.nameOf(directory);
    return [...this.journal.durable.keys()].filter((path) => path !== name && isWithin(path, name)).sort();
  }

  /** The disk's own name for a path. */
  protected nameOf(path: string): string {
    return normalize(system.withSlashes(path));
  }

  /** Null for a directory. */
  protected sizeOf(name: string): number | null {
    return this.journal.names.get(name)?.size ?? null;
  }

  /** An existing file that was not created through this disk. */
  protected findForeign(_name: string): Inode | null {
    return null;
  }

  protected abstract makeFile(name: string): Inode;
  protected abstract makeDirectory(name: string): void;
  protected abstract hasDirectory(name: string): boolean;
  /** True for a directory, or a file that was not created through this disk. */
  protected abstract hasName(name: string): boolean;
  /** Sorted names in an existing directory. */
  protected abstract namesIn(directory: string): string[];
  /** Renames the file, or deletes it if `to` is null. Replaces an existing file. */
  protected abstract moveFile(inode: Inode, to: string | null): void;
  protected abstract moveDirectory(from: string, to: string | null): void;
  protected abstract dropLocks(): void;
  /** After a power failure: restores the names of the journal. Directories of surviving files are recreated. */
  protected abstract showPlatter(): void;

  /** Called after a sync of the directory. */
  protected syncedDirectory(_name: string): void {
    return;
  }

  /** Called after sizes changed in an unusual way. */
  protected recount(): void {
    this.#usedBytes = null;
  }

  #begin(operation: DiskOperation, name: string): void {
    this.#faults.block(operation, name);
    this.#faults.trip(operation, name);
  }

  #syncDirectory(name: string): void {
    this.#faults.trip('sync', name);
    this.#requireDirectory(name);
    this.journal.sync(name);
    this.syncedDirectory(name);
  }

  #hostOf(path: string): FaultyFileHost {
    const life = this.#life;
    return {
      faults: this.#faults,
      requireLife: () => {
        this.#requireLife(life);
      },
      later: (operation, name, work) => this.#later(operation, name, work),
      freeBytes: () => this.freeBytes(path),
      noteGrowth: (bytes) => {
        if (this.#usedBytes !== null) this.#usedBytes += bytes;
      },
    };
  }

  /** Completes work as the thread pool would. Work of an earlier process lifetime always fails. */
  #later<T = void>(operation: DiskOperation, path: string, work: () => T): Promise<T> {
    const life = this.#life;
    return new Promise((resolve, reject) => {
      const complete = (): void => {
        try {
          this.#requireLife(life);
          resolve(work());
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      };
      this.#schedule(() => {
        this.#faults.wait(operation, path, complete);
      });
    });
  }

  #requireLife(life: number): void {
    if (life !== this.#life) throw new StoreError('DISK_FAILED', 'the disk was cut off by a crash');
  }

  #requireDirectory(name: string): void {
    if (!this.hasDirectory(name)) throw diskError('FILE_MISSING', name, 'is missing');
  }

  #find(name: string): Inode | undefined {
    const known = this.journal.names.get(name);
    if (known !== undefined) return known;
    const foreign = this.findForeign(name);
    if (foreign === null) return undefined;
    this.journal.adopt(name, foreign);
    this.recount();
    return foreign;
  }

  #need(name: string): Inode {
    const inode = this.#find(name);
    if (inode === undefined) throw diskError('FILE_MISSING', name, 'is missing');
    return inode;
  }

  #change(inode: Inode, from: string | null, to: string | null): void {
    this.journal.change(inode, from, to);
    this.recount();
  }

  /** Renames or deletes the files in a directory tree. */
  #changeTree(from: string, to: string | null): void {
    for (const [path, inode] of [...this.journal.names]) {
      if (path === from || !isWithin(path, from)) continue;
      this.#change(inode, path, to === null ? null : to + path.slice(from.length));
    }
  }
}
