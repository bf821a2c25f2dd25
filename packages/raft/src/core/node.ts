import type { RaftConfig } from '../ports/config.ts';
import { Configuration } from '../membership/configuration.ts';
import type { ConfigurationState } from '../wire/configuration-state.ts';
import { EntryKind, type LogIndex } from '../wire/entry.ts';
import { RaftError, invariant } from '../errors.ts';
import type { Logger, Random } from '@ledgermq/platform';
import type { Message } from '../wire/message.ts';
import type { EntryFetch, Ready } from './ready.ts';
import { ApplyBatching } from './apply-batching.ts';
import { Outbox } from './outbox.ts';
import type { PromotionRefusal, RecoveryRefusal } from './promotion.ts';
import type { MembershipTarget, ProposeResult, ReadIndexResult, TransferResult } from '../ports/proposal.ts';
import { Raft } from './raft.ts';
import { RaftLog } from './raft-log.ts';
import type { LeaderView, ProgressStatus, RaftStatus, Role, RoleChange } from './status.ts';
import { NO_VOTE_FLOOR, type HardState, type LogStorage, type VoteFloor } from '../ports/storage.ts';
import type { SnapshotMeta } from '../wire/log-position.ts';
import { TERM_MAX } from './term-reach.ts';

export interface RaftNodeOptions {
  readonly id: string;
  /**
   * The configuration as of `appliedIndex`. It need not contain this member; a member that is not in it follows any leader
   * and never campaigns.
   */
  readonly configuration: ConfigurationState;
  readonly config: RaftConfig;
  /** Read by the node, written by the driver. Its content at startup must be durable. */
  readonly log: LogStorage;
  /** The loaded state; the driver saves the hard state of each Ready. */
  readonly hardState: HardState;
  /** Highest index that the state machine has applied durably. */
  readonly appliedIndex: number;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * Minimum log that a leader must have, set if the log of this member was damaged. Until its log is repaired, the member
   * does not lead, and does not vote for a candidate whose log lacks entries that it had acknowledged.
   */
  readonly voteFloor?: VoteFloor;
  /**
   * Whether the log contains no configuration, and this member must append the given one when it leads. Default: false.
   */
  readonly logsConfiguration?: boolean;
  /** Whether a follower may apply small entries up to a tick later, together. Default: false. */
  readonly appliesInBatches?: boolean;
}

/**
 * One member of one Raft group, as a deterministic state machine without I/O (paper: Ongaro and Ousterhout, "In Search of
 * an Understandable Consensus Algorithm"; thesis: Ongaro, "Consensus: Bridging Theory and Practice").
 *
 * Inputs are ticks, messages, proposals and disk notifications. The output is a sequence of {@link Ready} batches. All
 * calls are synchronous. A call that throws `INVARIANT_VIOLATED` leaves the node unusable.
 */
export class RaftNode implements LeaderView {
  readonly #raft: Raft;
  readonly #log: RaftLog;
  readonly #outbox: Outbox;
  readonly #config: RaftConfig;
  readonly #batching: ApplyBatching | null;
  #announced: RoleChange;

  /** Throws `CONFIG_INVALID` for invalid ids and `STATE_INVALID` for inconsistent storage. */
  constructor(options: RaftNodeOptions) {
    if (options.id === '') throw new RaftError('CONFIG_INVALID', 'id must not be empty');
    const configuration = new Configuration(options.configuration);
    this.#config = options.config;
    this.#log = new RaftLog({
      storage: options.log,
      recentBytesMax: options.config.recentBytesMax,
      commitIndex: options.hardState.commit,
      appliedIndex: options.appliedIndex,
    });
    if (options.hardState.term < this.#log.lastTerm) {
      throw new RaftError('STATE_INVALID', 'the saved term is older than the last entry');
    }
    if (this.#log.lastTerm >= TERM_MAX) {
      throw new RaftError(
        'STATE_INVALID',
        `the log ends in term ${this.#log.lastTerm}, which is above the limit`,
      );
    }
    this.#batching = options.appliesInBatches === true ? new ApplyBatching(this.#log) : null;
    this.#outbox = new Outbox(options.config.outboxMessagesMax);
    this.#raft = new Raft({
      id: options.id,
      config: options.config,
      configuration,
      log: this.#log,
      outbox: this.#outbox,
      random: options.random,
      logger: options.logger,
      hardState: options.hardState,
      voteFloor: options.voteFloor ?? NO_VOTE_FLOOR,
      logsConfiguration: options.logsConfiguration ?? false,
    });
    this.#announced = this.#raft.roleState;
  }

  get id(): string {
    return this.#raft.id;
  }

  get role(): Role {
    return this.#raft.behaviour.role;
  }

  get term(): number {
    return this.#raft.term;
  }

  get leader(): string | null {
    return this.#raft.leader;
  }

  /** The member that was last promised a vote for the next term, unless this one has campaigned since. */
  get supported(): string | null {
    return this.#raft.supported;
  }

  /** Counts the pre-vote requests after which this member has left the election to their sender. */
  get backOffs(): number {
    return this.#raft.backOffs;
  }

  get commitIndex(): number {
    return this.#log.commitIndex;
  }

  get appliedIndex(): number {
    return this.#log.appliedIndex;
  }

  get lastIndex(): number {
    return this.#log.lastIndex;
  }

  get leaseValid(): boolean {
    return this.#raft.leading?.leaseValid ?? false;
  }

  get configuration(): ConfigurationState {
    return this.#raft.configuration.state;
  }

  /** The highest index that was reported to `persisted`. */
  get durableIndex(): number {
    return this.#raft.log.durableIndex;
  }

  get transferTarget(): string | null {
    return this.#raft.leading?.transferTarget ?? null;
  }

  /** On the leader, the highest index that is durable on `count` other members, voters or learners; otherwise 0. */
  replicatedIndex(count: number): number {
    return this.#raft.leading?.replicatedIndex(count) ?? 0;
  }

  /** Whether this member has not heard from a leader for an election timeout, or since it started. */
  get leaderSilent(): boolean {
    return this.#raft.leaderSilent;
  }

  /**
   * Whether the log has been complete and unchanged for an election timeout, and the leader and its followers hear each other. The
   * next ticks may then be given at once, up to half an election timeout: they start no election and end no lease.
   */
  get idle(): boolean {
    return this.#raft.idle;
  }

  /** On the leader: whether `member` has answered a heartbeat that was sent less than an election timeout ago. */
  heardRecently(member: string): boolean {
    return this.#raft.leading?.heardRecently(member) ?? false;
  }

  /** On the leader: whether `follower` has a connection to `voter`, according to its last response to a heartbeat. */
  reaches(follower: string, voter: string): boolean {
    return this.#raft.leading?.reaches(follower, voter) ?? false;
  }

  /** The voters to which this member has no connection. Its leader learns from them whether a voter that it does not hear is down. */
  set disconnectedVoters(voters: readonly string[]) {
    this.#raft.disconnectedVoters = voters;
  }

  /**
   * Whether this member would accept leadership from another one. The member reports this to its leader, which otherwise
   * does not offer it.
   */
  set acceptsLeadership(accepts: boolean) {
    this.#raft.acceptsLeadership = accepts;
  }

  /** Whether this member waits for an additional election timeout before it campaigns, so that any other member comes first. */
  set campaignsLast(last: boolean) {
    this.#raft.campaignsLast = last;
  }

  progressOf(member: string): ProgressStatus | null {
    return this.#raft.leading?.progressOf(member) ?? null;
  }

  /** Must be called every `tickMs`. */
  tick(): void {
    this.#batching?.tick();
    this.#raft.tick();
  }

  /**
   * Processes a received message. Messages for other members are ignored. The driver is responsible for authenticating
   * senders.
   */
  step(message: Message): void {
    this.#batching?.received(message);
    this.#raft.step(message);
  }

  /**
   * On the leader, appends `frame`. The caller has written the body; the node fills in the header. The frame must not be
   * used by the caller afterwards.
   */
  propose(kind: EntryKind, frame: Buffer): ProposeResult {
    const leading = this.#raft.leading;
    if (leading === null) return { type: 'refused', reason: 'not-leader', leader: this.#raft.leader };
    invariant(kind !== EntryKind.Membership, 'use proposeConfiguration to change members');
    return leading.propose(kind, frame);
  }

  /**
   * On the leader, changes the members to `target`. Only one change may be in progress; it takes effect when its entry is
   * applied. A change of several voters uses a joint configuration, which the leader ends automatically.
   */
  proposeConfiguration(target: MembershipTarget): ProposeResult {
    const leading = this.#raft.leading;
    if (leading === null) return { type: 'refused', reason: 'not-leader', leader: this.#raft.leader };
    return leading.proposeConfiguration(target);
  }

  /**
   * Transfers leadership to the voter `to` (thesis §3.10), after bringing it up to date. Proposals are rejected meanwhile.
   * The transfer is aborted after an election timeout, and when this member stops being leader.
   *
   * @param awaitsLastEntry whether the caller will call `appendLastEntry`, for which the target waits
   */
  transferLeadership(to: string, awaitsLastEntry: boolean = false): TransferResult {
    return this.#raft.leading?.transferTo(to, awaitsLastEntry) ?? { type: 'refused', reason: 'not-leader' };
  }

  /** Appends the last entry of a leader that transfers its leadership; null if it has none. No effect without a transfer. */
  appendLastEntry(frame: Buffer | null): void {
    this.#raft.leading?.appendLastEntry(frame);
  }

  /** Gives up leadership at once, without a transfer. `reason` is logged. No effect in other roles. */
  stepDown(reason: string): void {
    this.#raft.leading?.stepDown(reason);
  }

  /**
   * Lets a leader apply what is committed by now, even if that is durable only on the others (thesis §10.2.1). The state machine must
   * not save its state before the log is durable up to there.
   */
  applyUnsynced(): void {
    if (this.role === 'leader' && this.#log.unpersistedBytes < this.#config.unpersistedBytesMax)
      this.#log.releaseWritten();
  }

  /**
   * Makes this member the leader and only voter by order of an operator, because the only voter is lost. Entries that only
   * lost members have are missing afterwards; if such a member returns, it reports them in `surplusFrom`. Returns null, or
   * why it is impossible.
   */
  promote(): PromotionRefusal | null {
    return this.#raft.promote();
  }

  /**
   * Like `promote`, for a group that has lost the majority of its voters. All other members are removed. This member keeps its
   * whole log, including uncommitted entries. The others are fenced when they contact a member that knows of the recovery.
   */
  recover(): RecoveryRefusal | null {
    return this.#raft.recover();
  }

  /**
   * `source` reports that the group is in `promotedTerm`. If a member was promoted between this member's term and that one, this
   * member steps down, and neither votes nor leads until a leader of the promoted group has repaired it, also after a restart.
   */
  fence(promotedTerm: number, source: string): void {
    this.#raft.fence(promotedTerm, source);
  }

  /**
   * Index of the first entry that the current leader lacks because it was promoted without that entry. Null if there is
   * none. The node accepts no entries until the log is truncated before this index, which requires recreating the node.
   */
  get surplusFrom(): LogIndex | null {
    return this.#raft.surplusFrom;
  }

  /**
   * Requests an index that is at least the current commit index, confirmed by a quorum (thesis §6.4). The result is
   * returned in Ready.reads or Ready.readsLost.
   */
  readIndex(): ReadIndexResult {
    return this.#raft.leading?.readIndex() ?? { type: 'refused', reason: 'not-leader' };
  }

  /** `peer` has installed the snapshot that ends at `index`. */
  snapshotSent(peer: string, index: number): void {
    this.#raft.leading?.snapshotSent(peer, index);
  }

  /** A snapshot transfer to `peer` failed. It is retried when the peer responds again. */
  snapshotFailed(peer: string): void {
    this.#raft.leading?.snapshotFailed(peer);
  }

  /** An entry requested by a Ready is in memory. Ignored if it is no longer needed. */
  entryFetched(fetch: EntryFetch): void {
    this.#raft.leading?.entryFetched(fetch);
  }

  /**
   * Called when a snapshot was received completely from the leader `from` of `term`.
   *
   * - `install`: the driver must install it durably and then call `snapshotInstalled`.
   * - `known`: the log already contains its entries, so the sender may treat it as installed.
   * - `stale`: it is not from the leader of the current term.
   */
  installSnapshot(meta: SnapshotMeta, from: string, term: number): 'install' | 'known' | 'stale' {
    return this.#raft.installSnapshot(meta, from, term);
  }

  /** The snapshot `meta` has durably replaced log and state machine. */
  snapshotInstalled(meta: SnapshotMeta): void {
    this.#raft.snapshotInstalled(meta);
  }

  /**
   * The connection to `peer` closed. A follower of that peer stops waiting for it: it may vote for another candidate at
   * once, and may `campaign`. A leader treats messages in flight to that peer as lost.
   */
  campaignHint(peer: string): void {
    this.#raft.behaviour.connectionLost(peer);
  }

  /**
   * Starts a pre-vote without waiting for the timeout. Does nothing, and returns false, on a leader, on a member with an
   * active leader, on a member that must not lead, and while elections are known to be slow (see `ElectionBackoff`).
   */
  campaign(): boolean {
    if (this.#raft.behaviour.leaderInOffice || this.#raft.electionBackoff.factor > 1) return false;
    this.#raft.startElection();
    return this.#raft.behaviour.role !== 'follower';
  }

  /** The entry (`index`, `term`) and everything appended before it are durable. */
  persisted(index: number, term: number): void {
    if (this.#log.persisted(index, term)) this.#raft.behaviour.persisted();
  }

  /** Whether the next Ready has a hard state to save. */
  get hardStateChanged(): boolean {
    return this.#raft.hardStateChanged;
  }

  /** Whether a hard state is being saved; see `beginSave`. */
  get saving(): boolean {
    return this.#raft.saving;
  }

  /**
   * Takes the hard state out of the next Ready, to be saved in the background; null if it has not changed. No Ready may be taken until
   * `endSave`. The election timer stands still meanwhile, because the others cannot answer what this member has not sent yet.
   */
  beginSave(): HardState | null {
    const state = this.#raft.takeHardState();
    if (state !== null) this.#raft.saving = true;
    return state;
  }

  /** The state from `beginSave` is durable. */
  endSave(): void {
    this.#raft.saving = false;
  }

  hasReady(): boolean {
    return (
      !this.#outbox.empty ||
      this.#log.hasUnhanded() ||
      this.#appliesNow ||
      this.#raft.hardStateChanged ||
      (this.#raft.leading?.sendsDue() ?? false) ||
      this.#raft.configurationChanged ||
      this.#raft.reads.hasResults ||
      this.#roleChanged
    );
  }

  /** Returns the next batch of work; {@link Ready} describes how to process it. */
  ready(): Ready {
    // Must come first: applying a membership change affects who receives messages and who leads.
    const committed = this.#appliesNow ? this.#log.takeCommitted(this.#config.committedBytesMax) : [];
    if (committed.length > 0) this.#raft.applied(committed);
    this.#raft.leading?.prepareReady();
    const roleChange = this.#roleChanged ? this.#raft.roleState : null;
    if (roleChange !== null) this.#announced = roleChange;
    const { messages, afterSync } = this.#outbox.take();
    this.#raft.messagesTaken();
    const { reads, readsLost } = this.#raft.reads.take();
    return {
      hardState: this.#raft.takeHardState(),
      entries: this.#log.takeUnhanded(),
      messages,
      afterSync,
      committed,
      roleChange,
      configuration: this.#raft.takeConfiguration(),
      reads,
      readsLost,
      snapshotsDue: this.#raft.leading?.takeSnapshotsDue() ?? [],
      fetches: this.#raft.leading?.takeFetches() ?? [],
    };
  }

  status(): RaftStatus {
    return {
      id: this.#raft.id,
      role: this.role,
      term: this.term,
      leader: this.leader,
      commitIndex: this.commitIndex,
      appliedIndex: this.appliedIndex,
      lastIndex: this.lastIndex,
      lastTerm: this.#raft.log.lastTerm,
      progress: this.#raft.leading?.progress ?? {},
      leaseValid: this.leaseValid,
      configuration: this.configuration,
      memberState: this.#raft.memberState,
      transferTarget: this.transferTarget,
      pendingReads: this.#raft.reads.pendingCount,
    };
  }

  /** Throws `INVARIANT_VIOLATED` if the state is inconsistent. Iterates over all entries in memory. */
  checkInvariants(): void {
    this.#raft.checkInvariants();
  }

  get #appliesNow(): boolean {
    if (!this.#log.hasCommitted()) return false;
    return this.role !== 'follower' || this.leader === null || this.#batching?.waits !== true;
  }

  get #roleChanged(): boolean {
    const { role, term, leader } = this.#announced;
    return this.role !== role || this.term !== term || this.leader !== leader;
  }
}
