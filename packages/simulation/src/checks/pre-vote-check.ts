import type { Message } from '@ledgermq/raft';
import type { Reporter } from '../record/reporter.ts';

/**
 * pre-vote: a member starts a new term only after a majority has stated that it would vote for it (thesis §9.6), so that a
 * member that returns from isolation does not disturb the group. Leadership transfers are exempt.
 */
export class PreVoteCheck {
  readonly #group: string;
  readonly #reporter: Reporter;
  readonly #isQuorum: (candidate: string, agrees: (voter: string) => boolean) => boolean;
  /** By candidate: the requested term, and the members that agreed. */
  readonly #granted: Map<string, { term: number; readonly by: Set<string> }> = new Map();

  /** `isQuorum` uses the current configuration of the candidate. */
  constructor(
    group: string,
    reporter: Reporter,
    isQuorum: (candidate: string, agrees: (voter: string) => boolean) => boolean,
  ) {
    this.#group = group;
    this.#reporter = reporter;
    this.#isQuorum = isQuorum;
  }

  sent(message: Message): void {
    if (message.type === 'pre-vote-response' && message.granted) {
      const known = this.#granted.get(message.to);
      if (known?.term === message.term) known.by.add(message.from);
      else if (known === undefined || known.term < message.term)
        this.#granted.set(message.to, { term: message.term, by: new Set([message.from]) });
      return;
    }
    // A later round repeats the request of a term that has begun.
    if (message.type !== 'vote-request' || message.transfer || message.round !== undefined) return;
    const granted = this.#granted.get(message.from);
    const agreed: ReadonlySet<string> = granted?.term === message.term ? granted.by : new Set();
    if (this.#isQuorum(message.from, (voter) => voter === message.from || agreed.has(voter))) return;
    this.#reporter.report(
      'pre-vote',
      `${this.#group}: ${message.from} campaigns in term ${message.term} with the agreement of only ${agreed.size} others`,
    );
  }
}
