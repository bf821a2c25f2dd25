import { Campaigner } from './campaigner.ts';
import type { Candidate } from './candidate.ts';
import type { Message, PreVoteResponse } from '../wire/message.ts';
import { promotedBetween } from './promotion.ts';
import type { RaftMember } from './raft-member.ts';
import type { RoleBehaviour } from './role-behaviour.ts';

type Answer = Pick<PreVoteResponse, 'granted' | 'blank' | 'empty' | 'life' | 'commit' | 'commitTerm'>;

/**
 * Asks the other members whether they would vote for it in the next term, without changing any state (thesis §9.6).
 *
 * In an ordinary election, votes of blank members do not count, because these members may have forgotten earlier votes. A
 * new group starts only when every member, including this one and the learners, reports an empty log: then no data can
 * have been forgotten, unless all members lost their files.
 *
 * The only voter of a group also asks its learners: one of them may have been promoted while this member was away.
 * It leads when all have answered, or have had time to.
 *
 * A candidate that has timed out is still in its term, and goes on counting that term's votes here. A voter with a slow disk answers
 * the pre-vote only after it has saved its vote, so the vote usually comes first, however long the saving takes.
 */
export class PreCandidate extends Campaigner implements RoleBehaviour {
  readonly role = 'pre-candidate';
  /** This member's undecided candidacy in the current term; null if there is none. */
  readonly candidacy: Candidate | null;
  readonly #answers = new Map<string, Answer>();

  constructor(raft: RaftMember, candidacy: Candidate | null) {
    super(raft);
    this.candidacy = candidacy;
  }

  /** Sends the requests. If this member is the only voter, it may become candidate and leader immediately. */
  start(): void {
    const { id: from, log, configuration, voter } = this.raft;
    const { lastIndex, lastTerm } = log;
    const term = this.raft.term + 1;
    const asksAll = lastIndex === 0 || configuration.isOnlyVoter(from);
    for (const to of asksAll ? configuration.members : configuration.voters) {
      if (to !== from) this.raft.send({ type: 'pre-vote-request', from, to, term, lastIndex, lastTerm });
    }
    this.#record(from, { granted: true, ...voter.memory });
  }

  protected count(message: Message): void {
    if (message.type === 'vote-response' && this.candidacy?.tally(message) === 'won')
      this.raft.becomeLeader();
    if (message.type !== 'pre-vote-response') return;
    const { term } = this.raft;
    if (message.term === (message.granted ? term + 1 : term)) this.#record(message.from, message);
  }

  #record(voter: string, answer: Answer): void {
    const raft = this.raft;
    // The first response counts, as in the election itself.
    if (!this.#answers.has(voter)) this.#answers.set(voter, answer);
    if (raft.configuration.isOnlyVoter(raft.id) && this.#lacksEntriesOf(answer)) {
      raft.superseded(voter, promotedBetween(raft.log.lastTerm, answer.commitTerm ?? 0));
      raft.becomeFollower(raft.term, null);
      return;
    }
    const result = raft.configuration.voteResult((id) => this.#ordinaryVote(id));
    if (result === 'won' && !raft.voter.memory.blank) {
      if (this.#learnersHeard) raft.becomeCandidate({ type: 'ordinary' });
    } else if (result === 'lost') raft.becomeFollower(raft.term, null);
    else if (this.#allEmpty()) raft.becomeCandidate({ type: 'bootstrap', lives: this.#lives() });
  }

  /** Entries that only the replaced leader committed do not count: the group continued without them. */
  #lacksEntriesOf({ commit = 0, commitTerm = 0 }: Answer): boolean {
    const { log } = this.raft;
    return !promotedBetween(commitTerm, log.lastTerm) && !log.covers(commit, commitTerm);
  }

  get #learnersHeard(): boolean {
    const { id, configuration, waitedForLearners } = this.raft;
    if (!configuration.isOnlyVoter(id) || waitedForLearners) return true;
    return configuration.members.every((member) => this.#answers.has(member));
  }

  #ordinaryVote(id: string): boolean | undefined {
    const answer = this.#answers.get(id);
    return answer?.blank === true && answer.granted ? undefined : answer?.granted;
  }

  #allEmpty(): boolean {
    return this.raft.configuration.members.every((id) => {
      const answer = this.#answers.get(id);
      return answer !== undefined && answer.granted && answer.empty;
    });
  }

  #lives(): ReadonlyMap<string, number> {
    return new Map([...this.#answers].map(([id, { life }]) => [id, life]));
  }
}
