import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import type { RaftConfig } from '../ports/config.ts';
import type { Entry, LogIndex } from '../wire/entry.ts';
import { errorCode } from '../ports/error-code.ts';
import { invariant } from '../errors.ts';
import type { Message } from '../wire/message.ts';
import type { LogStorage } from '../ports/storage.ts';
import { GroupCommit } from './group-commit.ts';
import type { SyncWatch } from '../leadership/sync-watch.ts';

export interface LogWriterListener {
  /** With `asyncFlush`: everything up to (`index`, `term`) was written, which counts as durable in this mode. */
  onWritten(index: LogIndex, term: number): void;
  /** A sync covered everything up to (`index`, `term`). */
  onDurable(index: LogIndex, term: number): void;
  /** The entries and votes that these messages acknowledge are durable: send them. */
  deliver(messages: readonly Message[]): void;
  /** Follows `onDurable` and the delivery of the messages that waited for that sync. */
  onSynced(): void;
  /** The disk failed. Nothing more is written. */
  onFailure(error: unknown): void;
}

export interface LogWriterParts {
  readonly log: LogStorage;
  readonly config: Pick<RaftConfig, 'asyncFlush' | 'diskFullRetryMs'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly watch: SyncWatch;
  readonly listener: LogWriterListener;
}

/**
 * Writes entries to disk in the order in which the core returns them, and releases the messages that depend on them.
 *
 * If the disk is full, nothing of an append is written. The entries are held here and the append is retried every
 * `diskFullRetryMs`; later entries and dependent messages wait behind them. This is safe, because the core acknowledges
 * entries only after they were reported as durable. For the core it looks like a very slow disk. The amount of held data is
 * limited, because the driver accepts no appends and no proposals while the disk is full.
 *
 * Entries are held in the same way at the end of a segment, until a sync has made that segment durable. The log would otherwise sync it
 * on the event loop, and a slow disk would stop this member's heartbeats.
 *
 * Invariant: while entries are held, they are written before any others, oldest first.
 */
export class LogWriter {
  readonly #parts: LogWriterParts;
  readonly #groupCommit: GroupCommit;
  #held: Entry[] = [];
  /** Messages that depend on the held entries. */
  #heldWaiting: Message[] = [];
  #paused = false;
  #full = false;
  #halted = false;
  #retryTimer: TimerHandle | null = null;
  #entriesAppended = 0;
  #fullCount = 0;

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
    this.#groupCommit = new GroupCommit(parts.log, parts.watch, {
      onDurable: (index, term, waiting) => {
        // Start the next sync first, so that the disk is busy while the notifications are processed.
        if (!parts.config.asyncFlush && !this.#halted) this.#groupCommit.start();
        parts.listener.onDurable(index, term);
        parts.listener.deliver(waiting);
        if (this.#held.length > 0) this.#continueAfterSync();
        parts.listener.onSynced();
      },
      onFailure: (error) => parts.listener.onFailure(error),
    });
  }

  get durableIndex(): LogIndex {
    return this.#groupCommit.durableIndex;
  }

  get syncs(): number {
    return this.#groupCommit.syncs;
  }

  get entriesAppended(): number {
    return this.#entriesAppended;
  }

  /** True from an append that failed for lack of space until one succeeds. */
  get diskFull(): boolean {
    return this.#full;
  }

  /** Number of times that the disk became full. */
  get fullCount(): number {
    return this.#fullCount;
  }

  /** Writes entries to the page cache. Exceptions of the log are passed on and are final. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    if (this.#held.length > 0 || this.#paused) this.#hold(entries);
    else this.#write(entries);
  }

  /** Sends `messages` once everything appended is durable, and starts the necessary sync. */
  release(last: Entry | undefined, messages: readonly Message[]): void {
    if (this.#held.length > 0) {
      for (const message of messages) this.#heldWaiting.push(message);
      return;
    }
    const { config, listener } = this.#parts;
    if (config.asyncFlush) {
      if (last !== undefined) listener.onWritten(last.index, last.term);
      listener.deliver(messages);
      return;
    }
    if (this.#groupCommit.clean) listener.deliver(messages);
    else this.#groupCommit.wait(messages);
    this.#groupCommit.start();
  }

  /** Starts a sync if one is needed and none is running. */
  sync(): void {
    this.#groupCommit.start();
  }

  /** Retries held entries immediately. */
  retryNow(): void {
    if (this.#retryTimer === null || this.#paused) return;
    this.#clearTimer();
    this.#retry();
  }

  /** Holds all further appends; resolves when everything before is durable. */
  async pause(): Promise<void> {
    this.#paused = true;
    await this.#groupCommit.finish();
  }

  /** Writes the held entries. Exceptions of the log are passed on. */
  resume(): void {
    this.#paused = false;
    // If the disk is full, the retry timer takes care of it.
    if (this.#retryTimer === null) this.#writeHeld();
  }

  /**
   * The log was emptied durably and now starts after `index`. Held entries belonged to the old log and are discarded. Their
   * messages may be sent, because the terms and votes they refer to are already saved. Ends a pause.
   */
  reset(index: LogIndex): void {
    this.#clearTimer();
    this.#groupCommit.reset(index);
    this.#paused = false;
    this.#full = false;
    this.#held = [];
    const waiting = this.#heldWaiting;
    this.#heldWaiting = [];
    this.#parts.listener.deliver(waiting);
  }

  /** Nothing is written or synced afterwards, unless `finish` is called. */
  halt(): void {
    this.#halted = true;
    this.#clearTimer();
  }

  /** Resolves when no sync is running. */
  idle(): Promise<void> {
    return this.#groupCommit.idle();
  }

  /** Syncs everything written, and resolves when no sync is running. */
  finish(): Promise<void> {
    return this.#groupCommit.finish();
  }

  /** Appends as many entries as need no blocking sync and have space, and holds the others. */
  #write(entries: readonly Entry[]): void {
    const { log, config, listener } = this.#parts;
    let written: Entry | undefined;
    let rest = entries;
    while (rest.length > 0) {
      const count = Math.max(log.appendableCount?.(rest) ?? rest.length, this.#groupCommit.clean ? 1 : 0);
      if (count === 0 || !this.#tryAppend(count === rest.length ? rest : rest.slice(0, count))) break;
      if (count === rest.length) return;
      written = rest[count - 1];
      rest = rest.slice(count);
    }
    this.#hold(rest);
    if (config.asyncFlush && written !== undefined) listener.onWritten(written.index, written.term);
    this.#groupCommit.start();
  }

  /** A sync has ended while entries are held. */
  #continueAfterSync(): void {
    if (this.#paused || this.#halted || this.#retryTimer !== null) return;
    try {
      this.#writeHeld();
    } catch (error) {
      this.#parts.listener.onFailure(error);
    }
  }

  /** Returns false if the disk is full. */
  #tryAppend(entries: readonly Entry[]): boolean {
    try {
      this.#parts.log.append(entries);
    } catch (error) {
      if (errorCode(error) !== 'DISK_FULL') throw error;
      // The append has already truncated the entries that it was meant to replace.
      this.#groupCommit.cut((entries[0] as Entry).index);
      this.#becameFull();
      if (this.#retryTimer === null) this.#armRetry();
      return false;
    }
    if (this.#full) this.#becameFree();
    this.#entriesAppended += entries.length;
    this.#groupCommit.appended(entries as readonly [Entry, ...Entry[]]);
    return true;
  }

  /** The core never replaces entries before it knows whether they are durable, so these follow the held ones. */
  #hold(entries: readonly Entry[]): void {
    const last = this.#held.at(-1);
    const follows = last === undefined || entries[0]?.index === last.index + 1;
    invariant(follows, 'entries were handed out again before the old ones were reported');
    for (const entry of entries) this.#held.push(entry);
  }

  /** If there is still no space, entries and messages are held again. */
  #writeHeld(): void {
    const entries = this.#held;
    const waiting = this.#heldWaiting;
    this.#held = [];
    this.#heldWaiting = [];
    if (entries.length > 0) this.#write(entries);
    this.release(entries.at(-1), waiting);
  }

  #armRetry(): void {
    const { clock, config } = this.#parts;
    this.#retryTimer = clock.setTimer(config.diskFullRetryMs, () => this.#retry());
  }

  #retry(): void {
    this.#retryTimer = null;
    if (this.#paused) {
      this.#armRetry();
      return;
    }
    try {
      this.#writeHeld();
    } catch (error) {
      this.#parts.listener.onFailure(error);
    }
  }

  #becameFull(): void {
    if (this.#full) return;
    this.#full = true;
    this.#fullCount++;
    this.#parts.logger.error('disk full, log writes are suspended', {
      end: this.#parts.log.lastPosition().index,
    });
  }

  #becameFree(): void {
    this.#full = false;
    this.#parts.logger.info('disk has space again, log writes resumed', {
      end: this.#parts.log.lastPosition().index,
    });
  }

  #clearTimer(): void {
    if (this.#retryTimer !== null) this.#parts.clock.clearTimer(this.#retryTimer);
    this.#retryTimer = null;
  }
}
