import type { Message } from '../wire/message.ts';
import type { RaftLog } from './raft-log.ts';

/** A follower applies at once from this many entries or bytes on. */
const BATCH_ENTRIES = 32;
const BATCH_BYTES = 64 * 1024;

/**
 * Lets a follower that receives a stream of small entries apply them together, which costs much less than one at a time. Only
 * applying waits: the follower acknowledges and learns the commit index as early as without it. A batch ends with the next tick,
 * with any message other than an append, with a membership entry, and when the leader is lost.
 */
export class ApplyBatching {
  readonly #log: RaftLog;
  #streaming = false;

  constructor(log: RaftLog) {
    this.#log = log;
  }

  /** Whether the committed entries of a follower that has a leader wait for more. */
  get waits(): boolean {
    const log = this.#log;
    if (!this.#streaming || log.membershipUnapplied) return false;
    return log.commitIndex - log.appliedIndex < BATCH_ENTRIES && log.unappliedBytes < BATCH_BYTES;
  }

  received({ type }: Message): void {
    this.#streaming = type === 'append-request';
  }

  tick(): void {
    this.#streaming = false;
  }
}
