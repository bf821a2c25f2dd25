import type { Election } from './election.ts';
import { Campaigner } from './campaigner.ts';
import type { Message, VoteResponse } from '../wire/message.ts';
import type { VoteResult } from '../membership/quorum.ts';
import type { RaftMember } from './raft-member.ts';
import type { RoleBehaviour } from './role-behaviour.ts';

/** Has started a new term, voted for itself, and requests votes. */
export class Candidate extends Campaigner implements RoleBehaviour {
  readonly role = 'candidate';
  readonly #election: Election;
  readonly #votes = new Map<string, boolean>();

  constructor(raft: RaftMember, election: Election) {
    super(raft);
    this.#election = election;
  }

  start(): void {
    const { id: from, term, log, configuration } = this.raft;
    const { lastIndex, lastTerm } = log;
    const transfer = this.#election.type === 'transfer';
    const bootstrap = this.#election.type === 'bootstrap';
    const end = { from, term, lastIndex, lastTerm };
    for (const to of bootstrap ? configuration.members : configuration.voters) {
      if (to === from) continue;
      const life = this.#election.type === 'bootstrap' ? (this.#election.lives.get(to) ?? 0) : 0;
      this.raft.send({ type: 'vote-request', ...end, to, transfer, bootstrap, life });
    }
    // The member's own vote also counts only after it is durable, when the message comes back.
    this.raft.sendAfterSync({ type: 'vote-response', from, to: from, term, granted: true });
  }

  protected override get timeoutFactor(): number {
    return this.raft.electionBackoff.factor;
  }

  /** Counts a vote of this term, and returns the result so far. */
  tally({ from, granted }: VoteResponse): VoteResult {
    // The first response counts: a voter never changes its vote within a term.
    if (!this.#votes.has(from)) this.#votes.set(from, granted);
    return this.#result();
  }

  protected count(message: Message): void {
    if (message.type !== 'vote-response') return;
    const raft = this.raft;
    switch (this.tally(message)) {
      case 'pending':
        return;
      case 'won':
        raft.becomeLeader();
        return;
      case 'lost':
        raft.becomeFollower(raft.term, null);
        return;
    }
  }

  #result(): VoteResult {
    const { configuration } = this.raft;
    if (this.#election.type !== 'bootstrap') return configuration.voteResult((id) => this.#votes.get(id));
    const votes = configuration.members.map((id) => this.#votes.get(id));
    if (votes.includes(false)) return 'lost';
    return votes.includes(undefined) ? 'pending' : 'won';
  }
}
