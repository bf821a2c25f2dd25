import { TASK_LOCK_MS, type MessageQueue } from '@ledgermq/protocol';
import { TASK_LOCK_GROUP, type LockedQueue } from '../../machine/tables/queue-lock-table.ts';
import type { StoredLocksPort } from '../../replica/group-port.ts';

/** A lock that this master has granted, renewed or ended. */
export interface Lease extends LockedQueue {
  /** Monotonic time of the client's last request, in ms; -Infinity if the lock has ended. */
  refreshedAt: number;
  /** Whether the lock is stored without an age, so that the next master would take it as just renewed. */
  stored: boolean;
  /** Requests that were to store the lock and have not been refused. A client may have several on their way. */
  requests: number;
}

/** Result of a lock request. */
export interface LockableQueues {
  /** Queues that the client had already locked. The locks are renewed. */
  readonly renewed: readonly MessageQueue[];
  /** Queues that the client gets or keeps when their locks are stored; see `granted`. */
  readonly free: readonly { readonly queue: MessageQueue; readonly lease: Lease }[];
}

/** Stored locks checked in one call of `ended`. */
const LOCKS_PER_ROUND = 10_000;

/**
 * Decides on the master which member of a group may consume a queue in order. A lock ends when its client releases it,
 * or has not renewed it for `lockMaxLiveTimeMs`.
 *
 * The holder of a lock is replicated, and so is the age of one that may be abandoned. A new master continues from that age, or from
 * zero. So a lock may last longer after a failover, but never ends while its client relies on it.
 */
export class QueueLocks {
  readonly #stored: StoredLocksPort;
  readonly #lockMaxLiveTimeMs: number;
  /** By `keyOf`. A stored lock without an entry was not renewed since this replica became master. */
  readonly #leases = new Map<string, Lease>();
  /** Term in which this replica is master; null if it is not. */
  #term: number | null = null;
  #masterSince = 0;
  #isPromoted = false;
  /** Position of `ended` in the stored locks. */
  #round: IterableIterator<LockedQueue> | null = null;

  constructor(stored: StoredLocksPort, lockMaxLiveTimeMs: number) {
    this.#stored = stored;
    this.#lockMaxLiveTimeMs = lockMaxLiveTimeMs;
  }

  /**
   * Must be called before a new master serves requests. `term` is null if this replica is not master. A promoted slave ignores
   * the stored ages, because it may lack the renewals that followed them.
   */
  masterChanged(term: number | null, now: number, isPromoted: boolean = false): void {
    this.#isPromoted = isPromoted;
    if (term === this.#term) return;
    this.#term = term;
    this.#masterSince = now;
    this.#leases.clear();
    this.#round = null;
  }

  /** Reserves all requested queues that are free for the client, and renews its own locks. */
  lock(group: string, clientId: string, queues: readonly MessageQueue[], now: number): LockableQueues {
    const renewed: MessageQueue[] = [];
    const free: { queue: MessageQueue; lease: Lease }[] = [];
    for (const queue of queues) {
      const { topic, queueId } = queue;
      const current = this.#leaseOf(group, topic, queueId);
      const own = current?.clientId === clientId;
      if (current !== null && !own && this.#lives(current, now)) continue;
      const lease = own
        ? current
        : { group, topic, queueId, clientId, refreshedAt: now, stored: false, requests: 0 };
      lease.refreshedAt = now;
      this.#leases.set(keyOf(group, topic, queueId), lease);
      if (lease.stored) renewed.push(queue);
      else {
        lease.requests += 1;
        free.push({ queue, lease });
      }
    }
    return { renewed, free };
  }

  /** Called when the lock is stored. Returns false if it has ended meanwhile, so another client may hold the queue. */
  granted(lease: Lease, now: number): boolean {
    if (this.#leases.get(keyOf(lease.group, lease.topic, lease.queueId)) !== lease) return false;
    lease.stored = true;
    return this.#lives(lease, now);
  }

  /** One request could not store the lock. The queue stays reserved if another has done so, or still may. */
  refused(lease: Lease): void {
    lease.requests -= 1;
    if (lease.requests === 0) lease.refreshedAt = -Infinity;
  }

  /** Ends the client's own locks and returns them. */
  unlock(group: string, clientId: string, queues: readonly MessageQueue[]): LockedQueue[] {
    const own = queues
      .map(({ topic, queueId }) => ({ group, topic, queueId, clientId }))
      .filter(({ topic, queueId }) => this.#leaseOf(group, topic, queueId)?.clientId === clientId);
    for (const lock of own) this.#end(lock);
    return own;
  }

  /** The client that may consume the queue; null if it is free. */
  holderOf(group: string, topic: string, queueId: number, now: number): string | null {
    if (this.#stored.count === 0) return null;
    const lease = this.#leaseOf(group, topic, queueId);
    return lease !== null && this.#lives(lease, now) ? lease.clientId : null;
  }

  /** Whether any member of the group has a lock. The group then consumes in order. */
  holdsAny(group: string, now: number): boolean {
    for (const { topic, queueId } of this.#stored.of(group)) {
      if (this.holderOf(group, topic, queueId, now) !== null) return true;
    }
    return false;
  }

  /** Some of the stored locks that have ended and can be removed. Each call continues where the last one stopped. */
  ended(now: number): LockedQueue[] {
    for (const [key, lease] of this.#leases) {
      const { group, topic, queueId } = lease;
      const free = !this.#lives(lease, now) && this.#stored.holderOf(group, topic, queueId) === undefined;
      if (free) this.#leases.delete(key);
    }
    const ended: LockedQueue[] = [];
    const round = (this.#round ??= this.#stored.all());
    for (let looked = 0; looked < LOCKS_PER_ROUND; looked += 1) {
      const next = round.next();
      if (next.done === true) {
        this.#round = null;
        break;
      }
      const { group, topic, queueId } = next.value;
      if (this.holderOf(group, topic, queueId, now) !== null) continue;
      this.#end(next.value);
      ended.push(next.value);
    }
    return ended;
  }

  /** The age to store for a lock whose renewal is overdue, or which this master has never renewed; null for any other. */
  age({ group, topic, queueId, clientId }: LockedQueue, now: number): number | null {
    const lease = this.#leaseOf(group, topic, queueId);
    if (lease?.clientId !== clientId || !this.#lives(lease, now)) return null;
    // The stored age may change from now on.
    this.#leases.set(keyOf(group, topic, queueId), lease);
    const ageMs = Math.floor(now - lease.refreshedAt);
    return lease.refreshedAt > this.#masterSince && ageMs < this.#lifeOf(group) / 2 ? null : ageMs;
  }

  /** The age of this lock was proposed, so its next renewal must be stored too. */
  aged({ group, topic, queueId }: LockedQueue): void {
    const lease = this.#leaseOf(group, topic, queueId);
    if (lease !== null) this.#leases.set(keyOf(group, topic, queueId), { ...lease, stored: false });
  }

  /** From now on a new lock must be stored, even for the same client, because this one is being removed. */
  #end(lock: LockedQueue): void {
    const key = keyOf(lock.group, lock.topic, lock.queueId);
    this.#leases.set(key, { ...lock, refreshedAt: -Infinity, stored: false, requests: 0 });
  }

  #leaseOf(group: string, topic: string, queueId: number): Lease | null {
    const lease = this.#leases.get(keyOf(group, topic, queueId));
    if (lease !== undefined) return lease;
    const clientId = this.#stored.holderOf(group, topic, queueId);
    const ageMs = this.#stored.ageOf(group, topic, queueId);
    return clientId === undefined
      ? null
      : {
          group,
          topic,
          queueId,
          clientId,
          refreshedAt: this.#masterSince - (this.#isPromoted ? 0 : ageMs),
          stored: ageMs === 0,
          requests: 1,
        };
  }

  #lives({ group, refreshedAt }: Lease, now: number): boolean {
    return now - refreshedAt <= this.#lifeOf(group);
  }

  #lifeOf(group: string): number {
    return group === TASK_LOCK_GROUP ? TASK_LOCK_MS : this.#lockMaxLiveTimeMs;
  }
}

/** Unambiguous for all names: the id ends at the first slash, and the length determines where the group name ends. */
function keyOf(group: string, topic: string, queueId: number): string {
  return `${queueId}/${group.length}/${group}${topic}`;
}
