import { LISTED_KEYS_MAX } from '../keys/key-progress.ts';
import type { QueueHolderParts } from './queue-holders.ts';

export interface LagParts extends Pick<QueueHolderParts, 'context' | 'commitRules' | 'locks'> {
  readonly leases: { isOrdered(group: string, topic: string): boolean };
}

/** Consumers that pull commit their offsets every 5 s. */
const STALLED_MS = 6_000;
/** Pairs of group and queue that are looked at. */
const VISITED_MAX = 10_000;

/** The consumer groups for which a move of a topic's keys would mean a long wait: they consume in order, and are stuck or far behind. */
export function laggingGroups(
  { context: { replica, clock }, commitRules, locks, leases }: LagParts,
  topic: string,
): string[] {
  const queues = [...(replica.topics.topic(topic)?.queues.all() ?? [])];
  const groups = [...replica.offsets.groupsOf(topic)].slice(
    0,
    Math.ceil(VISITED_MAX / Math.max(1, queues.length)),
  );
  return groups.filter((group) => {
    const leasesInOrder = leases.isOrdered(group, topic);
    let unread = 0;
    return queues.some(({ queueId }) => {
      if (!leasesInOrder && locks.holderOf(group, topic, queueId) === null) return false;
      const { minOffset = 0, maxOffset = 0 } = replica.queues.bounds(topic, queueId) ?? {};
      const leased = replica.tables.leases.of(group, topic, queueId);
      const next = Math.max(minOffset, leased?.next ?? commitRules.get(group, topic, queueId) ?? 0);
      unread += maxOffset - next + (leased?.size ?? 0);
      if (unread > LISTED_KEYS_MAX) return true;
      if (next === maxOffset || commitRules.unmovedMs({ group, topic, queueId }) < STALLED_MS) return false;
      return clock.now() - (replica.queues.storeTimestampAt(topic, queueId, next) ?? 0) >= STALLED_MS;
    });
  });
}
