import { join } from 'node:path/posix';
import type { Disk } from '../disk/disk.ts';
import { StoreError } from '../disk/errors.ts';
import { keyIndexDefaults, type KeyIndexConfig } from './key-index-config.ts';
import { KeyIndexFiles } from './key-index-files.ts';
import type { FullKeyFile } from './key-index-files.ts';
import { decodeKeyMark, encodeKeyMark, KEY_MARK_MAGIC, type KeyIndexMark } from './key-index-mark.ts';
import { KeyChain, type KeyEntry } from './key-chain.ts';
import { emptyKeyRange, type KeyFileRange } from './key-index-file.ts';
import { readKeyEntries, verifyKeyFile, type KeyFileVerdict } from './key-file-verify.ts';
import { READ_STEPS, searchKeyFile, type KeyQuery, type KeySearch } from './key-search.ts';
import { NewestKeyFile } from './newest-key-file.ts';
import { Quarantine, quarantineFolder } from '../disk/quarantine.ts';
import { SlotFile } from '../disk/slot-file.ts';
import { noStoreMetrics, type StoreMetrics } from '../disk/store-metrics.ts';
import { closeOnError } from '../disk/file-use.ts';
import { openIndexSlots } from '../disk/index-file.ts';

export const KEY_MARK_FILE = 'mark';
/** Maximum number of messages per query (RocketMQ: maxMsgsNumBatch). */
export const KEY_QUERY_COUNT_MAX = 64;

/** Keys examined per event-loop iteration; each may need a file read. */
const STEPS_PER_TURN = 1_024;

/** Index and hash of a log entry. */
export interface KeyIndexPosition {
  readonly index: number;
  readonly hash: number;
}

/**
 * Maps hashes of topic and key to log addresses, in flat hash files like RocketMQ's IndexFile. The index is derived from
 * the log and built in the background. The owner adds the keys of each entry, marks complete entries, and requests
 * checkpoints; after a restart it continues from the last one. Every result must be compared with the record, because
 * hashes may collide. A corrupt file can only hide messages, not invent them.
 */
export class KeyIndex {
  /** The owner's number for which keys it adds, and how it hashes them, as it was when the index began. */
  readonly scheme: number;
  readonly #config: KeyIndexConfig;
  readonly #files: KeyIndexFiles;
  readonly #slots: SlotFile;
  #newest: NewestKeyFile | null = null;
  #nextNumber = 1;
  #completeTo: KeyIndexPosition;
  #markedIndex: number;
  #sinceMark = 0;
  #lastTimestamp = 0;
  #lastAddress = 0;
  /** Full files that the next checkpoint will sync and close, oldest first. */
  readonly #unsynced: NewestKeyFile[] = [];
  #checkpoint: Promise<void> | null = null;
  #failure: StoreError | null = null;
  #closed = false;

  private constructor(disk: Disk, directory: string, config: KeyIndexConfig, slots: SlotFile) {
    this.#config = config;
    this.#files = new KeyIndexFiles(disk, directory, config);
    this.#slots = slots;
    const mark = decodeKeyMark(slots.payload);
    this.scheme = mark.scheme;
    this.#completeTo = { index: mark.index, hash: mark.hash };
    this.#markedIndex = mark.index;
    if (mark.newest > 0) this.#restore(mark);
    this.#files.retire(mark.oldest, mark.newest);
  }

  /**
   * Opens the index in its own directory, as of its last checkpoint; null if there is none yet. Throws INDEX_CORRUPT if
   * anything is missing, damaged or created with other settings; `begin` then quarantines it.
   */
  static open(disk: Disk, directory: string, settings: Partial<KeyIndexConfig> = {}): KeyIndex | null {
    const config = { ...keyIndexDefaults, ...settings };
    const slots = openIndexSlots(disk, join(directory, KEY_MARK_FILE), KEY_MARK_MAGIC);
    return slots && closeOnError(slots, () => new KeyIndex(disk, directory, config, slots));
  }

  /**
   * Creates an empty index that starts after an entry of the log. Existing files are quarantined if they are damaged; if
   * they belong to a log that no longer exists, `tidy` deletes them.
   */
  static begin(
    disk: Disk,
    directory: string,
    settings: Partial<KeyIndexConfig>,
    { index, hash }: KeyIndexPosition,
    before: 'doubtful' | 'gone',
    metrics: Pick<StoreMetrics, 'quarantined'> = noStoreMetrics,
  ): KeyIndex {
    const config = { ...keyIndexDefaults, ...settings };
    disk.mkdir(directory);
    const names = disk.list(directory).filter((name) => name !== quarantineFolder);
    const aside = new Quarantine(disk, directory, { kind: 'key-index', metrics });
    if (before === 'doubtful') for (const name of names) aside.takeFile(name, 'damaged');
    const mark = { index, hash, newest: 0, oldest: 0, range: emptyKeyRange, scheme: config.scheme ?? 0 };
    const slots = SlotFile.create(disk, join(directory, KEY_MARK_FILE), KEY_MARK_MAGIC, encodeKeyMark(mark));
    return new KeyIndex(disk, directory, config, slots);
  }

  /** The last log entry whose keys are all included. */
  get completeTo(): KeyIndexPosition {
    return this.#completeTo;
  }

  /** Index of the entry up to which the index is complete after a restart. */
  get markedIndex(): number {
    return this.#markedIndex;
  }

  /** Keys added since the last checkpoint began. */
  get entriesSinceCheckpoint(): number {
    return this.#sinceMark;
  }

  /** Store time and log address of the last indexed message; 0 before the first. */
  get last(): { readonly timestamp: number; readonly address: number } {
    return { timestamp: this.#lastTimestamp, address: this.#lastAddress };
  }

  /** Whether files may have been deleted because there were too many. */
  get isTrimmed(): boolean {
    const { full } = this.#files;
    return full.length + 1 >= this.#config.filesMax && full[0]?.number !== 1;
  }

  get entryCount(): number {
    const full = this.#files.full.reduce((sum, { range }) => sum + range.entries, 0);
    return full + (this.#newest?.range.entries ?? 0);
  }

  /** Adds a key of the message at a log address. Addresses must not decrease. Disk errors are final. */
  add(hash: number, address: number, storeTimestamp: number, label: number = 0): void {
    this.#requireUsable();
    try {
      const file = this.#newest ?? this.#beginFile(storeTimestamp);
      file.add(hash, address, storeTimestamp, label);
      this.#sinceMark += 1;
      this.#lastTimestamp = storeTimestamp;
      this.#lastAddress = address;
      if (file.isFull) this.#endFile(file);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** All keys of the entry at this position, and of those before, were added. */
  complete(position: KeyIndexPosition): void {
    this.#completeTo = position;
  }

  /**
   * Log addresses, newest first, of messages that may have the key and that `accept` confirms. `accept` is called once per
   * candidate. Throws INDEX_CORRUPT if a file is damaged.
   */
  query(query: KeyQuery, accept: (address: number) => boolean): number[] {
    const search = this.beginSearch(query);
    while (!this.search(search, accept));
    return search.found;
  }

  /** Starts a query that may take several event-loop iterations. Call `search` until it returns true. */
  beginSearch(query: KeyQuery): KeySearch {
    return {
      query: { ...query, countMax: Math.min(query.countMax, KEY_QUERY_COUNT_MAX) },
      accept: () => false,
      found: [],
      place: null,
      stepsInTurn: 0,
      stepsLeft: query.stepsMax ?? this.#config.queryStepsMax,
      lastAddress: -1,
    };
  }

  search(search: KeySearch, accept: (address: number) => boolean): boolean {
    this.#requireUsable();
    const { query, found } = search;
    search.accept = accept;
    search.stepsInTurn = STEPS_PER_TURN;
    const newest = this.#newest === null ? [] : [this.#newest];
    // Entries added since the interruption are newer than the position of the search.
    const from = search.place?.file ?? Infinity;
    const files = [...this.#files.full, ...newest].reverse();
    for (const [at, file] of files.entries()) {
      const { number, range } = file;
      if (number > from || !overlaps(range, query)) continue;
      if ((files[at + 1]?.range.lastAddress ?? -1) >= (query.before ?? Infinity)) continue;
      if (found.length >= query.countMax || search.stepsLeft <= 0) break;
      if (range.lastAddress < query.startAddress) break;
      // The file of that position may have been deleted.
      if (search.place !== null && search.place.file !== number) search.place = null;
      if (search.stepsInTurn <= 0) {
        search.place ??= { file: number, entry: null };
        return false;
      }
      if (file instanceof NewestKeyFile) file.search(search);
      else this.#searchFull(file, search);
      if (search.place !== null) return false;
    }
    return true;
  }

  /**
   * Makes everything up to the current `completeTo` durable. Only one may run at a time; a rejection is final. `logSynced`
   * must resolve when the log is durable up to an index, because the marker must not be ahead of the log after a power
   * failure.
   */
  checkpoint(logSynced: (index: number) => Promise<void> = () => Promise.resolve()): Promise<void> {
    this.#checkpoint ??= this.#write(logSynced).finally(() => {
      this.#checkpoint = null;
    });
    return this.#checkpoint;
  }

  /** Deletes full files whose messages are all below a log address, and the oldest files above filesMax. */
  async dropBefore(address: number, logSynced?: (index: number) => Promise<void>): Promise<void> {
    this.#requireUsable();
    const below = this.#files.forgetOldest(({ range }) => range.lastAddress < address);
    let over = this.#files.full.length + 1 - this.#config.filesMax;
    const above = this.#files.forgetOldest(() => over-- > 0);
    if (!below && !above) return;
    // Write the marker first: it must not reference deleted files.
    await this.#checkpoint;
    await this.checkpoint(logSynced);
    await this.tidy();
  }

  /** Deletes unused files off the event loop. Failures are retried by the next call. */
  async tidy(): Promise<void> {
    this.#requireUsable();
    const newest = this.#newest?.number ?? this.#nextNumber - 1;
    this.#files.retire(this.#files.full[0]?.number ?? newest, newest);
    await this.#files.removeRetired();
  }

  /** All entries, oldest first, read from the files and verified. For inspection. */
  *entries(): Generator<KeyEntry, void, undefined> {
    this.#newest?.flush();
    for (const file of this.#files.full) yield* this.#entriesOf(file);
    if (this.#newest !== null) yield* this.#entriesOf(this.#newest);
  }

  /** Verifies all files, one per step, so the caller determines the pace. */
  *verify(): Generator<KeyFileVerdict, void, undefined> {
    this.#newest?.flush();
    for (const { number } of this.#files.full)
      yield this.#files.use(number, (file) => verifyKeyFile(file, null));
    if (this.#newest === null) return;
    const { number, range } = this.#newest;
    yield this.#files.use(number, (file) => verifyKeyFile(file, range));
  }

  /** Idempotent. Waits for a running checkpoint, but does not start one. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#checkpoint?.catch(() => undefined);
    this.#newest?.close();
    for (const file of this.#unsynced) file.close();
    this.#slots.close();
  }

  #restore({ newest, oldest, range }: KeyIndexMark): void {
    this.#files.openFull(oldest, newest);
    this.#newest = closeOnError(this.#files.openNewest(newest), (file) => NewestKeyFile.restore(file, range));
    this.#nextNumber = newest + 1;
    this.#lastTimestamp = range.maxTimestamp;
    this.#lastAddress = range.lastAddress;
    if (this.#newest.isFull) this.#endFile(this.#newest);
  }

  #beginFile(storeTimestamp: number): NewestKeyFile {
    this.#newest = new NewestKeyFile(this.#files.create(this.#nextNumber, storeTimestamp));
    this.#nextNumber += 1;
    return this.#newest;
  }

  #endFile(file: NewestKeyFile): void {
    const { number, baseTime, range } = file;
    file.end();
    this.#files.add({ number, baseTime, range });
    this.#unsynced.push(file);
    this.#newest = null;
  }

  /**
   * 1. In the same event-loop iteration: write the entries that are in memory, and note the position. 2. Sync the written
   *    files. 3. Write and sync the marker. Until then the old marker is valid, and data beyond it is ignored.
   */
  async #write(logSynced: (index: number) => Promise<void>): Promise<void> {
    this.#requireUsable();
    try {
      const ended = [...this.#unsynced];
      const mark = this.#markNow();
      const newest = this.#newest;
      newest?.flush();
      this.#sinceMark = 0;
      for (const file of ended) {
        await file.sync();
        this.#unsynced.shift();
        file.close();
      }
      if (newest !== null) await newest.sync();
      await this.#files.syncNames();
      await logSynced(mark.index);
      this.#slots.write(encodeKeyMark(mark));
      await this.#slots.sync();
      this.#markedIndex = mark.index;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Includes the newest file even if it is full, so that numbering continues after a restart. */
  #markNow(): KeyIndexMark {
    const { full } = this.#files;
    const newest = this.#newest ?? full.at(-1);
    const { index, hash } = this.#completeTo;
    const { scheme } = this;
    if (newest === undefined) return { index, hash, newest: 0, oldest: 0, range: emptyKeyRange, scheme };
    const oldest = full[0]?.number ?? newest.number;
    return { index, hash, newest: newest.number, oldest, range: newest.range, scheme };
  }

  #searchFull({ number }: FullKeyFile, search: KeySearch): void {
    search.stepsInTurn -= READ_STEPS;
    this.#files.use(number, (file) => {
      const slot = file.readSlot(search.query.hash % file.size.slots);
      searchKeyFile(file, slot, new KeyChain(file), search);
    });
  }

  *#entriesOf({
    number,
    range,
  }: Pick<FullKeyFile, 'number' | 'range'>): Generator<KeyEntry, void, undefined> {
    const file = this.#files.open(number);
    try {
      yield* readKeyEntries(file, range);
    } finally {
      file.close();
    }
  }

  #fail(error: unknown): StoreError {
    this.#failure ??=
      error instanceof StoreError
        ? error
        : new StoreError('STORAGE_FAILED', 'the key index failed', { cause: error });
    return this.#failure;
  }

  #requireUsable(): void {
    if (this.#failure !== null) throw this.#failure;
    if (this.#closed) throw new StoreError('STORAGE_FAILED', 'the key index is closed');
  }
}

function overlaps({ minTimestamp, maxTimestamp }: KeyFileRange, { begin, end }: KeyQuery): boolean {
  return minTimestamp <= end && maxTimestamp >= begin;
}
