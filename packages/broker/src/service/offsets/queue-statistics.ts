import { Turns, type Clock, type TurnClock } from '@ledgermq/platform';
import type { ConsumedQueueStats, MessageQueue, QueueTimeSpan, TopicQueueStats } from '@ledgermq/protocol';
import { perSecond } from '../../metrics/traffic-history.ts';
import type { TrafficStats, TrafficWithin } from '../../metrics/traffic-stats.ts';
import type { GroupPort, QueueBounds } from '../../replica/group-port.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import { countsLag } from './counted-topics.ts';
import { lagStart, leaseCounts, type LeasingGroup } from './lease-counts.ts';
import type { OffsetCommitRules } from './offset-commit-rules.ts';
import type { ServedTopics } from '../topics/served-topics.ts';

/** Maximum number of queues in one response, equal to the maximum for one topic. Clients accept frames of 16 MiB. */
export const QUEUES_MAX = 65_536;

/** Queues that are visited in one event-loop iteration, wherever a generator below yields. */
const QUEUES_PER_TURN = 8_192;

type Group = Pick<GroupPort, 'brokerName' | 'queues' | 'offsets'> & LeasingGroup;

export interface QueueStatisticsPorts {
  readonly topics: ServedTopics;
  readonly commitRules: OffsetCommitRules;
  readonly clients: ClientRegistry;
  readonly traffic: TrafficStats;
}

/** What queues contain, and how far consumer groups are in them. Lists of queues end soon after `QUEUES_MAX`. */
export class QueueStatistics {
  readonly #group: Group;
  readonly #ports: QueueStatisticsPorts;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(group: Group, ports: QueueStatisticsPorts, clock: Pick<Clock, 'now'>) {
    this.#group = group;
    this.#ports = ports;
    this.#clock = clock;
  }

  queuesOf(topic: string, count: number): MessageQueue[] {
    const { brokerName } = this.#group;
    return Array.from({ length: count }, (_, queueId) => ({ topic, brokerName, queueId }));
  }

  /** The queues in which a group has a lag; see `countsLag`. */
  consumedQueues(group: string, topics: readonly string[]): MessageQueue[] {
    const counted = { name: group, members: this.#ports.clients.consumerGroup(group) };
    const found: MessageQueue[] = [];
    for (const topic of topics) {
      const config = this.#ports.topics.get(topic);
      if (config === undefined) continue;
      if (!countsLag(this.#group, counted, topic)) continue;
      found.push(...this.queuesOf(topic, Math.min(config.readQueueNums, QUEUES_MAX + 1 - found.length)));
    }
    return found;
  }

  *allConsumedQueues(orderedOnly: boolean): Generator<void, [group: string, queue: MessageQueue][]> {
    const { offsets } = this.#group;
    const found: [string, MessageQueue][] = [];
    let pauseAt = QUEUES_PER_TURN;
    for (const group of [...offsets.groups()]) {
      for (const topic of offsets.topicsOf(group)) {
        const config = this.#ports.topics.get(topic);
        if (config === undefined || (orderedOnly && !config.order)) continue;
        for (const queue of this.queuesOf(topic, config.readQueueNums)) found.push([group, queue]);
        if (found.length > QUEUES_MAX) return found;
        if (found.length < pauseAt) continue;
        pauseAt = found.length + QUEUES_PER_TURN;
        yield;
      }
    }
    return found;
  }

  /** A group counts while its members subscribe to the topic, and as long as it has offsets there. */
  groupsOf(topic: string): string[] {
    const groups = new Set<string>();
    for (const { groupName, subscriptions } of this.#ports.clients.consumerGroups()) {
      if (subscriptions.has(topic)) groups.add(groupName);
    }
    return [...new Set([...groups, ...this.#group.offsets.groupsOf(topic)])];
  }

  /** The reverse of `groupsOf`. */
  topicsOf(group: string): string[] {
    const subscribed = this.#ports.clients.consumerGroup(group)?.subscriptions.keys() ?? [];
    return [...new Set([...subscribed, ...this.#group.offsets.topicsOf(group)])];
  }

  sendRate(topic: string): number {
    return rateOf(this.#ports.traffic.receivedBy(topic));
  }

  consumeRate(group: string, topics: readonly string[]): number {
    return topics.reduce((sum, topic) => sum + rateOf(this.#ports.traffic.pulledBy(topic, group)), 0);
  }

  ofQueue(queue: MessageQueue): TopicQueueStats {
    const bounds = this.#boundsOf(queue);
    return { queue, ...bounds, lastUpdateTimestamp: this.#timeBefore(queue, bounds, bounds.maxOffset) };
  }

  progress(group: string, queue: MessageQueue): ConsumedQueueStats {
    const { commitRules } = this.#ports;
    const { topic, queueId } = queue;
    const bounds = this.#boundsOf(queue);
    const consumerOffset = commitRules.get(group, topic, queueId) ?? 0;
    const leases = leaseCounts(this.#group, group, topic, queueId);
    return {
      queue,
      brokerOffset: bounds.maxOffset,
      consumerOffset,
      pullOffset:
        leases === null
          ? commitRules.pulledTo(group, topic, queueId, consumerOffset)
          : consumerOffset + leases.inFlight + leases.waitingForRetry,
      acknowledgedAhead: leases?.acknowledgedAhead,
      setAside: leases?.setAside,
      lastTimestamp: this.#timeBefore(queue, bounds, consumerOffset),
    };
  }

  timeSpan(group: string, queue: MessageQueue): QueueTimeSpan {
    const bounds = this.#boundsOf(queue);
    const minTimeStamp = bounds.maxOffset > bounds.minOffset ? this.#timeAt(queue, bounds.minOffset) : 0;
    const committed = this.#ports.commitRules.get(group, queue.topic, queue.queueId) ?? 0;
    const next = lagStart(this.#group, { ...queue, group }, committed);
    const nextTime = next < bounds.maxOffset ? this.#timeAt(queue, Math.max(next, bounds.minOffset)) : 0;
    return {
      queue,
      minTimeStamp,
      maxTimeStamp: this.#timeBefore(queue, bounds, bounds.maxOffset),
      consumeTimeStamp: next > bounds.minOffset ? this.#timeBefore(queue, bounds, next) : minTimeStamp,
      delayTime: nextTime === 0 ? 0 : Math.max(0, this.#clock.now() - nextTime),
    };
  }

  /** A queue that has never received a message is treated as empty. */
  #boundsOf({ topic, queueId }: MessageQueue): QueueBounds {
    return this.#group.queues.bounds(topic, queueId) ?? { minOffset: 0, maxOffset: 0 };
  }

  /** Store time of a message; 0 if the queue does not contain it. */
  #timeAt({ topic, queueId }: MessageQueue, offset: number): number {
    return this.#group.queues.storeTimestampAt(topic, queueId, offset) ?? 0;
  }

  #timeBefore(queue: MessageQueue, { minOffset }: QueueBounds, offset: number): number {
    return offset > minOffset ? this.#timeAt(queue, offset - 1) : 0;
  }
}

/**
 * The lowest offset of each queue, of all groups but the excluded ones. RocketMQ deletes the offsets of excluded groups, which a
 * query must not do.
 */
export function* lowestOffsets(
  { offsets, queues }: Pick<Group, 'offsets' | 'queues'>,
  topic: string,
  excluded: ReadonlySet<string>,
  clock: TurnClock,
): Generator<void, Map<number, number>> {
  const lowest = new Map<number, number>();
  const turns = new Turns(clock);
  let count = 0;
  for (const group of [...offsets.groupsOf(topic)]) {
    if (count >= QUEUES_PER_TURN) {
      count = 0;
      yield* turns.pause();
    }
    if (excluded.has(group)) continue;
    for (const [queueId, offset] of offsets.queuesOf(group, topic)) {
      count += 1;
      if (turns.isOver) yield* turns.pause();
      if (offset < (queues.bounds(topic, queueId)?.minOffset ?? 0)) continue;
      lowest.set(queueId, Math.min(offset, lowest.get(queueId) ?? Infinity));
    }
  }
  return lowest;
}

/** Messages per second during the last minute. */
function rateOf(within: TrafficWithin | null): number {
  const period = within?.('minute');
  return period === undefined ? 0 : perSecond(period.messages, period);
}
