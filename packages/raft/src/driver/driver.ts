import { BackgroundFlush } from './background-flush.ts';
import type { ConfigurationState } from '../wire/configuration-state.ts';
import { DriverCycle } from './driver-cycle.ts';
import { DriverLife } from './driver-life.ts';
import type { DriverMetrics, RaftDriverOptions } from './driver-options.ts';
import { FastFailover } from '../leadership/fast-failover.ts';
import type { EntryKind } from '../wire/entry.ts';
import { FirstElectionGrace } from '../leadership/first-election-grace.ts';
import { LeaderPlacement } from '../leadership/leader-placement.ts';
import type { Message } from '../wire/message.ts';
import { RaftNode } from '../core/node.ts';
import { PeerMessages } from './peer-messages.ts';
import type { Placement } from '../leadership/placement.ts';
import type { PromotionRefusal, RecoveryRefusal } from '../core/promotion.ts';
import type { MembershipTarget, ProposeResult, TransferResult } from '../ports/proposal.ts';
import { ReadWaiters, type ReadDone } from './read-waiters.ts';
import { ReadyExecutor } from './ready-executor.ts';
import { RepairAnswerer } from '../repair/repair-answerer.ts';
import { SnapshotExchange } from '../snapshot/snapshot-exchange.ts';
import type { RaftStatus, RaftView, Role, SnapshotTransfer } from '../core/status.ts';
import { NO_VOTE_FLOOR } from '../ports/storage.ts';
import { SyncWatch } from '../leadership/sync-watch.ts';
import { Ticker } from './ticker.ts';

/**
 * Runs a RaftNode. Only the driver performs I/O and measures time.
 *
 * The events of one event-loop iteration are processed in one cycle at its end: peer messages wait in a queue, proposals in
 * the core. The end of a sync, `flush` and `receiveNow` start a cycle sooner.
 * A cycle processes Readies until there are none left, then sends snapshot and repair messages. {@link
 * ReadyExecutor} processes a Ready, LogWriter writes entries, SnapshotSender and SnapshotReceiver transfer snapshots, and
 * LeaderPlacement decides when to transfer leadership.
 */
export class RaftDriver implements RaftView {
  readonly #options: RaftDriverOptions;
  readonly #life: DriverLife;
  readonly #node: RaftNode;
  readonly #inbound: PeerMessages;
  readonly #executor: ReadyExecutor;
  readonly #exchange: SnapshotExchange;
  readonly #reads: ReadWaiters;
  readonly #watch: SyncWatch;
  readonly #placement: LeaderPlacement;
  readonly #failover: FastFailover;
  readonly #grace: FirstElectionGrace;
  readonly #ticker: Ticker;
  readonly #flusher: BackgroundFlush;
  readonly #cycle: DriverCycle;
  /** The peers whose connections have closed since the last cycle. */
  readonly #justClosed: string[] = [];
  #wanted: Placement;
  #diskLow = false;
  #dataMissing = false;
  #surplusReported = false;
  /** For how long the leader has been a drained member. */
  #drainedLeaderTicks = 0;

  /** Loads the hard state. Throws `CONFIG_INVALID` or `STATE_INVALID`. */
  constructor(options: RaftDriverOptions) {
    const { id, group, config, configuration, log, clock, random, logger, appliedIndex } = options;
    this.#options = options;
    this.#wanted = { preferredLeader: config.preferredLeader, drained: [] };
    this.#life = new DriverLife({
      group,
      logger,
      halt: () => this.#halt(),
      onFatal: (error) => options.onFatal(error),
    });
    this.#node = new RaftNode({
      id,
      configuration,
      config,
      log,
      hardState: options.hardState.load(),
      appliedIndex,
      random,
      logger,
      voteFloor: options.voteFloor ?? NO_VOTE_FLOOR,
      logsConfiguration: options.logsConfiguration ?? false,
      appliesInBatches: options.appliesInBatches ?? false,
    });
    this.#reads = new ReadWaiters(config.pendingReadsMax);
    this.#watch = new SyncWatch(config, clock);
    this.#executor = new ReadyExecutor({
      options,
      node: this.#node,
      life: this.#life,
      reads: this.#reads,
      watch: this.#watch,
      schedule: () => this.#cycle.schedule(),
      onSynced: () => this.#cycle.runSoon(),
      onRole: () => this.#onRole(),
      onConfiguration: (state) => this.#onConfiguration(state),
      onSnapshotsDue: (peers) => this.#exchange.due(peers),
      onFetched: (fetch) => this.#cycle.fetched(fetch),
    });
    this.#exchange = new SnapshotExchange({
      options,
      view: this.#node,
      send: (message) => this.#executor.deliver([message]),
      onSent: (peer, index) => this.#call(() => this.#node.snapshotSent(peer, index)),
      onFailed: (peer) => this.#call(() => this.#node.snapshotFailed(peer)),
      install: (meta, from, term) => this.#executor.install(meta, from, term),
      schedule: () => this.#cycle.schedule(),
      onFailure: (error) => this.#life.fail(error, 'STORAGE_FAILED'),
    });
    this.#inbound = new PeerMessages({
      node: this.#node,
      exchange: this.#exchange,
      answerer: new RepairAnswerer({ id, log, config, logger }),
      messagesMax: config.inboundMessagesMax,
      bytesMax: config.inboundBytesMax,
    });
    this.#cycle = new DriverCycle({
      clock,
      node: this.#node,
      life: this.#life,
      inbound: this.#inbound,
      executor: this.#executor,
      exchange: this.#exchange,
      appliedBytesMax: config.committedBytesMax,
      onTurn: () => {
        this.#call(() => options.onTurn?.());
        if (this.#justClosed.length > 0) this.#loseClosedLeader();
        this.#reportSurplus();
        this.#ticker.review();
      },
    });
    this.#failover = new FastFailover({
      id,
      voters: configuration.voters,
      config,
      clock,
      random,
      view: this.#node,
      isDrained: (member) => this.#isDrained(member),
      campaign: () => this.#campaign(),
    });
    this.#placement = new LeaderPlacement({
      config,
      clock,
      logger,
      random,
      watch: this.#watch,
      placement: () => this.#wanted,
      diskFull: () => this.#diskLow || this.#executor.writer.diskFull,
      dataMissing: () => this.#dataMissing,
      isConnected: (peer) => this.#failover.isConnected(peer),
      transfer: (to) => this.transferLeadership(to).type === 'started',
      heardRecently: (member) => this.heardRecently(member),
      reaches: (follower, voter) => this.#node.reaches(follower, voter),
      skipLastEntry: () => this.appendLastEntry(null),
      stepDown: () => {
        this.#call(() => this.#node.stepDown('the disk hangs'));
        this.#cycle.schedule();
      },
    });
    this.#flusher = new BackgroundFlush(config, clock, () => this.#executor.writer.sync());
    this.#grace = new FirstElectionGrace(config, clock);
    this.#ticker = new Ticker({
      config,
      clock,
      logger,
      onTicks: (ticks) => this.#onTicks(ticks),
      idle: () => this.#node.idle,
      onStall: (ms) => this.#watch.discount(ms),
    });
  }

  /** `follower` if the driver is not running; `leader` is null then. */
  get role(): Role {
    return this.#life.running ? this.#node.role : 'follower';
  }

  /** A term that is not saved yet is not shown, because a restart would forget it. */
  get term(): number {
    return this.#executor.suspended ? this.#options.hardState.load().term : this.#node.term;
  }

  /** Whether this member has entered a later term than `term`. Its log in memory may then differ from its files. */
  get hasUnsavedTerm(): boolean {
    return this.#node.term !== this.term;
  }

  get leader(): string | null {
    return this.#life.running ? this.#node.leader : null;
  }

  get commitIndex(): number {
    return this.#node.commitIndex;
  }

  get appliedIndex(): number {
    return this.#node.appliedIndex;
  }

  get lastIndex(): number {
    return this.#node.lastIndex;
  }

  /** See RaftNode.durableIndex. */
  get durableIndex(): number {
    return this.#node.durableIndex;
  }

  /** For how long the running sync of the log or of a vote has lasted; 0 if there is none. */
  get syncRunningMs(): number {
    return Math.max(this.#watch.runningMs, this.#executor.saveRunningMs);
  }

  get leaseValid(): boolean {
    return this.#life.running && this.#node.leaseValid;
  }

  /** See RaftNode.replicatedIndex. */
  replicatedIndex(count: number): number {
    return this.#life.running ? this.#node.replicatedIndex(count) : 0;
  }

  /** See RaftNode.leaderSilent. */
  get leaderSilent(): boolean {
    return this.#node.leaderSilent;
  }

  /** See RaftNode.heardRecently. */
  heardRecently(member: string): boolean {
    return this.#life.running && this.#node.heardRecently(member);
  }

  get configuration(): ConfigurationState {
    return this.#node.configuration;
  }

  get transferTarget(): string | null {
    return this.#life.running ? this.#node.transferTarget : null;
  }

  /** Number of cycles since startup. Consensus state changes only within a cycle. */
  get turns(): number {
    return this.#cycle.turns;
  }

  /** Idempotent. Throws `STOPPED` after `stop`. */
  start(): void {
    if (!this.#life.begin()) return;
    this.#grace.begin(this.#node.status());
    this.#ticker.start();
    this.#flusher.start();
    this.#failover.start();
    this.#cycle.schedule();
  }

  /** Stops all work and waits for the disk. Idempotent; never rejects. */
  async stop(): Promise<void> {
    this.#life.end();
    await this.#exchange.idle();
    await this.#executor.saved;
    await this.#executor.writer.idle();
    // With asyncFlush, acknowledged entries may not be durable yet, and a graceful shutdown must not lose them.
    if (!this.#life.failed) await this.#executor.writer.finish();
  }

  /**
   * On the leader, appends `frame` (see RaftNode.propose). It is written and sent at the end of this event-loop iteration,
   * together with all other proposals.
   */
  propose(kind: EntryKind, frame: Buffer): ProposeResult {
    return this.#offer(() => this.#node.propose(kind, frame));
  }

  /**
   * Processes proposals immediately, so that followers and disk work in parallel with the rest of the iteration. A cycle
   * that is running does that anyway.
   *
   * @param propose is called first. Its proposals do not schedule another cycle, which could cost an iteration of its own.
   */
  flush(propose?: () => void): void {
    this.#cycle.flush(propose);
  }

  /** Changes the members (see RaftNode.proposeConfiguration). */
  changeMembers(target: MembershipTarget): ProposeResult {
    return this.#offer(() => this.#node.proposeConfiguration(target));
  }

  /** Makes this member the leader by order of an operator (see RaftNode.promote). */
  promote(): PromotionRefusal | null {
    if (!this.#life.running) return 'stopped';
    const refusal = this.#node.promote();
    if (refusal === null) this.#cycle.schedule();
    return refusal;
  }

  /** Makes this member the only one by order of an operator (see RaftNode.recover). */
  recover(): RecoveryRefusal | null {
    if (!this.#life.running) return 'stopped';
    const refusal = this.#node.recover();
    if (refusal === null) this.#cycle.schedule();
    return refusal;
  }

  /** See RaftNode.fence. */
  fence(promotedTerm: number, source: string): void {
    if (!this.#life.running) return;
    this.#call(() => this.#node.fence(promotedTerm, source));
    this.#cycle.schedule();
  }

  /** Transfers leadership to the voter `to` (see RaftNode.transferLeadership). */
  transferLeadership(to: string): TransferResult {
    if (!this.#life.running) return { type: 'refused', reason: 'stopped' };
    const awaitsLastEntry = this.#options.onTransfer !== undefined;
    const result = this.#node.transferLeadership(to, awaitsLastEntry);
    if (result.type !== 'started') return result;
    this.#cycle.schedule();
    this.#call(() => this.#options.onTransfer?.());
    return result;
  }

  /** See RaftNode.appendLastEntry. */
  appendLastEntry(frame: Buffer | null): void {
    if (!this.#life.running) return;
    // With a full disk the transfer is more important than the entry.
    this.#node.appendLastEntry(this.#executor.writer.diskFull ? null : frame);
    this.#cycle.schedule();
  }

  /**
   * Calls `done` once. The result is `current` when a quorum has confirmed that this member was leader at or after the time
   * of the call, and the state machine reflects everything committed by then. It is `lost` if this can no longer be
   * determined. Rejections are reported before this method returns. Reads of one event-loop iteration share one heartbeat
   * round.
   */
  readIndex(done: ReadDone): void {
    if (!this.#life.running) {
      done({ type: 'lost', reason: 'stopped' });
      return;
    }
    const result = this.#node.readIndex();
    if (result.type === 'refused') {
      done({ type: 'lost', reason: result.reason });
      return;
    }
    this.#reads.asked(result.id, done);
    this.#cycle.schedule();
  }

  /** While disk space is low, this member transfers leadership if possible, and does not accept it. */
  setDiskLow(low: boolean): void {
    this.#diskLow = low;
  }

  /** The same while the state machine needs entries that precede this member's log. */
  setDataMissing(missing: boolean): void {
    this.#dataMissing = missing;
  }

  /**
   * Says where the leader should be. A drained member transfers leadership, is not offered it while another voter can lead, and
   * campaigns after all others. May be called before `start`.
   */
  setPlacement(placement: Placement): void {
    this.#wanted = placement;
  }

  /** Retries writes that failed because the disk was full, because there may be space now. */
  retryHeld(): void {
    if (this.#life.running) this.#executor.writer.retryNow();
  }

  /** A state machine that lagged behind its input must call this when it has applied more entries. */
  machineAdvanced(): void {
    if (this.#life.running) this.#executor.machineAdvanced();
  }

  /**
   * Processes messages of the peer `from` at the end of this event-loop iteration. Messages that claim another sender are
   * ignored.
   */
  receive(from: string, messages: readonly Message[]): void {
    if (this.#enqueue(from, messages)) this.#cycle.schedule();
  }

  /**
   * Like `receive`, but usually within this call for appends, heartbeats and their responses. A leader's responses to its clients then
   * leave in the same iteration. While a follower has entries that are not synced, further ones still share a write.
   */
  receiveNow(from: string, messages: readonly Message[]): void {
    if (!this.#enqueue(from, messages)) return;
    const { role, lastIndex } = this.#node;
    const collects = role !== 'leader' && this.#executor.writer.durableIndex < lastIndex;
    if (!collects && messages.every(isRoutine)) this.#cycle.runSoon();
    else this.#cycle.schedule();
  }

  peerOpened(peer: string): void {
    if (!this.#life.running || peer === this.#options.id) return;
    this.#failover.peerOpened(peer);
    this.#exchange.peerOpened(peer);
  }

  /** The connection to `peer` closed. */
  peerClosed(peer: string): void {
    if (!this.#life.running || peer === this.#options.id) return;
    this.#justClosed.push(peer);
    this.#losePeer(peer);
  }

  /** The cycle may have handled the last messages of a closed peer. They would make it the leader again, until the election timeout. */
  #loseClosedLeader(): void {
    for (const peer of this.#justClosed.splice(0))
      if (this.#life.running && this.#node.leader === peer && !this.#failover.isConnected(peer))
        this.#losePeer(peer);
  }

  #losePeer(peer: string): void {
    const wasLeader = this.#node.leader === peer;
    this.#call(() => this.#node.campaignHint(peer));
    this.#failover.peerClosed(peer, wasLeader);
    this.#cycle.schedule();
  }

  status(): RaftStatus {
    const status = { ...this.#node.status(), term: this.term };
    if (this.#life.running) return status;
    return { ...status, role: 'follower', leader: null, progress: {}, leaseValid: false };
  }

  /** Snapshot transfers in progress, in both directions. */
  snapshotTransfers(): readonly SnapshotTransfer[] {
    return this.#exchange.transfers();
  }

  /** Throws `INVARIANT_VIOLATED` if the state of the core is inconsistent; for tests and simulation. */
  checkInvariants(): void {
    this.#node.checkInvariants();
  }

  metrics(): DriverMetrics {
    const { writer } = this.#executor;
    return {
      turns: this.#cycle.turns,
      readies: this.#cycle.readies,
      syncs: writer.syncs,
      syncMsLast: this.#watch.lastMs,
      syncMsMax: this.#watch.longestMs,
      entriesAppended: writer.entriesAppended,
      entriesApplied: this.#executor.entriesApplied,
      inboundDropped: this.#inbound.dropped,
      diskFull: writer.diskFull,
      diskFullCount: writer.fullCount,
      leadershipTransfers: this.#placement.leadershipTransfers,
      stalls: this.#ticker.stalls,
      longestStallMs: this.#ticker.longestStallMs,
      snapshotChunksSent: this.#exchange.chunksSent,
      snapshotChunksRefused: this.#exchange.chunksRefused,
      snapshotsInstalled: this.#executor.snapshotsInstalled,
      repairAnswers: this.#inbound.repairAnswers,
    };
  }

  #enqueue(from: string, messages: readonly Message[]): boolean {
    if (!this.#life.running || from === this.#options.id) return false;
    this.#ticker.catchUp();
    this.#inbound.add(from, messages, {
      diskFull: this.#executor.writer.diskFull,
      mayLead: this.#mayLead,
    });
    return true;
  }

  get #mayLead(): boolean {
    return !this.#diskLow && !this.#dataMissing && !this.#watch.unfit;
  }

  /** The only voter has nobody to wait for. */
  #isDrained(member: string): boolean {
    return this.#wanted.drained.includes(member) && this.#node.configuration.voters.length > 1;
  }

  #offer(append: () => ProposeResult): ProposeResult {
    if (!this.#life.running) return { type: 'refused', reason: 'stopped', leader: null };
    if (this.#executor.writer.diskFull)
      return { type: 'refused', reason: 'disk-full', leader: this.#node.leader };
    const result = append();
    if (result.type === 'appended') this.#cycle.schedule();
    return result;
  }

  #reportSurplus(): void {
    const { surplusFrom } = this.#node;
    if (surplusFrom === null || this.#surplusReported || !this.#life.running) return;
    this.#surplusReported = true;
    this.#call(() => this.#options.onSurplus?.(surplusFrom));
  }

  /**
   * Whether to decline leadership because clients would wait until the backlog is applied. A drained leader that is still in office
   * after an election timeout has found no better successor.
   */
  get #declinesForBacklog(): boolean {
    const { config, machine } = this.#options;
    return (
      this.#node.commitIndex - machine.appliedIndex > config.caughtUpLagMax &&
      this.#drainedLeaderTicks < config.electionTimeoutTicks
    );
  }

  #onTicks(ticks: number): void {
    const { leader } = this.#node;
    this.#drainedLeaderTicks =
      leader !== null && this.#isDrained(leader) ? this.#drainedLeaderTicks + ticks : 0;
    const drained = this.#isDrained(this.#options.id);
    const writes = !this.#executor.writer.diskFull && !this.#watch.slowNow;
    // A drained or lagging member still obeys a leader that transfers to it, because that one has found no other.
    this.#node.acceptsLeadership = this.#mayLead && writes && !drained && !this.#declinesForBacklog;
    this.#node.campaignsLast = drained || this.#watch.unfit;
    this.#node.disconnectedVoters = this.#node.configuration.voters.filter(
      (voter) => voter !== this.#options.id && !this.#failover.isConnected(voter),
    );
    this.#cycle.turn(this.#grace.lasts(this.#node) ? 0 : ticks);
    if (!this.#life.running) return;
    // Without space in the log nothing more is applied here, so the last entry of a transfer would never come.
    if (this.#executor.writer.diskFull && this.#node.transferTarget !== null) this.appendLastEntry(null);
    this.#placement.look(this.#node);
    this.#call(() => this.#options.onTick?.());
  }

  #onRole(): void {
    const status = this.#node.status();
    if (status.leader !== null) this.#failover.leaderKnown();
    this.#exchange.roleChanged(status);
    this.#placement.roleChanged(status);
    this.#call(() => this.#options.onRole(status));
  }

  #onConfiguration(state: ConfigurationState): void {
    const { voters, votersOutgoing, learners, learnersNext } = state;
    this.#failover.setVoters(voters);
    this.#exchange.retain(new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]));
  }

  #campaign(): void {
    // The member could not store its own vote or its first entry.
    if (this.#executor.writer.diskFull || this.#watch.hanging || this.#node.saving) return;
    this.#call(() => this.#node.campaign());
    this.#cycle.schedule();
  }

  /** Calls into the core. An exception is a bug and stops the driver. */
  #call(step: () => void): void {
    this.#life.attempt(step, 'INVARIANT_VIOLATED');
  }

  #halt(): void {
    this.#ticker.stop();
    this.#failover.stop();
    this.#exchange.halt();
    this.#executor.writer.halt();
    this.#inbound.clear();
    this.#flusher.stop();
    this.#reads.end();
  }
}

function isRoutine({ type }: Message): boolean {
  return (
    type === 'append-request' ||
    type === 'append-accepted' ||
    type === 'heartbeat-request' ||
    type === 'heartbeat-response'
  );
}
