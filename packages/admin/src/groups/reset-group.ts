import {
  brokersOf,
  queueKey,
  resetTotals,
  resetWords,
  type Administration,
  type BrokerSelection,
  type QueueProgress,
  type QueueReset,
  type Reset,
  type ResetTotals,
} from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { CommandError } from '../errors.ts';
import type { DescribedChange, DescribedTask } from '../task/described-task.ts';
import { onBrokers, reachOfTopic } from '../task/on-brokers.ts';
import { selectedPlaces } from '../topics/topic-usage.ts';
import { requireConsumerGroup } from './put-group.ts';

export interface ResetFacts extends ResetTotals {
  readonly queues: readonly QueueReset[];
}

/** Lets a consumer group continue elsewhere in a topic. */
export function resetGroup(
  admin: Administration,
  reset: Reset,
  selection: BrokerSelection = {},
): DescribedChange<ResetFacts> {
  const decided = admin.offsets.decided(reset);
  return {
    name: 'groups reset',
    clock: admin.cluster.ports.clock,
    locks: [],
    plan: () => plan(admin, decided, selection),
  };
}

async function plan(
  admin: Administration,
  reset: Reset,
  selection: BrokerSelection,
): Promise<DescribedTask<ResetFacts>> {
  const { groups, offsets } = admin;
  const { group, topic } = reset;
  const reach = await reachOfTopic(admin, topic, selection);
  const places = await selectedPlaces(admin, topic, selection, reach);
  const known = await requireConsumerGroup(admin, group, brokersOf(places));
  const queues = (await offsets.planReset(reset, brokersOf(places))).filter(({ brokerName, queueId }) =>
    places.some((place) => place.brokerName === brokerName && queueId < place.config.readQueueNums),
  );
  if (queues.length === 0)
    throw new CommandError(`"${topic}" has no queue ${reset.queueId ?? 'to read'} there`);
  const totals = resetTotals(queues);
  const words = resetWords(totals);
  const brokers = brokersOf(queues);
  const consumes = (await admin.topics.consumers(topic, brokers)).includes(group);
  const stored = new Map<string, number>();
  async function resetOn(name: string): Promise<void> {
    // A broker group resets only the consumer groups that it knows.
    if (!brokersOf(known).includes(name)) await groups.put(group, {}, [name], known[0].config);
    const own = queues.filter(({ brokerName }) => brokerName === name);
    for (const [queue, offset] of await offsets.reset(reset, [name], own))
      stored.set(queueKey(queue), offset);
  }
  return {
    title: `reset ${group} in ${topic}`,
    effect: `${group} ${words}`,
    facts: { ...totals, queues },
    destroys: totals.skipped,
    warnings: [
      ...reach.warnings,
      ...(consumes
        ? []
        : [`${group} has no offsets in ${topic} and does not subscribe to it; check both names`]),
      ...(totals.skipped === 0 ? [] : ['the group never gets the messages that it skips']),
    ],
    question: `Reset ${group}? It ${words}.`,
    steps: [
      { description: `reset the offsets on ${brokers.join(', ')}`, run: () => onBrokers(brokers, resetOn) },
    ],
    unmet: async () => unmetOffsets(queues, stored, await offsets.byQueue(group, topic, brokers)),
    result: () => ({
      fields: { group, topic, ...totals },
      sentence: `reset ${group} in ${topic}: it ${words}`,
    }),
  };
}

/**
 * Running consumers go on at once, so an offset may already be past the one that the broker has stored. It may be before it only
 * while earlier messages are on lease.
 */
function unmetOffsets(
  planned: readonly QueueReset[],
  stored: ReadonlyMap<string, number>,
  progress: readonly QueueProgress[],
): string[] {
  const current = new Map(progress.map((queue) => [queueKey(queue), queue.consumerOffset]));
  const unmet = planned.filter((queue) => {
    const offset = stored.get(queueKey(queue));
    if (offset === undefined) return true;
    return queue.kept === 0 && !queue.estimated && (current.get(queueKey(queue)) ?? 0) < offset;
  });
  const names = unmet.map(({ brokerName, queueId }) => `queue ${queueId} of ${brokerName}`);
  return names.length === 0 ? [] : [`the group is not at its new offset in ${listed(names)}`];
}
