import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import type { Entry, LogIndex } from '@ledgermq/raft';
import {
  KeyIndex,
  quarantineFolder,
  StoreError,
  type Disk,
  type KeyIndexConfig,
  type KeyIndexPosition,
  type KeyQuery,
  type KeySearch,
  type SegmentLog,
  type StoreMetrics,
} from '@ledgermq/store';
import { EntryFeed, type FedLog } from '../storage/entry-feed.ts';
import { countRecords, KEY_SCHEME, visitKeys } from './entry-keys.ts';

export interface KeyIndexerConfig {
  /** Whether messages can be found by key (RocketMQ: `messageIndexEnable`). */
  readonly enabled: boolean;
  /** Bytes of log indexed in one event-loop iteration. */
  readonly sliceBytes: number;
  /** Interval at which an index that is behind reads the log, ms. */
  readonly sliceMs: number;
  /** Indexed keys are made durable after this time, ms. */
  readonly checkpointMs: number;
  /** Bytes of log that are indexed on behalf of a query, so that it finds recent messages. */
  readonly queryCatchUpBytes: number;
  /** Bytes of these indexed in one event-loop iteration, regardless of the number of waiting queries. */
  readonly querySliceBytes: number;
  /** Time after which the index is opened again after the disk was full, ms. */
  readonly retryMs: number;
  readonly files: Partial<KeyIndexConfig>;
}

export const keyIndexerDefaults: KeyIndexerConfig = Object.freeze({
  enabled: true,
  sliceBytes: 1024 * 1024,
  sliceMs: 10,
  checkpointMs: 5_000,
  queryCatchUpBytes: 8 * 1024 * 1024,
  querySliceBytes: 256 * 1024,
  retryMs: 10_000,
  files: {},
});

const NO_INDEX = 'it does not exist';
const MARK_MISSING = 'its marker is missing';
/** A checkpoint is also written after this many keys. */
const CHECKPOINT_ENTRIES = 262_144;
/** Applying an entry with more messages uses up an event-loop iteration, so they are indexed in a later one. */
const INDEXED_WITH_APPLY_MAX = 3_072;

export interface KeyIndexerPorts {
  readonly disk: Disk;
  /** Directory of the index. */
  readonly directory: string;
  readonly log: FedLog & Pick<SegmentLog, 'firstIndex' | 'startAddress' | 'positionAt' | 'syncedUpTo'>;
  /** Index of the last applied entry. */
  readonly appliedIndex: () => LogIndex;
  readonly clock: Pick<Clock, 'setTimer' | 'clearTimer' | 'immediate'>;
  readonly logger: Logger;
  /** A disk error: the files may be incomplete. */
  readonly onFatal: (error: Error) => void;
  readonly metrics: StoreMetrics;
}

/** A query that waits until the entries applied before it are indexed. */
interface Waiter {
  readonly upTo: LogIndex;
  /** The rest of its `queryCatchUpBytes`. */
  bytesLeft: number;
  readonly ready: (isCurrent: boolean) => void;
}

/**
 * Adds the keys of applied entries to the key index. Usually it gets the entries as they are applied, after their
 * senders have been answered. If the index is behind, it reads the log in small steps. A missing or damaged index is
 * rebuilt from the first entry in the log.
 */
export class KeyIndexer {
  readonly #config: KeyIndexerConfig;
  readonly #ports: KeyIndexerPorts;
  readonly #feed: EntryFeed;
  /** Null if the index is disabled, or suspended because the disk is full. */
  #index: KeyIndex | null = null;
  #timer: TimerHandle | null = null;
  #checkpointTimer: TimerHandle | null = null;
  #retryTimer: TimerHandle | null = null;
  /** Checkpoints and deletions, which run one after another. */
  #work: Promise<void> = Promise.resolve();
  #droppedBefore = -1;
  /** Limited by the number of concurrent lookups. */
  #waiters: Waiter[] = [];
  #catchingUp = false;
  #stopped = false;

  constructor(config: KeyIndexerConfig, ports: KeyIndexerPorts) {
    this.#config = config;
    this.#ports = ports;
    this.#feed = new EntryFeed(ports.log, ports.clock, () => {
      if (this.#stopped) return;
      if (this.#waiters.length > 0) this.#catchUpTurn();
      else this.#guard(() => this.#slice(config.sliceBytes));
      this.advance();
    });
  }

  /** Opens the index, or rebuilds it if it does not match the log. */
  start(): void {
    if (!this.#config.enabled) return;
    this.#guard(() => {
      const opened = this.#open();
      this.#index = opened;
      // The files of an index that was replaced.
      if (opened.entryCount === 0) this.#run(opened, () => opened.tidy());
    });
    this.advance();
  }

  /** Must be called when entries have been applied. The last of `entries` may not have been applied yet. */
  advance(entries: readonly Entry[] = []): void {
    if (this.#index === null || this.#stopped) return;
    if (entries[0]?.index === this.#index.completeTo.index + 1) {
      this.#guard(() => {
        this.#takeApplied(entries);
      });
    }
    if (this.#index === null || this.#timer !== null || this.#feed.isFetching) return;
    if (this.#index.completeTo.index >= this.#ports.appliedIndex()) return;
    this.#timer = this.#ports.clock.setTimer(this.#config.sliceMs, () => {
      this.#timer = null;
      this.#guard(() => {
        this.#slice(this.#config.sliceBytes);
      });
      this.advance();
    });
  }

  /** Must be called when the beginning of the log was deleted. Deletes index files that cover only deleted messages. */
  logDropped(): void {
    if (this.#index !== null && !this.#stopped) this.#dropIfDue(this.#index);
  }

  /** Index of the last indexed entry; null if there is no index. */
  get completeTo(): LogIndex | null {
    return this.#index?.completeTo.index ?? null;
  }

  /** Another value means that the index has begun again. */
  get identity(): unknown {
    return this.#index;
  }

  /** See `KeyIndex.isTrimmed`. */
  get isTrimmed(): boolean {
    return this.#index?.isTrimmed ?? false;
  }

  /** See `KeyIndex.last`. */
  get last(): { readonly timestamp: number; readonly address: number } {
    return this.#index?.last ?? { timestamp: 0, address: 0 };
  }

  /**
   * Calls `ready` once, when everything applied before this call has been indexed or no more can be indexed for it.
   * Waiting queries share the work of each event-loop iteration.
   */
  catchUp(ready: (isCurrent: boolean) => void): void {
    const upTo = this.#ports.appliedIndex();
    if (this.#reaches(upTo)) {
      ready(true);
      return;
    }
    this.#waiters.push({ upTo, bytesLeft: this.#config.queryCatchUpBytes, ready });
    this.#catchUpSoon();
  }

  /** See `KeyIndex.beginSearch`; null if there is no index. */
  beginSearch(query: Omit<KeyQuery, 'startAddress'>): KeySearch | null {
    return this.#index?.beginSearch({ ...query, startAddress: this.#ports.log.startAddress() }) ?? null;
  }

  /** See `KeyIndex.search`; null if the index was closed. */
  search(search: KeySearch, accept: (address: number) => boolean): boolean | null {
    return this.#guard(() =>
      this.#index === null || this.#stopped ? null : this.#index.search(search, accept),
    );
  }

  /** Stops indexing and makes the index durable. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    const { clock } = this.#ports;
    for (const timer of [this.#timer, this.#checkpointTimer, this.#retryTimer]) {
      if (timer !== null) clock.clearTimer(timer);
    }
    for (const { ready } of this.#waiters.splice(0)) ready(false);
    await this.#work;
    // If this fails, the next start only has to index more of the log.
    await this.#index?.checkpoint((index) => this.#ports.log.syncedUpTo(index)).catch(() => undefined);
    await this.#index?.close();
  }

  /** Whether the index covers `upTo`, or will not grow any more. */
  #reaches(upTo: LogIndex): boolean {
    return this.#index === null || this.#stopped || this.#index.completeTo.index >= upTo;
  }

  #catchUpSoon(): void {
    if (this.#catchingUp) return;
    this.#catchingUp = true;
    this.#ports.clock.immediate(() => {
      this.#catchingUp = false;
      this.#catchUpTurn();
    });
  }

  #catchUpTurn(): void {
    if (this.#waiters.length === 0) return;
    const taken = this.#guard(() => this.#slice(this.#config.querySliceBytes)) ?? 0;
    const done: Waiter[] = [];
    const left: Waiter[] = [];
    for (const waiter of this.#waiters) {
      waiter.bytesLeft -= taken;
      const ends =
        (taken === 0 && !this.#feed.isFetching) || waiter.bytesLeft <= 0 || this.#reaches(waiter.upTo);
      (ends ? done : left).push(waiter);
    }
    this.#waiters = left;
    if (this.#waiters.length > 0 && !this.#feed.isFetching) this.#catchUpSoon();
    for (const { ready, upTo } of done) ready(this.#reaches(upTo));
  }

  #open(): KeyIndex {
    const { disk, directory, log, logger, metrics } = this.#ports;
    const { files } = this.#config;
    let reason = NO_INDEX;
    let before: 'doubtful' | 'gone' = 'doubtful';
    disk.mkdir(directory);
    if (disk.list(directory).some((name) => name !== quarantineFolder)) reason = MARK_MISSING;
    try {
      const index = KeyIndex.open(disk, directory, files);
      if (index !== null) {
        const { completeTo } = index;
        const isOutdated = index.scheme !== KEY_SCHEME;
        if (!isOutdated && log.positionAt(completeTo.index)?.hash === completeTo.hash) return index;
        reason = isOutdated
          ? 'another release has written it'
          : `it is complete up to entry ${completeTo.index}, which is not in the log`;
        if (isOutdated || completeTo.index < log.firstIndex() - 1) before = 'gone';
        this.#work = this.#work.then(() => index.close());
      }
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== 'INDEX_CORRUPT') throw error;
      reason = error.message;
      metrics.damageFound.add('key-index');
    }
    if (reason === MARK_MISSING) metrics.damageFound.add('key-index');
    const tell = reason === NO_INDEX || before === 'gone' ? 'info' : 'warn';
    logger[tell]('rebuilding the key index from the log', { reason, from: log.firstIndex() });
    return this.#begin(before);
  }

  #begin(before: 'doubtful' | 'gone'): KeyIndex {
    const { disk, directory, metrics } = this.#ports;
    const files = { ...this.#config.files, scheme: KEY_SCHEME };
    return KeyIndex.begin(disk, directory, files, this.#startOfLog(), before, metrics);
  }

  #startOfLog(): KeyIndexPosition {
    const index = this.#ports.log.firstIndex() - 1;
    return { index, hash: this.#ports.log.positionAt(index)?.hash ?? 0 };
  }

  /** Indexes entries that are still in memory, up to a limit. The rest is read from the log later. */
  #takeApplied(entries: readonly Entry[]): void {
    const index = this.#index;
    if (index === null) return;
    const to = this.#ports.appliedIndex();
    // Half of the limit, because the same event-loop iteration also applied the entries.
    let left = this.#config.sliceBytes / 2;
    for (const entry of entries) {
      if (entry.index > to || left <= 0) break;
      if (entry.frame.length > left && countRecords(entry) > INDEXED_WITH_APPLY_MAX) break;
      addEntry(index, entry);
      left -= entry.frame.length;
    }
    this.#dropIfDue(index);
    this.#checkpointIfDue(index);
  }

  /** Indexes about `bytesMax` bytes of log, at least one entry. Returns the number of bytes. */
  #slice(bytesMax: number): number {
    const { log, appliedIndex } = this.#ports;
    if (this.#index === null) return 0;
    if (this.#index.completeTo.index < log.firstIndex() - 1) this.#beginAgain('gone');
    const index = this.#index;
    let from = index.completeTo.index + 1;
    const to = appliedIndex() + 1;
    let left = bytesMax;
    while (from < to && left > 0) {
      const entries = this.#feed.read(from, to, left);
      if (entries === null || entries.length === 0) break;
      for (const entry of entries) {
        addEntry(index, entry);
        left -= entry.frame.length;
      }
      from = index.completeTo.index + 1;
    }
    this.#dropIfDue(index);
    this.#checkpointIfDue(index);
    return bytesMax - left;
  }

  #dropIfDue(index: KeyIndex): void {
    const address = this.#ports.log.startAddress();
    if (address === this.#droppedBefore) return;
    this.#droppedBefore = address;
    this.#run(index, () => index.dropBefore(address, (upTo) => this.#ports.log.syncedUpTo(upTo)));
  }

  #checkpointIfDue(index: KeyIndex): void {
    if (index.completeTo.index === index.markedIndex) return;
    if (index.entriesSinceCheckpoint >= CHECKPOINT_ENTRIES) {
      this.#checkpoint(index);
      return;
    }
    this.#checkpointTimer ??= this.#ports.clock.setTimer(this.#config.checkpointMs, () => {
      this.#checkpointTimer = null;
      if (this.#index !== null) this.#checkpoint(this.#index);
    });
  }

  #checkpoint(index: KeyIndex): void {
    this.#run(index, () => index.checkpoint((upTo) => this.#ports.log.syncedUpTo(upTo)));
  }

  /** Runs `work` after the previous task. If it fails, the index can be rebuilt from the log. */
  #run(index: KeyIndex, work: () => Promise<void>): void {
    this.#work = this.#work
      .then(async () => {
        if (this.#index === index && !this.#stopped) await work();
      })
      .catch((error: unknown) => {
        if (this.#index === index && !this.#stopped) this.#failed(error);
      });
  }

  #guard<T>(work: () => T): T | null {
    try {
      return work();
    } catch (error) {
      this.#failed(error);
      return null;
    }
  }

  #failed(error: unknown): void {
    const { logger, onFatal, metrics } = this.#ports;
    const code = error instanceof StoreError ? error.code : null;
    if (code === 'INDEX_CORRUPT') {
      metrics.damageFound.add('key-index');
      logger.warn('the key index is damaged, quarantining and rebuilding it', { error: String(error) });
      this.#guard(() => {
        this.#beginAgain('doubtful');
      });
      this.advance();
    } else if (code === 'DISK_FULL') {
      logger.warn('disk full, the key index is suspended', { error: String(error) });
      this.#openLater();
    } else if (code === 'LOG_CORRUPT' || code === 'LOG_COMPACTED') {
      // The log reports and repairs its own damage.
      logger.warn('the key index failed', { error: String(error) });
      this.#openLater();
    } else {
      onFatal(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #beginAgain(before: 'doubtful' | 'gone'): void {
    this.#close();
    const begun = this.#begin(before);
    this.#index = begun;
    this.#droppedBefore = -1;
    this.#run(begun, () => begun.tidy());
  }

  #openLater(): void {
    this.#close();
    this.#retryTimer ??= this.#ports.clock.setTimer(this.#config.retryMs, () => {
      this.#retryTimer = null;
      if (!this.#stopped && this.#index === null) this.start();
    });
  }

  #close(): void {
    const closing = this.#index;
    this.#index = null;
    if (closing === null) return;
    // `close` takes effect at once, but the files are released only after the running task.
    const closed = closing.close().catch(() => undefined);
    this.#work = this.#work.then(() => closed);
  }
}

function addEntry(index: KeyIndex, entry: Entry): void {
  visitKeys(entry, (hash, address, storeTimestamp, label) => {
    index.add(hash, address, storeTimestamp, label);
  });
  index.complete({ index: entry.index, hash: entry.hash });
}
