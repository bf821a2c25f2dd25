import { allocateQueuesAveragely, type MessageQueue } from '@ledgermq/protocol';
import { createHash } from 'node:crypto';
import { queueKey } from '../network/message-queue.ts';

export { allocateQueuesAveragely, allocateQueuesByCircle } from '@ledgermq/protocol';

/**
 * Computes the queues of one member of a group. Every member calls it for itself, with the same queues and members in the same order, so it
 * must depend on nothing else.
 */
export type AllocateMessageQueueStrategy = (
  queues: readonly MessageQueue[],
  members: readonly string[],
  member: string,
) => readonly MessageQueue[];

/**
 * A strategy for `allocateMessageQueueStrategy` that moves few queues: when a member joins or leaves, only
 * its own queues move. Shares may differ in size. All members of the group must use it, and RocketMQ's own
 * clients do not have it.
 */
export function allocateQueuesByHash(
  queues: readonly MessageQueue[],
  members: readonly string[],
  member: string,
): MessageQueue[] {
  return queues.filter((queue) => {
    let owner = '';
    let highest = '';
    for (const candidate of members) {
      const weight = createHash('md5')
        .update(`${queueKey(queue)} ${candidate}`)
        .digest('hex');
      if (weight > highest) [owner, highest] = [candidate, weight];
    }
    return owner === member;
  });
}

/**
 * Applies `allocateQueuesAveragely` twice: to the queues in `home`, the broker group to which a topic moves, and to its old ones.
 * Old queues stay for days after a topic has moved, and a member that had only those would be idle. They go to the last members first,
 * because the first ones get more of the other queues.
 */
export function allocateOldQueuesSeparately(
  queues: readonly MessageQueue[],
  home: string,
  members: readonly string[],
  member: string,
): MessageQueue[] {
  const live = queues.filter(({ brokerName }) => brokerName === home);
  const old = queues.filter(({ brokerName }) => brokerName !== home);
  const sorted = [...new Set(members)].sort();
  const opposite = sorted.at(-1 - sorted.indexOf(member)) ?? member;
  return [
    ...allocateQueuesAveragely(live, sorted, member),
    ...allocateQueuesAveragely(old, sorted, opposite),
  ];
}
