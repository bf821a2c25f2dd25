import type { PreVoteRequest, VoteRequest } from '../wire/message.ts';
import { promotedBetween } from './promotion.ts';
import type { RaftMember, VoterMemory } from './raft-member.ts';
import type { MemberStateTracker } from './member-state.ts';
import { reachesFloor, type VoteFloor } from '../ports/storage.ts';
import { TERM_MAX } from './term-reach.ts';

/**
 * Decides whom this member would vote for. It responds to any candidate, because the group may have a newer configuration
 * that this member has not applied yet.
 */
export class Voter {
  readonly #raft: RaftMember;
  readonly #memberState: MemberStateTracker;
  readonly #voteFloor: VoteFloor;
  /** Identifies the current incarnation of a blank member. */
  readonly #life: number;

  constructor(
    raft: RaftMember,
    memberState: MemberStateTracker,
    options: { readonly voteFloor: VoteFloor; readonly life: number },
  ) {
    this.#raft = raft;
    this.#memberState = memberState;
    this.#voteFloor = options.voteFloor;
    this.#life = options.life;
  }

  get memory(): VoterMemory {
    const blank = this.#memberState.current === 'blank';
    const { lastIndex, commitIndex: commit } = this.#raft.log;
    const commitTerm = this.#raft.log.term(commit) ?? 0;
    return { blank, empty: lastIndex === 0, life: blank ? this.#life : 0, commit, commitTerm };
  }

  /**
   * Whether this member may request votes. Not before committed membership changes are applied, because it would ask the
   * wrong members.
   */
  get mayCampaign(): boolean {
    const { id, configuration, log, term } = this.#raft;
    return (
      configuration.isVoter(id) &&
      term < TERM_MAX &&
      this.#memberState.current !== 'repairing' &&
      reachesFloor(this.#voteFloor, log.lastIndex, log.lastTerm) &&
      !log.membershipUnapplied &&
      !log.installing &&
      !this.#recoveryInterrupted
    );
  }

  /**
   * Whether this member ended after it had appended the entries of its recovery, and before it had committed them. An election
   * by its former voters would give them its term. It waits until the operator repeats the recovery.
   */
  get #recoveryInterrupted(): boolean {
    const { id, configuration, log, term, votedFor } = this.#raft;
    if (votedFor !== id || log.lastTerm !== term || configuration.isOnlyVoter(id)) return false;
    return log.membershipPending && promotedBetween(log.term(log.commitIndex) ?? term, term);
  }

  /**
   * Whether another leader of this term is active, or may be as far as this member knows. `candidate` itself does not
   * count.
   */
  otherInOffice(candidate: string): boolean {
    // A leader that requests votes has stepped down.
    if (this.#raft.leader === candidate) return false;
    return this.#raft.behaviour.leaderInOffice;
  }

  onPreVoteRequest(message: PreVoteRequest): void {
    const raft = this.#raft;
    const granted = this.#mayPreVote(message);
    this.#log(message, granted);
    const term = granted ? message.term : raft.term;
    const envelope = { from: raft.id, to: message.from, term };
    raft.send({ type: 'pre-vote-response', ...envelope, granted, ...this.memory });
    if (granted) raft.support(message.from);
  }

  /** `message` must be of the current term. */
  onVoteRequest(message: VoteRequest): void {
    const raft = this.#raft;
    const granted = this.#mayVote(message);
    this.#log(message, granted);
    const response = {
      type: 'vote-response',
      from: raft.id,
      to: message.from,
      term: raft.term,
      granted,
      ...(message.round === undefined ? {} : { round: message.round }),
    } as const;
    if (!granted) {
      raft.send(response);
      return;
    }
    // A candidate that cannot win must not keep its voters from campaigning by repeating its request.
    if (message.round === undefined || raft.votedFor !== message.from) raft.castVote(message.from);
    raft.sendAfterSync(response);
  }

  #mayPreVote(message: PreVoteRequest): boolean {
    const { term, votedFor, leader } = this.#raft;
    if (this.otherInOffice(message.from)) return false;
    const free = (votedFor === null && leader === null) || votedFor === message.from;
    return (message.term > term || free) && this.#remembers(message.lastIndex === 0) && this.#fits(message);
  }

  #mayVote(message: VoteRequest): boolean {
    const { votedFor, leader } = this.#raft;
    const free = (votedFor === null && leader === null) || votedFor === message.from;
    const starts = message.bootstrap && message.lastIndex === 0 && message.life === this.#life;
    return free && this.#remembers(starts) && this.#fits(message);
  }

  /**
   * Whether the member state allows a vote. `starts`: the vote is for the first leader of the group, so a blank member
   * may give it.
   */
  #remembers(starts: boolean): boolean {
    switch (this.#memberState.current) {
      case 'full':
        return true;
      case 'blank':
        return starts && this.#raft.log.lastIndex === 0;
      case 'repairing':
        return false;
    }
  }

  #fits({ lastIndex, lastTerm }: PreVoteRequest | VoteRequest): boolean {
    const reaches = reachesFloor(this.#voteFloor, lastIndex, lastTerm);
    return reaches && this.#raft.log.isUpToDate(lastIndex, lastTerm);
  }

  #log(
    { type, from: candidate, term, lastIndex, lastTerm }: PreVoteRequest | VoteRequest,
    granted: boolean,
  ): void {
    const fields = { candidate, term, lastIndex, lastTerm };
    this.#raft.logger.info(`${type} ${granted ? 'granted' : 'rejected'}`, fields);
  }
}
