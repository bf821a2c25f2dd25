import { LRUCache } from 'lru-cache';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';

/**
 * The lapsed leases that are remembered at most. Beyond that the oldest are forgotten, and their
 * acknowledgements are stale.
 */
const LEASES_MAX = 50_000;

/**
 * The leases that had ended unsettled when this master dispatched their messages again.
 *
 * Their consumers may only be slow. If their acknowledgements were refused, a job that always outlasts its
 * lease would run for ever. So this master accepts them as late successes. The list is not replicated, and a
 * new master starts without one. A reset or a deletion replaces the object of a queue, and so ends its lapsed
 * leases too.
 */
export class LapsedLeases {
  readonly #queueIds = new WeakMap<LeasedQueue, number>();
  readonly #leases = new LRUCache<string, true>({ maxSize: LEASES_MAX, sizeCalculation: () => 1 });
  #lastQueueId = 0;

  /**
   * Remembers the lease of a message that is about to be dispatched again. A message that follows another in
   * a run is left out: it may have been handled before its predecessor was repeated.
   */
  superseded(queue: LeasedQueue, slot: number): void {
    const { rows } = queue;
    if (!(rows.isHeld(slot) || rows.isUncounted(slot)) || rows.follows(slot)) return;
    if (!this.#queueIds.has(queue)) this.#queueIds.set(queue, (this.#lastQueueId += 1));
    this.#leases.set(this.#keyOf(queue, slot, rows.lease(slot)), true);
  }

  /** Whether an acknowledgement with this lease is a late success. The entry of the next delivery may still be under way. */
  has(queue: LeasedQueue, slot: number, lease: number, now: number): boolean {
    const { rows } = queue;
    if ((rows.lease(slot) === lease && rows.isInFlight(slot, now)) || rows.hasSucceeded(slot)) return false;
    return this.#leases.has(this.#keyOf(queue, slot, lease));
  }

  #keyOf(queue: LeasedQueue, slot: number, lease: number): string {
    return `${this.#queueIds.get(queue)}/${queue.rows.offset(slot)}/${lease}`;
  }
}
