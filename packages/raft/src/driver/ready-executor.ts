import type { RaftDriverOptions } from './driver-options.ts';
import type { DriverLife } from './driver-life.ts';
import type { Entry, LogIndex } from '../wire/entry.ts';
import { invariant } from '../errors.ts';
import { LogWriter } from './log-writer.ts';
import type { Message } from '../wire/message.ts';
import type { EntryFetch, Ready } from '../core/ready.ts';
import type { RaftNode } from '../core/node.ts';
import type { ReadWaiters } from './read-waiters.ts';
import type { SnapshotMeta } from '../wire/log-position.ts';
import type { SyncWatch } from '../leadership/sync-watch.ts';

export interface ReadyExecutorParts {
  readonly options: RaftDriverOptions;
  readonly node: RaftNode;
  readonly life: DriverLife;
  readonly reads: ReadWaiters;
  readonly watch: SyncWatch;
  /** The core has new output; schedule a cycle. */
  schedule(): void;
  /** A sync has ended, and the messages that waited for it were sent. The core may have new output. */
  onSynced(): void;
  /** Role, term or known leader changed. */
  onRole(): void;
  onConfiguration(state: NonNullable<Ready['configuration']>): void;
  onSnapshotsDue(peers: readonly string[]): void;
  /** An entry was loaded for a follower. */
  onFetched(fetch: EntryFetch): void;
}

/**
 * Processes a Ready in this order:
 *
 * 1. Save term and vote. Everything that is sent or written later may depend on them (paper, Figure 2).
 * 2. Append entries to the page cache, so that storage can serve what messages refer to.
 * 3. Send `messages`. A leader's appends need not wait for its own disk (thesis §10.2.1). Its own acknowledgement does;
 *    that is `persisted`.
 * 4. Start a sync, unless one is running. Entries appended meanwhile are covered by the next one, which starts as soon
 *    as this one ends.
 * 5. Apply. The state machine responds to clients here, when peers and disk are already busy.
 *
 * When a sync ends, `persisted` notifies the core, and then the messages that waited for it are sent in order. Messages
 * of a Ready without entries also wait while older entries are not durable, so they never overtake an earlier
 * acknowledgement.
 */
export class ReadyExecutor {
  readonly #parts: ReadyExecutorParts;
  readonly #writer: LogWriter;
  /** Highest index passed to the state machine. */
  #appliedIndex: LogIndex;
  #entriesApplied = 0;
  /** True while a snapshot replaces log and state. */
  #installing = false;
  #snapshotsInstalled = 0;
  /** What `waitsForDisk` has last announced; null if no Ready waits. */
  #unsavedRole: string | null = null;
  #saved: Promise<void> = Promise.resolve();
  #saveBeganAt = 0;

  constructor(parts: ReadyExecutorParts) {
    const { options, watch } = parts;
    this.#parts = parts;
    this.#appliedIndex = options.appliedIndex;
    this.#writer = new LogWriter({
      log: options.log,
      config: options.config,
      clock: options.clock,
      logger: options.logger,
      watch,
      listener: {
        onWritten: (index, term) => this.#persisted(index, term),
        onDurable: (index, term) => this.#onDurable(index, term),
        onSynced: () => parts.onSynced(),
        deliver: (messages) => this.deliver(messages),
        onFailure: (error) => parts.life.fail(error, 'STORAGE_FAILED'),
      },
    });
  }

  get writer(): LogWriter {
    return this.#writer;
  }

  get entriesApplied(): number {
    return this.#entriesApplied;
  }

  get snapshotsInstalled(): number {
    return this.#snapshotsInstalled;
  }

  /** Whether a Ready waits; see `waitsForDisk`. */
  get suspended(): boolean {
    return this.#unsavedRole !== null;
  }

  /** For how long the running save of term and vote has lasted; 0 if there is none. */
  get saveRunningMs(): number {
    const { node, options } = this.#parts;
    return node.saving ? options.clock.monotonic() - this.#saveBeganAt : 0;
  }

  /** Resolves when no save of term and vote is running. Never rejects. */
  get saved(): Promise<void> {
    return this.#saved;
  }

  /** While its own disk is slow, a leader serves with the disks of the others. That also lets it complete a transfer. */
  bypassSlowDisk(): void {
    const { options, node, watch } = this.#parts;
    if (options.appliesUnsynced !== true || node.commitIndex <= node.durableIndex) return;
    if (watch.currentMs > options.config.slowSyncMs) node.applyUnsynced();
  }

  /**
   * Whether the next Ready must wait until term and vote are saved. They are saved in the background, because a slow disk would otherwise
   * block the heartbeats of all other groups in this thread. Until then this member neither votes nor acknowledges, but it announces who leads, so that
   * requests are forwarded.
   */
  waitsForDisk(): boolean {
    const { node } = this.#parts;
    if (!node.saving && !this.#beginSave()) return false;
    const role = `${node.role} ${node.term} ${node.leader}`;
    if (role !== this.#unsavedRole) {
      this.#unsavedRole = role;
      this.#parts.onRole();
    }
    return true;
  }

  handle(ready: Ready): void {
    const { options, life } = this.#parts;
    const { entries } = ready;
    // The role may have changed back since it was announced.
    const wasAnnounced = this.#unsavedRole !== null;
    this.#unsavedRole = null;
    const saved = life.attempt(() => {
      if (ready.hardState !== null) options.hardState.save(ready.hardState);
      this.#writer.append(entries);
    }, 'STORAGE_FAILED');
    if (!saved) return;
    if (ready.roleChange !== null || wasAnnounced) this.#parts.onRole();
    // A vote that may leave now goes first. A later pre-vote for the same candidate would otherwise end the term that it can win.
    if (entries.length === 0) this.#writer.release(undefined, ready.afterSync);
    this.deliver(ready.messages);
    if (entries.length > 0) this.#writer.release(entries.at(-1), ready.afterSync);
    if (ready.configuration !== null) this.#parts.onConfiguration(ready.configuration);
    this.#apply(ready.committed);
    if (ready.reads.length > 0 || ready.readsLost.length > 0) this.#settleReads(ready);
    if (ready.snapshotsDue.length > 0) this.#parts.onSnapshotsDue(ready.snapshotsDue);
    for (const fetch of ready.fetches) this.#fetch(fetch);
  }

  /** Sends messages grouped by receiver, in order. Messages to this member itself are passed back to the core. */
  deliver(messages: readonly Message[]): void {
    const { options, node, life } = this.#parts;
    if (messages.length === 0 || !life.running) return;
    const byPeer = new Map<string, Message[]>();
    for (const message of messages) {
      if (message.to === options.id) {
        life.attempt(() => node.step(message), 'INVARIANT_VIOLATED');
        continue;
      }
      const group = byPeer.get(message.to);
      if (group === undefined) byPeer.set(message.to, [message]);
      else group.push(message);
    }
    const { transport } = options;
    for (const [to, group] of byPeer) life.attempt(() => transport.send(to, group), 'INVARIANT_VIOLATED');
  }

  /** Completes reads that the state machine has caught up with. */
  machineAdvanced(): void {
    const { life, reads, options } = this.#parts;
    if (reads.count === 0) return;
    life.attempt(() => reads.applied(options.machine.appliedIndex), 'INVARIANT_VIOLATED');
  }

  /**
   * Replaces log and state with the complete snapshot `meta`, sent by the leader `from` of `term`. Resolves to false if
   * that leader has been replaced meanwhile, and to true also if the log already contains everything the snapshot covers.
   *
   * Entries that the core returns meanwhile are held. Once the log has been emptied, the remaining steps must follow even
   * if the driver is stopping, because state and log must match.
   */
  async install(meta: SnapshotMeta, from: string, term: number): Promise<boolean> {
    const { options, node, life } = this.#parts;
    await this.#writer.pause();
    if (!life.running) return false;
    // The log must not reach a term that is not saved.
    const verdict = node.saving || node.hardStateChanged ? 'stale' : node.installSnapshot(meta, from, term);
    if (verdict !== 'install') {
      life.attempt(() => this.#writer.resume(), 'STORAGE_FAILED');
      return verdict === 'known';
    }
    this.#installing = true;
    await options.log.reset(meta.position);
    await options.machine.install(meta);
    this.#installing = false;
    if (!life.running) return false;
    this.#appliedIndex = meta.position.index;
    this.#writer.reset(meta.position.index);
    life.attempt(() => node.snapshotInstalled(meta), 'INVARIANT_VIOLATED');
    this.#snapshotsInstalled++;
    this.machineAdvanced();
    this.#parts.schedule();
    return true;
  }

  /** No Ready follows the save, so nothing else would correct what `waitsForDisk` has announced. */
  #endWait(): void {
    this.#unsavedRole = null;
    this.#parts.onRole();
  }

  /** Returns false if there is nothing to save, or if the storage has only the blocking `save`. */
  #beginSave(): boolean {
    const { options, node, life } = this.#parts;
    if (options.hardState.saveInBackground === undefined) return false;
    const state = node.beginSave();
    if (state === null) return false;
    this.#saveBeganAt = options.clock.monotonic();
    this.#saved = options.hardState.saveInBackground(state).then(
      () => {
        node.endSave();
        if (!node.hasReady() && life.running) life.attempt(() => this.#endWait(), 'INVARIANT_VIOLATED');
        this.#parts.onSynced();
      },
      (error: unknown) => life.fail(error, 'STORAGE_FAILED'),
    );
    return true;
  }

  #apply(entries: readonly Entry[]): void {
    const { options, life } = this.#parts;
    const last = entries.at(-1);
    if (last === undefined || !life.running) return;
    const applied = life.attempt(() => {
      invariant(!this.#installing, 'entries were committed while a snapshot takes their place');
      options.machine.apply(entries);
    }, 'INVARIANT_VIOLATED');
    if (!applied) return;
    this.#entriesApplied += entries.length;
    this.#appliedIndex = last.index;
    this.#mark();
    this.machineAdvanced();
  }

  /** An unreadable entry is detected and repaired at the next start. */
  #fetch(fetch: EntryFetch): void {
    const { options, life } = this.#parts;
    const onDone = (error: Error | null): void => {
      if (!life.running) return;
      if (error === null) this.#parts.onFetched(fetch);
      else life.fail(error, 'STORAGE_FAILED');
    };
    life.attempt(() => options.log.fetchEntry(fetch.index, onDone), 'STORAGE_FAILED');
  }

  #settleReads(ready: Ready): void {
    const { life, reads } = this.#parts;
    life.attempt(() => {
      reads.confirmed(ready.reads);
      reads.lost(ready.readsLost);
    }, 'INVARIANT_VIOLATED');
    this.machineAdvanced();
  }

  /** Marks only entries that are durable here, because recovery treats a log that ends before the mark as damaged. */
  #mark(): void {
    const index = Math.min(this.#appliedIndex, this.#writer.durableIndex);
    this.#parts.life.attempt(() => this.#parts.options.log.markCommitted(index), 'STORAGE_FAILED');
  }

  #persisted(index: LogIndex, term: number): void {
    this.#parts.life.attempt(() => this.#parts.node.persisted(index, term), 'INVARIANT_VIOLATED');
  }

  #onDurable(index: LogIndex, term: number): void {
    const { options, life } = this.#parts;
    if (!life.running) return;
    if (!options.config.asyncFlush) this.#persisted(index, term);
    // The log is being emptied, so there is nothing to mark.
    if (!this.#installing) this.#mark();
  }
}
