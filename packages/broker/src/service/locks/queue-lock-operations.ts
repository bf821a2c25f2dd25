import type { MessageQueue } from '@ledgermq/protocol';
import type { QueueLocks } from './queue-locks.ts';
import { DONE, notDone, refused, type Done, type NotDone } from '../common/refusal.ts';
import type { QueueLockChange } from '../../machine/queue-lock-change.ts';
import type { LockedQueue } from '../../machine/tables/queue-lock-table.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { type Operation, proposed, resultOf } from '../common/operation.ts';

/** The queues that the client may consume now. */
export interface QueuesLocked {
  readonly type: 'locked';
  readonly queues: readonly MessageQueue[];
}

/** Queue ids are int32. The log would store a larger one as the id of another queue. */
const QUEUE_ID_MAX = 2 ** 31 - 1;

/** Locks of orderly consumers. The caller must have confirmed that this replica is still the master. */
export class QueueLockOperations {
  readonly #context: ServiceContext;
  readonly #locks: QueueLocks;

  constructor(context: ServiceContext, locks: QueueLocks) {
    this.#context = context;
    this.#locks = locks;
  }

  /** A timely renewal needs no proposal. A new lock takes effect when a majority has stored it. */
  *lock(group: string, clientId: string, queues: readonly MessageQueue[]): Operation<QueuesLocked | NotDone> {
    const { replica, clock } = this.#context;
    const illegal = queues.find(({ queueId }) => queueId < 0 || queueId > QUEUE_ID_MAX);
    if (illegal !== undefined)
      return refused('parameter-illegal', `queueId[${illegal.queueId}] must be from 0 to ${QUEUE_ID_MAX}`);
    const { renewed, free } = this.#locks.lock(group, clientId, queues, clock.monotonic());
    if (free.length === 0) return { type: 'locked', queues: renewed };
    const leases = free.map(({ lease }) => lease);
    const outcome = yield* proposed(replica, changeOf('lockQueues', group, clientId, leases));
    if (outcome.type === 'applied') {
      const granted = free.filter(({ lease }) => this.#locks.granted(lease, clock.monotonic()));
      return { type: 'locked', queues: [...renewed, ...granted.map(({ queue }) => queue)] };
    }
    if (outcome.type === 'refused') for (const lease of leases) this.#locks.refused(lease);
    const failure = notDone(outcome);
    // A client that gets an error regards none of its locks as renewed. It gives up at once those that a success leaves out.
    const lacksOwn = leases.some(({ topic, queueId }) => this.holderOf(group, topic, queueId) === clientId);
    return failure.type === 'refused' && renewed.length > 0 && !lacksOwn
      ? { type: 'locked', queues: renewed }
      : failure;
  }

  *unlock(group: string, clientId: string, queues: readonly MessageQueue[]): Operation<Done | NotDone> {
    const own = this.#locks.unlock(group, clientId, queues);
    if (own.length === 0) return DONE;
    return resultOf(yield* proposed(this.#context.replica, changeOf('unlockQueues', group, clientId, own)));
  }

  /** The client that has locked the queue; null if it is free. */
  holderOf(group: string, topic: string, queueId: number): string | null {
    return this.#locks.holderOf(group, topic, queueId, this.#context.clock.monotonic());
  }

  /** Removes locks whose clients have not renewed them, so that the table does not grow with unused queues. */
  removeEnded(): void {
    const { replica, clock } = this.#context;
    const ended = this.#locks.ended(clock.monotonic());
    const byClient = Map.groupBy(ended, ({ group, clientId }) => `${group.length}/${group}${clientId}`);
    // If one fails, a later call tries again.
    for (const locks of byClient.values())
      replica.proposer.propose(changeOf('unlockQueues', locks[0]!.group, locks[0]!.clientId, locks));
  }
}

export function changeOf<Type extends string>(
  type: Type,
  group: string,
  clientId: string,
  locks: readonly LockedQueue[],
): Omit<QueueLockChange, 'type'> & { readonly type: Type } {
  const queues = Array.from(
    Map.groupBy(locks, ({ topic }) => topic),
    ([topic, ofTopic]) => ({ topic, queueIds: [...new Set(ofTopic.map(({ queueId }) => queueId))] }),
  );
  return { type, group, clientId, queues };
}
