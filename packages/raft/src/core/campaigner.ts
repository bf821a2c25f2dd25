import { ElectionTimer } from './election-timer.ts';
import type { Message } from '../wire/message.ts';
import type { RaftMember } from './raft-member.ts';

/** What pre-candidates and candidates have in common: they follow a leader of their term, and start over after a timeout. */
export abstract class Campaigner {
  readonly leaderInOffice = false;
  protected readonly raft: RaftMember;
  readonly #timer: ElectionTimer;

  constructor(raft: RaftMember) {
    this.raft = raft;
    this.#timer = new ElectionTimer(raft.config.electionTimeoutTicks, raft.random);
  }

  /** Gets every message that is not from a leader, and ignores all but the responses to its own requests. */
  protected abstract count(message: Message): void;

  /** The multiple of the election timeout after which this role starts over. */
  protected get timeoutFactor(): number {
    return 1;
  }

  tick(): void {
    if (this.#timer.tick(this.raft.campaignsLast, this.timeoutFactor)) this.raft.startElection();
  }

  step(message: Message): void {
    const { type } = message;
    if (type === 'append-request' || type === 'heartbeat-request' || type === 'snapshot-chunk') {
      this.raft.becomeFollower(message.term, message.from);
      this.raft.step(message);
    } else {
      this.count(message);
    }
  }

  persisted(): void {}

  configured(): void {}

  applied(): void {}

  connectionLost(): void {}

  checkInvariants(): void {}
}
