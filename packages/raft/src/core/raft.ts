import { Candidate } from './candidate.ts';
import { CurrentConfiguration } from './current-configuration.ts';
import { ElectionBackoff } from './election-backoff.ts';
import type { Election } from './election.ts';
import type { RaftConfig } from '../ports/config.ts';
import type { Configuration } from '../membership/configuration.ts';
import { configurationOf, type ConfigurationState } from '../wire/configuration-state.ts';
import { EntryKind, type Entry, type LogIndex } from '../wire/entry.ts';
import { invariant } from '../errors.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader.ts';
import type { Logger, Random } from '@ledgermq/platform';
import type { Message, PreVoteResponse } from '../wire/message.ts';
import type { Outbox } from './outbox.ts';
import { PreCandidate } from './pre-candidate.ts';
import {
  promotedBetween,
  termOfPromotion,
  type PromotionRefusal,
  type RecoveryRefusal,
} from './promotion.ts';
import type { RaftLog } from './raft-log.ts';
import type { RaftMember } from './raft-member.ts';
import { ReadIndex } from './read-index.ts';
import type { RoleBehaviour } from './role-behaviour.ts';
import { MemberStateTracker } from './member-state.ts';
import type { RoleChange } from './status.ts';
import type { HardState, MemberState, VoteFloor } from '../ports/storage.ts';
import type { SnapshotMeta } from '../wire/log-position.ts';
import { TERM_MAX, TermReach, usableTerm } from './term-reach.ts';
import { answerToEarlierTerm, fenceFor, newsOfTerm } from './term-rules.ts';
import { Voter } from './voter.ts';

/** Back-offs until the next term or leader. Without a limit, a member that asks and cannot win would hold up all others. */
const BACK_OFFS_MAX = 15;

/** Upper bound of the random number that identifies an incarnation ("life") of a blank member. */
const LIVES = 0x7fff_ffff;
/** Number of election timeouts after its start that the only voter waits for learners that do not answer. */
const LEARNER_TIMEOUTS = 3;

export interface RaftParts {
  readonly id: string;
  readonly config: RaftConfig;
  readonly configuration: Configuration;
  readonly log: RaftLog;
  readonly outbox: Outbox;
  readonly random: Random;
  readonly logger: Logger;
  readonly hardState: HardState;
  readonly voteFloor: VoteFloor;
  /** See RaftNodeOptions. */
  readonly logsConfiguration: boolean;
}

/**
 * Term, vote, known leader and role of one member, and the rules that apply in every role. Role changes
 * happen only in the four `becomeX` methods; each role has its own class.
 *
 * Invariants: the term never decreases; a vote never changes within a term; term >= term of the last entry.
 */
export class Raft implements RaftMember {
  readonly id: string;
  readonly config: RaftConfig;
  readonly log: RaftLog;
  readonly random: Random;
  readonly logger: Logger;
  readonly reads: ReadIndex;
  readonly voter: Voter;
  /** See RaftNode.acceptsLeadership. */
  acceptsLeadership = true;
  /** See RaftNode.campaignsLast. */
  campaignsLast = false;
  /** See RaftNode.disconnectedVoters. */
  disconnectedVoters: readonly string[] = [];
  /** See RaftNode.beginSave. */
  saving = false;
  readonly electionBackoff: ElectionBackoff;
  readonly #outbox: Outbox;
  readonly #memberState: MemberStateTracker;
  readonly #reach: TermReach;
  readonly #current: CurrentConfiguration;
  #surplusFrom: LogIndex | null = null;
  /** Ticks since the start. */
  #ticks = 0;
  /** The commit index at the last tick, and the ticks for which it has been the end of the log. */
  #idleIndex = 0;
  #idleTicks = 0;
  /** Ticks since the last message of a leader, or since the start. */
  #sinceLeader = 0;
  #term: number;
  #votedFor: string | null;
  #leader: string | null = null;
  #supported: string | null = null;
  #backOffs = 0;
  #backOffsLeft = BACK_OFFS_MAX;
  #behaviour: Follower | PreCandidate | Candidate | Leader;
  /** The state last passed to the driver for saving. */
  #saved: { readonly term: number; readonly votedFor: string | null; readonly memberState: MemberState };

  constructor(parts: RaftParts) {
    const { config, log, hardState, voteFloor } = parts;
    this.id = parts.id;
    this.config = config;
    this.log = log;
    this.random = parts.random;
    this.logger = parts.logger;
    this.reads = new ReadIndex(config.pendingReadsMax);
    this.electionBackoff = new ElectionBackoff(config.electionTimeoutTicks);
    this.#outbox = parts.outbox;
    this.#current = new CurrentConfiguration({ ...parts, onChange: () => this.#behaviour.configured() });
    this.#term = usableTerm(hardState.term, log.lastTerm);
    const unusable = this.#term !== hardState.term;
    if (unusable) {
      const fields = { saved: hardState.term, term: this.#term };
      this.logger.error('saved term is above the limit, continuing in an earlier term', fields);
    }
    this.#votedFor = unusable ? null : hardState.votedFor;
    // The first Ready saves the lower term, like any new one.
    this.#saved = unusable ? { ...hardState, term: log.lastTerm } : hardState;
    this.#reach = new TermReach(this.#term);
    // A member with entries is not new, whatever else it has lost.
    const memberState =
      hardState.memberState === 'blank' && log.lastIndex > 0 ? 'repairing' : hardState.memberState;
    this.#memberState = new MemberStateTracker(memberState, config.electionTimeoutTicks);
    const life = memberState === 'blank' ? 1 + this.random.nextInt(LIVES) : 0;
    this.voter = new Voter(this, this.#memberState, { voteFloor, life });
    this.#behaviour = new Follower(this);
  }

  get term(): number {
    return this.#term;
  }

  get votedFor(): string | null {
    return this.#votedFor;
  }

  get leader(): string | null {
    return this.#leader;
  }

  /** The member that was last promised a vote for the next term, unless this one has campaigned since. */
  get supported(): string | null {
    return this.#supported;
  }

  /** See RaftNode.backOffs. */
  get backOffs(): number {
    return this.#backOffs;
  }

  /** As of the last entry passed to the state machine. */
  get configuration(): Configuration {
    return this.#current.value;
  }

  /**
   * The configuration that this member appends when it leads. A founding one is not appended again while an earlier attempt
   * is in the log: two membership entries prove that the first one is committed (`MembershipTrail`).
   */
  get unloggedConfiguration(): ConfigurationState | null {
    const { unlogged } = this.#current;
    if (unlogged === null) return null;
    const appended = unlogged.reason === 'founding' && this.log.membershipPending;
    return appended ? null : unlogged.state;
  }

  get memberState(): MemberState {
    return this.#memberState.current;
  }

  /** See RaftNode.surplusFrom. */
  get surplusFrom(): LogIndex | null {
    return this.#surplusFrom;
  }

  /** See RaftNode.leaderSilent. */
  get leaderSilent(): boolean {
    return this.#sinceLeader >= this.config.electionTimeoutTicks;
  }

  /** See RaftNode.idle. */
  get idle(): boolean {
    const { log, config } = this;
    if (log.lastIndex !== this.#idleIndex || this.#idleTicks < config.electionTimeoutTicks) return false;
    return (
      this.leading?.idle ?? (this.leader !== null && this.#sinceLeader * 2 < config.electionTimeoutTicks)
    );
  }

  /** Whether the learners have had time to answer the only voter since it started. */
  get waitedForLearners(): boolean {
    return this.#ticks >= LEARNER_TIMEOUTS * this.config.electionTimeoutTicks;
  }

  get behaviour(): RoleBehaviour {
    return this.#behaviour;
  }

  /** The leader role; null in other roles. */
  get leading(): Leader | null {
    return this.#behaviour.role === 'leader' ? this.#behaviour : null;
  }

  get roleState(): RoleChange {
    return { role: this.#behaviour.role, term: this.#term, leader: this.#leader };
  }

  get outboxFull(): boolean {
    return this.#outbox.full;
  }

  tick(): void {
    this.#ticks++;
    this.#sinceLeader++;
    this.#idleTicks = this.log.lastIndex === this.#idleIndex ? this.#idleTicks + 1 : 0;
    this.#idleIndex = this.log.commitIndex;
    this.#reach.tick(this.#term);
    this.#memberState.tick();
    this.#tryRepaired();
    this.electionBackoff.tick(() => this.log.term(this.log.commitIndex) === this.#term);
    this.#candidacy?.ageVotes();
    if (!this.saving || this.leading !== null) this.#behaviour.tick();
  }

  /**
   * Processes a message. The sender need not be in the configuration, because this member may not have applied the latest
   * one.
   */
  step(message: Message): void {
    if (message.to !== this.id || message.term > TERM_MAX) return;
    if (message.promotedTerm !== undefined) this.fence(message.promotedTerm, message.from);
    if (message.type === 'pre-vote-response') this.#learnCommit(message);
    if (message.term > this.#term && !this.#enterLaterTerm(message)) return;
    if (message.term < this.#term) {
      this.#answerEarlierTerm(message);
      return;
    }
    if (message.type === 'vote-request') this.voter.onVoteRequest(message);
    else if (message.type === 'pre-vote-request') this.voter.onPreVoteRequest(message);
    else this.#behaviour.step(message);
  }

  /** Starts a pre-vote. Does nothing if this member must not lead now. */
  startElection(): void {
    // A learner cannot replace the leader, but callers have to know that the leader is unreachable.
    if (!this.configuration.isVoter(this.id) && this.memberState === 'full') this.setLeader(null);
    if (this.#behaviour.role === 'leader' || !this.voter.mayCampaign) return;
    this.becomePreCandidate();
  }

  /** See RaftNode.promote. */
  promote(): PromotionRefusal | null {
    const { state, members } = this.configuration;
    const elects = state.voters.length > 1 && state.votersOutgoing.length !== 1;
    const others = members.filter((member) => member !== this.id);
    return this.#leadAlone(others, elects ? 'elects-its-leader' : null);
  }

  /** See RaftNode.recover. */
  recover(): RecoveryRefusal | null {
    return this.#leadAlone([], this.configuration.voters.length === 1 ? 'only-voter' : null);
  }

  /** See RaftNode.fence. */
  fence(promotedTerm: number, source: string): void {
    if (promotedTerm > TERM_MAX || !promotedBetween(this.#term, promotedTerm)) return;
    // The learners of a single voter elect nobody, and the promoted member needs their acknowledgements.
    const { voters } = this.configuration;
    if (voters.length > 1 || voters.includes(this.id)) this.superseded(source, true);
    this.becomeFollower(Math.min(promotedTerm, this.#reach.highest), null);
  }

  /** Entries were passed to the state machine; membership changes among them take effect now. */
  applied(entries: readonly Entry[]): void {
    for (const entry of entries) if (entry.kind === EntryKind.Membership) this.#current.applied(entry);
    this.#behaviour.applied();
  }

  /** Received a message from the leader of the current term. */
  leaderHeard(): void {
    this.#sinceLeader = 0;
    this.electionBackoff.leaderKnown();
    this.#backOffsLeft = BACK_OFFS_MAX;
    this.#current.leaderHeard();
    this.#memberState.leaderHeard();
  }

  /** See RaftNode.surplusFrom. */
  surplusFound(from: LogIndex): void {
    if (this.#surplusFrom !== null) return;
    this.#surplusFrom = from;
    this.logger.error('found entries of a replaced leader, quarantining them', {
      from,
      to: this.log.lastIndex,
      leader: this.#leader,
    });
  }

  /** Another member has committed entries that this one lacks, without the quorum that this member's configuration requires. */
  superseded(by: string, promoted: boolean): void {
    if (this.memberState !== 'full') return;
    this.#memberState.replaced();
    if (promoted && this.configuration.voters.length > 1) {
      this.logger.error('the group was recovered without this member, which no longer votes or leads', {
        by,
      });
      return;
    }
    if (promoted) {
      this.logger.info('a learner was promoted, so this former leader becomes a learner', { member: by });
      return;
    }
    // This member lost the end of its log.
    this.logger.error('another member has committed entries that this one lacks, so this one will not lead', {
      member: by,
    });
  }

  /** See HeartbeatRequest.repairTo. */
  repairAsked(index: number): void {
    this.#memberState.asked(this.#term, index);
  }

  /** See RaftNode.installSnapshot. */
  installSnapshot(meta: SnapshotMeta, from: string, term: number): 'install' | 'known' | 'stale' {
    const { index, term: entryTerm, hash } = meta.position;
    const { log } = this;
    const outdated = promotedBetween(log.lastTerm, term);
    if (
      term !== this.#term ||
      entryTerm > term ||
      from !== this.#leader ||
      this.#behaviour.role !== 'follower' ||
      this.#surplusFrom !== null ||
      log.installing
    ) {
      return 'stale';
    }
    if (log.holds(index, entryTerm, hash)) {
      log.commitTo(index);
    } else if (outdated && index <= log.commitIndex) {
      // The leader no longer has the entries that would show where the logs diverge.
      this.surplusFound(1);
      return 'stale';
    }
    // The snapshot counts as installed only when its entries are durable here; the leader learns this from append
    // responses.
    if (index <= log.commitIndex) return index <= log.durableIndex ? 'known' : 'stale';
    log.beginInstall();
    return 'install';
  }

  /** See RaftNode.snapshotInstalled. */
  snapshotInstalled(meta: SnapshotMeta): void {
    invariant(this.#behaviour.role === 'follower', 'only a follower installs a snapshot');
    this.log.restart(meta.position);
    this.#current.replace(meta.configuration);
    this.logger.info('snapshot installed', { index: meta.position.index, term: meta.position.term });
    if (this.#behaviour.role === 'follower') this.#behaviour.snapshotInstalled(meta.position.index);
  }

  send(message: Message): void {
    // A member that is added again with its old log must not take this term into its former group.
    const fences = this.#behaviour.role === 'leader' && promotedBetween(0, this.#term);
    this.#outbox.add(fences ? { ...message, promotedTerm: this.#term } : message);
  }

  sendAfterSync(message: Message): void {
    this.#outbox.addAfterSync(message);
  }

  /** The driver has taken the outbox. */
  messagesTaken(): void {
    this.#candidacy?.messagesTaken();
  }

  /** Votes for `candidate` in this term. */
  castVote(candidate: string): void {
    this.#votedFor = candidate;
    if (this.memberState === 'blank') this.#memberState.bootstrapped();
    if (this.#behaviour.role === 'follower') this.#behaviour.postponeElection();
    else this.becomeFollower(this.#term, null);
  }

  setLeader(leader: string | null): void {
    if (this.#leader === leader) return;
    this.#leader = leader;
    this.logger.info('leader changed', { term: this.#term, leader });
  }

  becomeFollower(term: number, leader: string | null): void {
    if (this.#behaviour.role === 'leader') this.reads.abandon();
    this.#enterTerm(term, null);
    this.#leader = leader;
    this.#behaviour = new Follower(this);
    this.#logRole();
  }

  /**
   * Would vote for this candidate. Members that lose a leader at the same time would split the votes, so all but the first
   * by id back off.
   */
  support(candidate: string): void {
    this.#supported = candidate;
    if (this.#backOffsLeft === 0) return;
    if (this.#behaviour.role === 'pre-candidate') {
      if (this.id < candidate) return;
      this.becomeFollower(this.#term, null);
    }
    this.#backOffs++;
    this.#backOffsLeft--;
  }

  becomePreCandidate(): void {
    this.#leader = null;
    this.#supported = null;
    const candidate = new PreCandidate(this, this.#candidacy);
    this.#behaviour = candidate;
    this.#logRole();
    candidate.start();
  }

  becomeCandidate(election: Election): void {
    const from = this.#behaviour.role;
    invariant(
      from === 'pre-candidate' || election.type === 'transfer' || election.type === 'promotion',
      'only a pre-candidate, or a member asked by the leader or an operator, may become a candidate',
    );
    const term = election.type === 'promotion' ? election.term : this.#term + 1;
    this.#enterTerm(term, this.id);
    this.#leader = null;
    if (election.type === 'bootstrap') this.#memberState.bootstrapped();
    invariant(this.memberState === 'full', 'a candidate may have forgotten a vote');
    const candidate = new Candidate(this, election);
    this.#behaviour = candidate;
    this.#logRole();
    candidate.start();
  }

  becomeLeader(): void {
    invariant(this.#candidacy !== null, 'only a candidate of this term may become the leader');
    this.#leader = this.id;
    this.electionBackoff.leaderKnown();
    const leader = new Leader(this);
    this.#behaviour = leader;
    this.#logRole();
    leader.start();
  }

  /** The state to save; null if it has not changed since the last call. */
  takeHardState(): HardState | null {
    if (!this.hardStateChanged) return null;
    const commit = Math.min(this.log.commitIndex, this.log.durableIndex);
    const state = { term: this.#term, votedFor: this.#votedFor, commit, memberState: this.memberState };
    this.#saved = state;
    this.#current.commitSaved(commit);
    return state;
  }

  get hardStateChanged(): boolean {
    const { term, votedFor, memberState } = this.#saved;
    if (this.#current.needsCommitSaved(this.log.durableIndex)) return true;
    return this.#term !== term || this.#votedFor !== votedFor || this.memberState !== memberState;
  }

  get configurationChanged(): boolean {
    return this.#current.changed;
  }

  /** The configuration if it changed since the last call. */
  takeConfiguration(): ConfigurationState | null {
    return this.#current.take();
  }

  checkInvariants(): void {
    invariant(this.#term >= this.log.lastTerm, 'an entry is of a later term than its holder');
    const { term, votedFor } = this.#saved;
    invariant(this.#term >= term, 'the term went back');
    const moved = this.#term === term && votedFor !== null && this.#votedFor !== votedFor;
    invariant(!moved, 'a vote changed within its term');
    const leads = this.#behaviour.role === 'leader';
    invariant(leads === (this.#leader === this.id), 'the leader does not know itself');
    invariant(!leads || this.#votedFor === this.id, 'a leader did not vote for itself');
    this.log.checkInvariants();
    this.#behaviour.checkInvariants();
  }

  /** The election that this member has started in the current term, while it can still be won. */
  get #candidacy(): Candidate | null {
    const behaviour = this.#behaviour;
    if (behaviour.role === 'candidate') return behaviour;
    return behaviour.role === 'pre-candidate' ? behaviour.candidacy : null;
  }

  /** Makes this member the only voter, with these learners, unless there is a reason against it. */
  #leadAlone<Unfit>(
    learners: readonly string[],
    unfit: Unfit | null,
  ): Unfit | Exclude<PromotionRefusal, 'elects-its-leader'> | null {
    const { id, log } = this;
    if (this.#behaviour.role === 'leader') return 'already-leader';
    if (!this.configuration.isMember(id)) return 'not-a-member';
    if (unfit !== null) return unfit;
    if (!this.leaderSilent) return 'leader-active';
    if (log.lastIndex === 0 || log.installing) return 'no-data';
    const term = termOfPromotion(this.#term, id, this.configuration);
    this.#current.promoted({ ...configurationOf([id]), learners });
    this.#memberState.promoted();
    this.logger.warn('promoted by an operator', { lastIndex: log.lastIndex, lastTerm: log.lastTerm });
    this.becomeCandidate({ type: 'promotion', term });
    return null;
  }

  /**
   * A sender that has missed a promotion is fenced. If it may belong to a lost majority, it gets no message of this term: a
   * member that ignores the fence would adopt the term, and that majority would elect a leader in the next.
   */
  #answerEarlierTerm(message: Message): void {
    const answer = answerToEarlierTerm(message, this.#term, this.voter.memory);
    if (answer === null) return;
    const { from, term } = message;
    const replicated = this.configuration.isLearner(from) || this.configuration.isOnlyVoter(from);
    if (!this.#knowsPromotionAfter(term)) this.send(answer);
    else if (replicated) this.send({ ...answer, promotedTerm: this.#term });
    else this.send(fenceFor(message, this.#term));
  }

  /** A distant term alone proves nothing, because a faulty message may have set it. */
  #knowsPromotionAfter(term: number): boolean {
    const trusted = this.memberState !== 'full' || this.#current.unlogged?.reason === 'promotion';
    return promotedBetween(term, trusted ? this.#term : this.log.lastTerm);
  }

  /** Adopts a newer term if the message proves that it has started. Returns false if the message must be ignored. */
  #enterLaterTerm(message: Message): boolean {
    const { from, term, type } = message;
    const news = newsOfTerm(message);
    if (news === 'none') return true;
    if (news === 'foreign') return false;
    if (type === 'vote-request' && !message.transfer && this.voter.otherInOffice(from)) {
      this.logger.info('vote request ignored, there is an active leader', { candidate: from });
      return false;
    }
    const { highest } = this.#reach;
    if (this.configuration.isOnlyVoter(this.id) && promotedBetween(this.#term, term))
      this.superseded(from, true);
    if (term <= highest) {
      this.becomeFollower(term, news === 'led' ? from : null);
      return true;
    }
    if (this.#term < highest) {
      this.logger.warn('message term is too far ahead, limiting the increase', { from, type, term, highest });
      this.becomeFollower(highest, null);
    }
    return false;
  }

  /** An entry that is committed on another member is committed here too, if this log contains the same entry. */
  #learnCommit({ commit = 0, commitTerm = 0 }: PreVoteResponse): void {
    const { role } = this.#behaviour;
    if (role === 'leader' || role === 'candidate' || !this.log.matches(commit, commitTerm)) return;
    this.log.commitTo(commit);
    // The pre-vote went to the members of an outdated configuration.
    if (role === 'pre-candidate' && this.log.membershipUnapplied) this.becomeFollower(this.#term, null);
  }

  #tryRepaired(): void {
    if (this.#leader === null || this.memberState !== 'repairing') return;
    // This member's commit index may come from a replaced leader.
    if (promotedBetween(this.log.lastTerm, this.#term)) return;
    const { commitIndex, durableIndex } = this.log;
    if (!this.#memberState.repairedBy(Math.min(commitIndex, durableIndex), this.#term)) return;
    // This member may have voted in this term before it lost its state.
    this.#votedFor ??= this.#leader;
    if (this.configuration.isOnlyVoter(this.#leader))
      this.logger.info('learner has caught up with its leader', { commitIndex });
    else this.logger.info('member is repaired and votes again', { term: this.#term, commitIndex });
  }

  #enterTerm(term: number, vote: string | null): void {
    invariant(term >= this.#term, `the term would go back from ${this.#term} to ${term}`);
    if (term === this.#term) return;
    this.#term = term;
    this.#votedFor = vote;
    this.#backOffsLeft = BACK_OFFS_MAX;
    this.#supported = null;
    this.electionBackoff.termBegan();
  }

  #logRole(): void {
    const { role, term, leader } = this.roleState;
    this.logger.info(`became ${role}`, { term, leader });
  }
}
