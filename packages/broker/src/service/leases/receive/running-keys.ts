import { retryTopicOf } from '@ledgermq/protocol';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import { fromCopyKey, toCopyKey } from '../../keys/copy-keys.ts';
import { hashOf } from '../../keys/key-cache.ts';
import type { RoundInputs } from './round.ts';

/**
 * Keeps the messages of a topic and its copies in the retry topic from running beside each other if they share a sharding key, for one
 * round.
 *
 * Only a message in flight holds up the other side. One that waits for its retry does not, so neither side can wait for the other for
 * longer than a lease lasts.
 */
export class RunningKeys {
  readonly #now: number;
  readonly #topicKey: number;
  readonly #originals: readonly LeasedQueue[];
  readonly #copies: readonly LeasedQueue[];
  /** The sharding keys that this round has dispatched, each with whether that was from the retry topic. */
  readonly #dispatched = new Map<number, boolean>();

  constructor({ replica, group, topic, now }: RoundInputs) {
    const holding = (name: string): LeasedQueue[] =>
      [...replica.tables.leases.queuesIn(group, name)].filter(({ rows }) => rows.heldCount > 0);
    this.#now = now;
    this.#topicKey = hashOf(topic);
    this.#originals = holding(topic);
    this.#copies = holding(retryTopicOf(group));
  }

  /** Whether the key runs on the other side. Here and in `note`, `key` is the one that the message's own queue uses. */
  runsElsewhere(key: number, isCopy: boolean): boolean {
    if (key === 0) return false;
    const otherKey = isCopy ? fromCopyKey(key, this.#topicKey) : toCopyKey(key, this.#topicKey);
    return (
      this.#dispatched.get(isCopy ? otherKey : key) === !isCopy ||
      (isCopy ? this.#originals : this.#copies).some(({ rows }) =>
        rows.offsetsOf(otherKey)?.some((offset) => rows.isInFlight(rows.find(offset), this.#now)),
      )
    );
  }

  /** Notes a message that this round has dispatched. */
  note(key: number, isCopy: boolean): void {
    if (key !== 0) this.#dispatched.set(isCopy ? fromCopyKey(key, this.#topicKey) : key, isCopy);
  }
}
