import { Configuration } from '../membership/configuration.ts';
import { encodeConfiguration, type ConfigurationState } from '../wire/configuration-state.ts';
import { allocateFrame, ENTRY_HEADER_BYTES, EntryKind, sealEntry } from '../wire/entry.ts';
import { invariant } from '../errors.ts';
import { leaveJoint, planMembership } from '../membership/membership-change.ts';
import type { Message } from '../wire/message.ts';
import type { EntryFetch } from './ready.ts';
import type {
  MembershipTarget,
  ProposeResult,
  ReadIndexResult,
  RefusalReason,
  TransferResult,
} from '../ports/proposal.ts';
import type { RaftMember } from './raft-member.ts';
import { Replication } from './replication.ts';
import type { RoleBehaviour } from './role-behaviour.ts';
import type { ProgressStatus } from './status.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';

/** Replicates the log and decides which entries are committed. */
export class Leader implements RoleBehaviour {
  readonly role = 'leader';
  readonly leaderInOffice = true;
  readonly #raft: RaftMember;
  readonly #replication: Replication;
  /** Index of the first entry of this term. */
  readonly #firstIndex: number;
  #sinceQuorumCheck = 0;
  /**
   * For each of the last ticks, in a ring, the newest heartbeat round sent before it. The ring is two ticks shorter than
   * the timeout of a follower, because either side may be almost a full tick off.
   */
  readonly #roundBeforeTick: number[];
  #tick = 0;
  #transfer: LeadershipTransfer | null = null;

  constructor(raft: RaftMember) {
    this.#raft = raft;
    this.#firstIndex = raft.log.lastIndex + 1;
    this.#replication = new Replication(raft);
    this.#roundBeforeTick = new Array<number>(raft.config.electionTimeoutTicks - 2).fill(0);
  }

  /** Appends an entry of the new term, without which no older entry could be committed (paper §5.4.2). */
  start(): void {
    this.#append(EntryKind.NoOp, allocateFrame(0));
    const { unloggedConfiguration } = this.#raft;
    if (unloggedConfiguration !== null)
      this.#append(EntryKind.Membership, membershipFrame(unloggedConfiguration));
    this.#sendHeartbeats();
  }

  /** Whether a quorum has responded to a heartbeat so recently that none of its members can have timed out. */
  get leaseValid(): boolean {
    return this.#replication.answeredRound > this.#staleRound;
  }

  get transferTarget(): string | null {
    return this.#transfer?.target ?? null;
  }

  /** See RaftNode.idle. The newest round must be answered, so that the lease outlasts the rest. */
  get idle(): boolean {
    const { tracker, round } = this.#replication;
    for (const [, { match, ackedRound }] of tracker.followers()) {
      if (match !== this.#raft.log.lastIndex || ackedRound < round) return false;
    }
    return this.#transfer === null && this.#raft.reads.pendingCount === 0;
  }

  /** See RaftNode.replicatedIndex. */
  replicatedIndex(count: number): number {
    return this.#replication.tracker.replicatedIndex(count);
  }

  /** See RaftNode.heardRecently. */
  heardRecently(member: string): boolean {
    return (this.#replication.tracker.follower(member)?.ackedRound ?? 0) > this.#staleRound;
  }

  /** See RaftNode.reaches. */
  reaches(follower: string, voter: string): boolean {
    return this.#replication.tracker.follower(follower)?.disconnectedVoters.includes(voter) === false;
  }

  progressOf(member: string): ProgressStatus | null {
    const { id, log, configuration } = this.#raft;
    const learner = configuration.isLearner(member);
    if (member === id) {
      const { acceptsLeadership } = this.#raft;
      const next = log.lastIndex + 1;
      return { match: log.durableIndex, next, state: 'replicate', learner, acceptsLeadership };
    }
    const follower = this.#replication.tracker.follower(member);
    if (follower === undefined) return null;
    const { match, next, state, acceptsLeadership } = follower;
    return { match, next, state, learner, acceptsLeadership };
  }

  get progress(): Readonly<Record<string, ProgressStatus>> {
    const status: Record<string, ProgressStatus> = {};
    const followers = [...this.#replication.tracker.followers()].map(([peer]) => peer);
    for (const member of [this.#raft.id, ...followers]) {
      const progress = this.progressOf(member);
      if (progress !== null) status[member] = progress;
    }
    return status;
  }

  propose(kind: EntryKind, frame: Buffer): ProposeResult {
    const { log, config } = this.#raft;
    if (this.#transfer !== null) return this.#refused('transferring');
    if (frame.length > config.entryBytesMax) return this.#refused('entry-too-large');
    const waiting = log.lastIndex - log.commitIndex;
    const overBytes = waiting > 0 && log.uncommittedBytes + frame.length > config.uncommittedBytesMax;
    if (overBytes || waiting >= config.uncommittedEntriesMax) return this.#refused('too-many-uncommitted');
    return { type: 'appended', index: this.#append(kind, frame), term: this.#raft.term };
  }

  /** See RaftNode.proposeConfiguration. */
  proposeConfiguration(target: MembershipTarget): ProposeResult {
    const { log, configuration } = this.#raft;
    if (configuration.joint || log.membershipPending) return this.#refused('membership-change-pending');
    const plan = planMembership(configuration.state, target);
    switch (plan.type) {
      case 'invalid':
        return this.#refused('membership-invalid');
      case 'unchanged':
        return this.#refused('membership-unchanged');
      case 'next':
        if (
          !this.#replication.tracker.canElect(new Configuration(leaveJoint(plan.state)), this.#staleRound)
        ) {
          return this.#refused('members-not-ready');
        }
        return this.propose(EntryKind.Membership, membershipFrame(plan.state));
    }
  }

  /** See RaftNode.transferLeadership. */
  transferTo(target: string, awaitsLastEntry: boolean): TransferResult {
    const { id, config, configuration, logger, term } = this.#raft;
    if (target === id) return { type: 'refused', reason: 'already-leader' };
    if (!configuration.state.voters.includes(target)) return { type: 'refused', reason: 'no-such-voter' };
    if (this.#transfer !== null) return { type: 'refused', reason: 'transferring' };
    logger.info('transferring leadership', { term, target });
    this.#transfer = new LeadershipTransfer(target, config.electionTimeoutTicks, !awaitsLastEntry);
    this.#tellTarget();
    return { type: 'started' };
  }

  /** See RaftNode.appendLastEntry. */
  appendLastEntry(frame: Buffer | null): void {
    const transfer = this.#transfer;
    if (transfer === null || transfer.complete) return;
    if (frame !== null) this.#append(EntryKind.Data, frame);
    transfer.completed();
    this.#tellTarget();
  }

  /**
   * The followers may have received heartbeats until now and would wait for a whole election timeout, so one of them is asked to
   * campaign.
   */
  stepDown(reason: string): void {
    const { logger, term } = this.#raft;
    logger.warn(`${reason}, stepping down`, { term });
    const successor = this.#replication.tracker.mostAdvancedVoter();
    if (successor !== null) this.#sendTimeoutNow(successor);
    this.#raft.becomeFollower(term, null);
  }

  /** See RaftNode.readIndex. */
  readIndex(): ReadIndexResult {
    const { reads } = this.#raft;
    return reads.full ? { type: 'refused', reason: 'too-many-reads' } : { type: 'asked', id: reads.ask() };
  }

  tick(): void {
    const { config } = this.#raft;
    this.#roundBeforeTick[this.#tick % this.#roundBeforeTick.length] = this.#replication.round;
    this.#tick++;
    this.#sinceQuorumCheck++;
    if (this.#sinceQuorumCheck >= config.electionTimeoutTicks) {
      this.#sinceQuorumCheck = 0;
      if (!this.#replication.tracker.checkQuorum()) {
        this.stepDown('lost contact with the quorum');
        return;
      }
    }
    if (this.#transfer?.tick() === true) this.#endTransfer('timed out');
    this.#replication.tick();
  }

  step(message: Message): void {
    const progress = this.#replication.tracker.follower(message.from);
    if (progress === undefined) return;
    switch (message.type) {
      case 'append-accepted':
        progress.markActive();
        if (this.#replication.accepted(message, progress)) this.#matchMoved();
        return;
      case 'append-rejected':
        progress.markActive();
        this.#replication.rejected(message, progress);
        return;
      case 'heartbeat-response':
        progress.markActive();
        if (this.#replication.heartbeatAnswered(message, progress)) this.#matchMoved();
        this.#confirmReads();
        return;
      case 'snapshot-answer':
        progress.markActive();
        return;
      case 'append-request':
      case 'heartbeat-request':
      case 'snapshot-chunk':
        this.#raft.logger.error('ignored a second leader in the same term', { leader: message.from });
        return;
      case 'pre-vote-request':
      case 'pre-vote-response':
      case 'vote-request':
      case 'vote-response':
      case 'timeout-now':
      case 'repair-request':
      case 'repair-answer':
        return;
    }
  }

  persisted(): void {
    this.#advanceCommit();
  }

  snapshotSent(peer: string, index: number): void {
    if (this.#replication.snapshotSent(peer, index)) this.#matchMoved();
  }

  snapshotFailed(peer: string): void {
    this.#replication.snapshotFailed(peer);
  }

  /** A membership entry was applied. */
  configured(): void {
    const { id, configuration, log } = this.#raft;
    for (const [peer, progress] of this.#replication.tracker.reconfigure(configuration, log.lastIndex + 1)) {
      // Tells a removed member that has the entry about its removal; the group sends it nothing else.
      this.#replication.sendHeartbeat(peer, progress);
    }
    const target = this.transferTarget;
    if (target !== null && !configuration.state.voters.includes(target))
      this.#endTransfer('the target is no longer a voter');
    if (!configuration.joint && !configuration.isVoter(id)) {
      this.#leaveOffice();
      return;
    }
    this.#advanceCommit();
    this.#confirmReads();
  }

  /** Entries were applied. Ends a joint phase that was started by one of them, or before this leader was elected. */
  applied(): void {
    const { configuration, log } = this.#raft;
    const { state, joint } = configuration;
    if (!joint || !state.autoLeave || log.membershipPending || this.#transfer !== null) return;
    this.#append(EntryKind.Membership, membershipFrame(leaveJoint(state)));
  }

  connectionLost(peer: string): void {
    this.#replication.tracker.follower(peer)?.connectionLost();
    if (peer === this.transferTarget) this.#endTransfer('connection to the target closed');
  }

  sendsDue(): boolean {
    return this.#roundDue || this.#replication.appendsDue() || this.#replication.asks;
  }

  /** Sends everything that is sent in batches: appends, and one heartbeat round for all ticks and pending reads. */
  prepareReady(): void {
    if (this.#roundDue) this.#sendHeartbeats();
    this.#replication.sendAppends();
  }

  takeFetches(): readonly EntryFetch[] {
    return this.#replication.takeFetches();
  }

  entryFetched(fetch: EntryFetch): void {
    this.#replication.entryFetched(fetch);
  }

  takeSnapshotsDue(): readonly string[] {
    return this.#replication.takeSnapshotsDue();
  }

  checkInvariants(): void {
    const { log } = this.#raft;
    this.#replication.tracker.checkInvariants(log.lastIndex);
    const agreed = this.#replication.tracker.durableIndex(log.durableIndex);
    const open = agreed > log.commitIndex && log.term(agreed) === this.#raft.term;
    invariant(!open, `entry ${agreed} is on a quorum and not committed`);
  }

  /** The newest stale round: a member that has responded to no later round may have timed out. */
  get #staleRound(): number {
    return this.#roundBeforeTick[this.#tick % this.#roundBeforeTick.length] as number;
  }

  get #ownTermCommitted(): boolean {
    return this.#raft.log.commitIndex >= this.#firstIndex;
  }

  /** Until an entry of this term is committed, the commit index may be lower than that of an earlier leader, so reads wait. */
  get #roundDue(): boolean {
    return this.#replication.heartbeatsDue || (this.#raft.reads.waiting && this.#ownTermCommitted);
  }

  #refused(reason: RefusalReason): ProposeResult {
    return { type: 'refused', reason, leader: this.#raft.id };
  }

  #append(kind: EntryKind, frame: Buffer): number {
    const { log, term } = this.#raft;
    const { index, address, hash } = log.last;
    log.append(sealEntry(frame, { index: index + 1, term, kind, address, prevHash: hash }));
    return index + 1;
  }

  #sendHeartbeats(): void {
    this.#replication.sendHeartbeats();
    if (this.#ownTermCommitted) {
      this.#raft.reads.roundBegins(this.#replication.round, this.#raft.log.commitIndex);
      this.#confirmReads();
    }
  }

  #confirmReads(): void {
    if (this.#raft.reads.pendingCount > 0) this.#raft.reads.answered(this.#replication.answeredRound);
  }

  #matchMoved(): void {
    this.#advanceCommit();
    this.#tellTarget();
  }

  /**
   * Commits entries of this term that are durable on a quorum. Older entries are committed with them, but never counted by
   * themselves (paper §5.4.2, figure 8).
   */
  #advanceCommit(): void {
    const { log, term } = this.#raft;
    const index = this.#replication.tracker.durableIndex(log.durableIndex);
    if (index > log.commitIndex && log.term(index) === term) log.commitTo(index);
  }

  #tellTarget(): void {
    const target = this.transferTarget;
    if (target === null) return;
    const match = this.#replication.tracker.follower(target)?.match ?? 0;
    if (this.#transfer?.shouldTell(match, this.#raft.log.lastIndex) === true) this.#sendTimeoutNow(target);
  }

  #sendTimeoutNow(to: string): void {
    const { id, term } = this.#raft;
    this.#raft.send({ type: 'timeout-now', from: id, to, term });
  }

  #endTransfer(reason: string): void {
    this.#raft.logger.warn('leadership transfer aborted', { target: this.transferTarget, reason });
    this.#transfer = null;
    this.applied();
  }

  /** Steps down after this member was removed from the group. A member with the complete log may campaign at once. */
  #leaveOffice(): void {
    const { configuration, log, logger, term } = this.#raft;
    logger.info('no longer a voter, stepping down', { term });
    // Sends the commit index first, so that the other members use the new configuration for the election.
    this.#replication.sendHeartbeats();
    const { tracker } = this.#replication;
    const complete = configuration.voters.filter((voter) => tracker.follower(voter)?.match === log.lastIndex);
    const successor = complete.find((voter) => tracker.follower(voter)?.acceptsLeadership) ?? complete[0];
    if (successor !== undefined) this.#sendTimeoutNow(successor);
    this.#raft.becomeFollower(term, null);
  }
}

function membershipFrame(state: ConfigurationState): Buffer {
  const body = encodeConfiguration(state);
  const frame = allocateFrame(body.length);
  frame.set(body, ENTRY_HEADER_BYTES);
  return frame;
}
