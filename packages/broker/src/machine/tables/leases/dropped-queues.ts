import { HEAD, rowKey, type GroupQueue, type LeasedQueue } from './leased-queue.ts';

/** Keys that a checkpoint deletes in one event-loop iteration. */
const KEYS_PER_TURN = 2_000;

/** Queues that a reset or a deletion has removed. One may have 100,000 rows in the state database, so checkpoints list them gradually. */
export class DroppedQueues {
  #dropped: LeasedQueue[] = [];
  /** The first dropped queue for each group, topic and queue id. The running checkpoint may have claimed its rows. */
  readonly #first = new Map<string, LeasedQueue>();
  /** The keys that the running checkpoint has yet to delete. */
  readonly #claimed: Iterator<string, void>[] = [];

  add(queue: LeasedQueue): void {
    const key = rowKey(queue, HEAD);
    this.#dropped.push(queue);
    if (!this.#first.has(key)) this.#first.set(key, queue);
  }

  /** The queue that had this group, topic and id at the last `claim`, if it has been dropped since. */
  former(groupQueue: GroupQueue): LeasedQueue | undefined {
    return this.#first.size === 0 ? undefined : this.#first.get(rowKey(groupQueue, HEAD));
  }

  /** Assigns the queues that were dropped so far to the checkpoint that begins; see `RowTable.takeChanges`. */
  claim(): void {
    this.#claimed.push(keysOf(this.#dropped));
    this.#dropped = [];
    this.#first.clear();
  }

  /**
   * The next keys for the checkpoint to delete; empty at the end. They must be deleted before any row is
   * written, because a later queue with the same group, topic and id has the same keys.
   */
  nextKeys(): string[] {
    const keys: string[] = [];
    for (
      let [list] = this.#claimed;
      list !== undefined && keys.length < KEYS_PER_TURN;
      [list] = this.#claimed
    ) {
      const next = list.next();
      if (next.done === true) this.#claimed.shift();
      else keys.push(next.value);
    }
    return keys;
  }
}

function* keysOf(queues: readonly LeasedQueue[]): Iterator<string, void> {
  for (const queue of queues) {
    yield rowKey(queue, HEAD);
    for (const block of queue.blocks()) yield rowKey(queue, block);
  }
}
