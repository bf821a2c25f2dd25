import type { Election } from './election.ts';
import { Campaigner } from './campaigner.ts';
import type { Message, VoteResponse } from '../wire/message.ts';
import type { VoteResult } from '../membership/quorum.ts';
import type { RaftMember } from './raft-member.ts';
import type { RoleBehaviour } from './role-behaviour.ts';

/** A vote counts in the round in which it was requested, and in this many further ones. */
const VOTE_ROUNDS = 1;

/**
 * Has started a new term, voted for itself, and requests votes.
 *
 * On slow disks a candidacy can last for many election timeouts, but no vote may count for that long: a voter that has lost its files
 * acknowledges entries of an earlier term again after four timeouts (`MemberStateTracker`). So the candidate repeats its requests in a new
 * round after each timeout, and counts only the answers to the last two. A voter that remembers its vote repeats it without a save.
 */
export class Candidate extends Campaigner implements RoleBehaviour {
  readonly role = 'candidate';
  readonly #election: Election;
  /** By voter: false if it has refused, and otherwise the latest round in which it has granted its vote. */
  readonly #votes = new Map<string, number | false>();
  #round = 0;
  /** Null until the first requests have left, which is after this member has saved its own vote. */
  #roundTicks: number | null = null;

  constructor(raft: RaftMember, election: Election) {
    super(raft);
    this.#election = election;
  }

  start(): void {
    const { id: from, term } = this.raft;
    this.#request();
    // The member's own vote also counts only after it is durable, when the message comes back.
    this.raft.sendAfterSync({ type: 'vote-response', from, to: from, term, granted: true });
  }

  /** The driver has taken the messages of this member. */
  messagesTaken(): void {
    this.#roundTicks ??= 0;
  }

  /** Must be called with every tick for as long as votes are counted, also while the election timer stands still. */
  ageVotes(): void {
    if (this.#roundTicks === null || ++this.#roundTicks < this.raft.config.electionTimeoutTicks) return;
    this.#roundTicks = 0;
    this.#round++;
    this.#request();
  }

  /** Counts a vote of this term, and returns the result so far. */
  tally({ from, granted, round = 0 }: VoteResponse): VoteResult {
    const known = this.#votes.get(from);
    // The first response decides: a voter never changes its vote within a term.
    if (known === undefined && !granted) this.#votes.set(from, false);
    else if (known !== false && granted && round <= this.#round)
      this.#votes.set(from, Math.max(round, known ?? 0));
    return this.#result();
  }

  protected override get timeoutFactor(): number {
    return this.raft.electionBackoff.factor;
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

  #request(): void {
    const { id: from, term, log, configuration } = this.raft;
    const { lastIndex, lastTerm } = log;
    const transfer = this.#election.type === 'transfer';
    const bootstrap = this.#election.type === 'bootstrap';
    const end = { from, term, lastIndex, lastTerm, ...(this.#round === 0 ? {} : { round: this.#round }) };
    for (const to of bootstrap ? configuration.members : configuration.voters) {
      if (to === from || this.#votes.get(to) === false) continue;
      const life = this.#election.type === 'bootstrap' ? (this.#election.lives.get(to) ?? 0) : 0;
      this.raft.send({ type: 'vote-request', ...end, to, transfer, bootstrap, life });
    }
  }

  /** Undefined if the voter has not answered, or too long ago. */
  #voteOf(voter: string): boolean | undefined {
    const vote = this.#votes.get(voter);
    if (vote === undefined || vote === false) return vote;
    return voter === this.raft.id || vote + VOTE_ROUNDS >= this.#round ? true : undefined;
  }

  #result(): VoteResult {
    const { configuration } = this.raft;
    if (this.#election.type !== 'bootstrap') return configuration.voteResult((id) => this.#voteOf(id));
    const votes = configuration.members.map((id) => this.#voteOf(id));
    if (votes.includes(false)) return 'lost';
    return votes.includes(undefined) ? 'pending' : 'won';
  }
}
