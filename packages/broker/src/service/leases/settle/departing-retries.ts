import { MOVED_MAX, retryTopicOf } from '@ledgermq/protocol';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import { all, type Operation } from '../../common/operation.ts';
import type { WatchRequest } from '../lease-requests.ts';
import type { Lease, LeasedLetters } from './dead-letters.ts';

/** The size of one batch, bytes. The last message of a batch may exceed it. */
const BYTES_MAX = 1024 * 1024;

/**
 * Turns waiting retries into delayed messages for the group's retry topic.
 *
 * A broker group that retires would otherwise have to stay until its last retry is due. A row of the lease
 * table cannot move to another broker group, but a delayed message can. Retries that are consumed in order
 * keep their rows, because a retry topic has no order.
 */
export class DepartingRetries {
  readonly #replica: GroupPort;
  readonly #letters: LeasedLetters;
  /** The configurations of the groups that have used POP, which leaves out the retry topic. */
  readonly #popping = new WeakSet<object>();

  constructor(replica: GroupPort, letters: LeasedLetters) {
    this.#replica = replica;
    this.#letters = letters;
  }

  noteReceive({ group, withRetryTopic }: WatchRequest): void {
    const config = withRetryTopic ? undefined : this.#replica.groups.get(group);
    if (config !== undefined) this.#popping.add(config);
  }

  /**
   * Converts one batch of the retries that are due after `dueAfter`. A retry that cannot be converted keeps
   * its row, for the next call.
   */
  *convert(dueAfter: number, creator: string): Operation<void> {
    yield* all(this.#next(dueAfter).map((lease) => this.#letters.bury(lease, null, creator, true)));
  }

  #next(dueAfter: number): Lease[] {
    const { tables, groups, offsets } = this.#replica;
    const batch: Lease[] = [];
    let bytes = 0;
    for (const { group, topic, queueId, rows } of tables.leases.all()) {
      const config = groups.get(group);
      if (config === undefined || config.retryQueueNums === 0 || rows.heldCount === rows.count) continue;
      // Java's push consumers pull their retry topic. Apache's proxy does not, and it renews a lease by an uncounted
      // release.
      const readsRetries = offsets.queueCount(group, retryTopicOf(group)) > 0;
      if (!readsRetries && this.#popping.has(config)) continue;
      for (let slot = rows.start; slot < rows.end; slot += 1) {
        if (!rows.isUsed(slot) || rows.isHeld(slot) || rows.visibleAt(slot) <= dueAfter) continue;
        // A retry topic has no order.
        if (rows.order(slot) !== Order.NONE || (rows.isUncounted(slot) && !readsRetries)) continue;
        batch.push({ group, topic, queueId, offset: rows.offset(slot), lease: rows.lease(slot) });
        bytes += rows.size(slot);
        if (batch.length === MOVED_MAX || bytes >= BYTES_MAX) return batch;
      }
    }
    return batch;
  }
}
