import { ElectionTimer } from './election-timer.ts';
import type { AppendRequest, HeartbeatRequest, Message, SnapshotChunk } from '../wire/message.ts';
import { promotedBetween } from './promotion.ts';
import type { RaftMember } from './raft-member.ts';
import type { RoleBehaviour } from './role-behaviour.ts';

/**
 * Follows the leader of a term, or waits for one.
 *
 * Invariant: the log equals the leader's up to `matched`. Acknowledgements cover at most min(matched, durable), so they
 * include only entries that are on disk and were checked against the leader of this term. The object is discarded when the
 * term ends, and with it all pending acknowledgements.
 */
export class Follower implements RoleBehaviour {
  readonly role = 'follower';
  readonly #raft: RaftMember;
  readonly #timer: ElectionTimer;
  #matched = 0;
  #acknowledged = 0;
  /** The leader asked this member to campaign, but a membership change must be applied first. */
  #takeoverDue = false;
  #conflictReported = false;

  constructor(raft: RaftMember) {
    this.#raft = raft;
    this.#timer = new ElectionTimer(raft.config.electionTimeoutTicks, raft.random);
  }

  get leaderInOffice(): boolean {
    return this.#raft.leader !== null && this.#timer.withinTimeout;
  }

  tick(): void {
    const { campaignsLast, electionBackoff } = this.#raft;
    if (this.#timer.tick(campaignsLast, electionBackoff.factor)) this.#raft.startElection();
  }

  /** Restarts the full timeout, because this member has voted for another. */
  postponeElection(): void {
    this.#timer.reset();
  }

  step(message: Message): void {
    switch (message.type) {
      case 'append-request':
        if (this.#acceptLeader(message.from)) this.#onAppend(message);
        return;
      case 'heartbeat-request':
        if (this.#acceptLeader(message.from)) this.#onHeartbeat(message);
        return;
      case 'snapshot-chunk':
        if (this.#acceptLeader(message.from) && this.#replacesSurplus(message)) this.#raft.surplusFound(1);
        return;
      case 'timeout-now':
        this.#takeoverDue = true;
        this.#takeOver();
        if (!this.#raft.log.membershipUnapplied) this.#takeoverDue = false;
        return;
      case 'append-accepted':
      case 'append-rejected':
      case 'heartbeat-response':
      case 'pre-vote-request':
      case 'pre-vote-response':
      case 'vote-request':
      case 'vote-response':
      case 'snapshot-answer':
      case 'repair-request':
      case 'repair-answer':
        return;
    }
  }

  persisted(): void {
    if (Math.min(this.#matched, this.#raft.log.durableIndex) > this.#acknowledged) this.#acknowledge();
  }

  configured(): void {}

  applied(): void {
    this.#takeOver();
  }

  /** A snapshot that ends at `index` replaced the log. Every later leader has the entries it covers. */
  snapshotInstalled(index: number): void {
    this.#matched = Math.max(this.#matched, index);
    this.#acknowledge();
  }

  connectionLost(peer: string): void {
    if (peer === this.#raft.leader) this.#raft.setLeader(null);
  }

  checkInvariants(): void {}

  #acceptLeader(leader: string): boolean {
    const raft = this.#raft;
    if (raft.leader !== null && raft.leader !== leader) {
      raft.logger.error('ignored a second leader in the same term', { term: raft.term, leader });
      return false;
    }
    raft.setLeader(leader);
    raft.leaderHeard();
    this.#timer.reset();
    return true;
  }

  #takeOver(): void {
    // The request may be meant for an earlier incarnation of this member, before it lost its state.
    if (!this.#takeoverDue || this.#raft.memberState !== 'full' || !this.#raft.voter.mayCampaign) return;
    this.#takeoverDue = false;
    this.#raft.becomeCandidate({ type: 'transfer' });
  }

  #onAppend(message: AppendRequest): void {
    const { log, config, logger } = this.#raft;
    // The storage is being replaced; the leader will send the entries again.
    if (log.installing || this.#raft.surplusFrom !== null) return;
    const outdated = promotedBetween(log.lastTerm, message.term);
    if (outdated ? this.#findSurplus(message) : this.#conflicts(message)) return;
    if (!outdated && message.prevIndex < log.commitIndex) {
      const equal = this.#equalTo(message);
      this.#matched = Math.max(this.#matched, equal);
      this.#answerAppend(equal);
      return;
    }
    if (!log.matches(message.prevIndex, message.prevTerm)) {
      this.#reject(message);
      return;
    }
    if (message.entries.length > 0 && log.unpersistedBytes >= config.unpersistedBytesMax) {
      logger.warn('append dropped, too many entries wait for the disk', {
        unpersistedBytes: log.unpersistedBytes,
      });
      return;
    }
    const lastTerm = message.entries.at(-1)?.term ?? 0;
    if (lastTerm > message.term) {
      // A leader never has entries of a newer term. A member that stored them could not be restarted.
      logger.error('append dropped, entries have a newer term than the leader', {
        from: message.from,
        lastTerm,
      });
      return;
    }
    const result = log.appendFromLeader(message.prevIndex, message.entries);
    if (result.type === 'broken') {
      logger.error('append dropped, entries are not contiguous', { from: message.from, index: result.index });
      return;
    }
    this.#matched = Math.max(this.#matched, result.lastIndex);
    log.commitTo(Math.min(message.commit, result.lastIndex));
    this.#answerAppend(result.lastIndex);
  }

  /**
   * A member was promoted after the last entry of this log, possibly without all entries of the previous leader. So even
   * committed entries are compared. Those that the leader does not have are neither merged nor deleted.
   */
  #findSurplus(message: AppendRequest): boolean {
    const { log } = this.#raft;
    const { prevIndex, prevTerm, entries } = message;
    if (prevIndex <= log.lastIndex && log.term(prevIndex) === null) {
      this.#raft.surplusFound(1);
      return true;
    }
    // If the logs diverge before these entries, the leader backtracks first.
    if (!log.matches(prevIndex, prevTerm)) return false;
    if (log.contradicts(prevIndex, prevTerm, prevHashOf(message))) {
      // The leader backtracks by term, so it would not find where the logs diverge.
      this.#raft.surplusFound(1);
      return true;
    }
    const surplus = entries.find(({ index, term, hash }) => log.contradicts(index, term, hash));
    if (surplus === undefined) return false;
    this.#raft.surplusFound(surplus.index);
    return true;
  }

  /**
   * Whether the snapshot of a promoted leader would replace committed entries that only this member may have. That leader no longer
   * has the entries that would show where the logs diverge.
   */
  #replacesSurplus({ term: leaderTerm, snapshot }: SnapshotChunk): boolean {
    const { id, log, configuration } = this.#raft;
    if (log.installing || log.lastIndex === 0 || !promotedBetween(log.lastTerm, leaderTerm)) return false;
    const { index, term, hash } = snapshot.position;
    if (index <= log.commitIndex) return log.contradicts(index, term, hash);
    const continuesLog = term >= log.lastTerm && !promotedBetween(log.lastTerm, term);
    // A learner is usually just behind.
    return configuration.isVoter(id) && !continuesLog && !log.holds(index, term, hash);
  }

  /** Responds now if everything that the leader asked about is durable; otherwise `persisted` responds later. */
  #answerAppend(index: number): void {
    if (this.#raft.log.durableIndex >= index) this.#acknowledge();
  }

  #acknowledge(): void {
    const raft = this.#raft;
    if (raft.leader === null) return;
    const index = Math.min(this.#matched, raft.log.durableIndex);
    this.#acknowledged = index;
    const { id: from, leader: to, term } = raft;
    // Omitted for full members, to keep ordinary messages small.
    const repairing = raft.memberState === 'full' ? {} : { repairing: true };
    raft.send({ type: 'append-accepted', from, to, term, index, ...repairing });
  }

  /**
   * The index up to which this log matches the leader's, for an append that starts before the commit index. Every later
   * elected leader has all committed entries (paper §5.4). The only voter of a group may have lost some, so only compared entries
   * count.
   */
  #equalTo({ from, prevIndex, entries }: AppendRequest): number {
    const { log, configuration } = this.#raft;
    if (!configuration.isOnlyVoter(from)) return log.commitIndex;
    return Math.min(log.commitIndex, prevIndex + entries.length);
  }

  /**
   * Whether one of the leader's entries differs from a committed entry here, or from an entry of the same term. Neither
   * elections nor promotions can cause this. The only voter of a group can, if it lost all or the end of its log and did not learn
   * of the loss from its learners. It may even start the same term again. The entries are neither deleted nor merged.
   */
  #conflicts(message: AppendRequest): boolean {
    const { prevIndex, prevTerm, entries } = message;
    const { lastIndex } = this.#raft.log;
    if (this.#conflictsAt(message.from, prevIndex, prevTerm, prevHashOf(message))) return true;
    for (const { index, term, hash } of entries) {
      // Usually the first entry is new.
      if (index > lastIndex) return false;
      if (this.#conflictsAt(message.from, index, term, hash)) return true;
    }
    return false;
  }

  #conflictsAt(leader: string, index: number, leaderTerm: number, hash: number | undefined): boolean {
    const { log, logger } = this.#raft;
    if (!log.contradicts(index, leaderTerm, hash)) return false;
    const term = log.term(index);
    if (index > log.commitIndex && term !== leaderTerm) return false;
    if (!this.#conflictReported) {
      logger.error('this member has entries that the leader does not have; it must be re-seeded', {
        leader,
        index,
        term,
        leaderTerm,
      });
    }
    this.#conflictReported = true;
    return true;
  }

  #reject(message: AppendRequest): void {
    const { id, term, log, logger } = this.#raft;
    const { from: to, prevIndex, prevTerm } = message;
    const hintIndex = log.agreeIndex(prevIndex, prevTerm);
    const hintTerm = log.term(hintIndex) ?? 0;
    logger.info('append rejected', { prevIndex, prevTerm, hintIndex, hintTerm });
    this.#raft.send({ type: 'append-rejected', from: id, to, term, prevIndex, hintIndex, hintTerm });
  }

  #onHeartbeat(message: HeartbeatRequest): void {
    const { id, term, log, memberState } = this.#raft;
    // The commit index in a heartbeat never exceeds what this member has acknowledged. It can exceed the log only if the
    // log was damaged and truncated since; the remaining entries still match the leader's.
    log.commitTo(Math.min(message.commit, log.lastIndex));
    if (message.repairTo !== undefined) this.#raft.repairAsked(message.repairTo);
    const { from: to, round } = message;
    const repairing = memberState !== 'full';
    const declines = this.#raft.acceptsLeadership ? {} : { declinesLeadership: true };
    const { disconnectedVoters } = this.#raft;
    const more = disconnectedVoters.length === 0 ? declines : { ...declines, disconnectedVoters };
    this.#raft.send({ type: 'heartbeat-response', from: id, to, term, round, repairing, ...more });
  }
}

function prevHashOf({ prevHash, entries }: AppendRequest): number | undefined {
  return entries[0]?.prevHash ?? prevHash;
}
