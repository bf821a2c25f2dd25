import { LRUCache } from 'lru-cache';
import { supports } from '../../../machine/cluster-version.ts';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../../replica/group-port.ts';

/** Above this the oldest are forgotten, and their acknowledgements are stale. */
const LEASES_MAX = 50_000;

/**
 * The leases that had ended unsettled when this master handed their messages out again. Their consumers may only be slow. A reset or a
 * deletion replaces the object of a queue, and so ends these leases too.
 */
export class LapsedLeases {
  readonly #replica: GroupPort;
  readonly #queueIds = new WeakMap<LeasedQueue, number>();
  readonly #leases = new LRUCache<string, true>({ maxSize: LEASES_MAX, sizeCalculation: () => 1 });
  #lastQueueId = 0;

  constructor(replica: GroupPort) {
    this.#replica = replica;
  }

  /** The message is about to be handed out again. One in a run may have been handled before its predecessor was repeated. */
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
    return supports(this.#replica, 'lateSuccess') && this.#leases.has(this.#keyOf(queue, slot, lease));
  }

  #keyOf(queue: LeasedQueue, slot: number, lease: number): string {
    return `${this.#queueIds.get(queue)}/${queue.rows.offset(slot)}/${lease}`;
  }
}
