import { retryTopicOf } from '@ledgermq/protocol';
import type { CommandOf } from '../../command.ts';
import type { LeasedQueue } from './leased-queue.ts';
import { handedOutIn } from './taken-queue.ts';

interface Leases {
  queuesIn(group: string, topic: string): Iterable<LeasedQueue>;
}

/**
 * The messages of a topic for one group: those in the topic, and those in the group's retry topic whose origin is `retryKey`.
 */
export interface HeldScope {
  readonly group: string;
  readonly topic: string;
  readonly retryKey: number;
}

/** Calls `visit` for each message that was handed out and not released, even if its time is over. */
export function visitHeld(
  leases: Leases,
  { group, topic, retryKey }: HeldScope,
  visit: (queue: LeasedQueue, slot: number) => void,
): void {
  for (const name of [topic, retryTopicOf(group)]) {
    for (const queue of leases.queuesIn(group, name)) {
      const { rows } = queue;
      for (let slot = rows.start, left = rows.heldCount; left > 0; slot += 1) {
        if (!rows.isHeld(slot)) continue;
        left -= 1;
        if (name === topic || queue.originOf(slot) === retryKey) visit(queue, slot);
      }
    }
  }
}

export function countHeld(leases: Leases, scope: HeldScope): number {
  let count = 0;
  for (const { rows } of leases.queuesIn(scope.group, scope.topic)) count += rows.heldCount;
  // No topic has the empty name, so this goes through the retries only.
  visitHeld(leases, { ...scope, topic: '' }, () => (count += 1));
  return count;
}

/**
 * Whether a command would exceed the group's concurrency. A master plans from the applied state, but one of
 * its entries may be applied after it has stopped waiting for it.
 */
export function exceedsLimit({ group, limit, queues }: CommandOf<'takeLeases'>, leases: Leases): boolean {
  if (limit === undefined) return false;
  const taken = queues.reduce((sum, part) => sum + handedOutIn(part), 0);
  return taken > 0 && countHeld(leases, { ...limit, group }) + taken > limit.heldMax;
}
