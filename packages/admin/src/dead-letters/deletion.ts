import {
  brokersOf,
  onEach,
  type Administration,
  type Brokers,
  type LetterFilter,
  type LetterSelection,
  type QueueRange,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import { dlqTopicOf } from '@ledgermq/protocol';
import { topicLock } from '../locks/locks.ts';
import type { DescribedTask } from '../task/described-task.ts';
import type { Change } from '../task/execute.ts';
import { reachOf, onBrokers } from '../task/on-brokers.ts';
import { asParts } from '../task/parts.ts';
import { withWarnings, type Progress, type Step, type Task } from '../task/task.ts';

type Deletion = DescribedTask<{ readonly letters: number }>;

/** @param planning gets the progress of counting the letters */
export function deleteLetters(
  admin: Administration,
  group: string,
  selection: LetterSelection | 'all',
  planning: Progress = () => undefined,
): Change<Deletion> {
  const { cluster, topics, messages } = admin;
  const topic = dlqTopicOf(group);
  const change = { name: 'dlq delete', clock: cluster.ports.clock } as const;
  // Single letters can be deleted while other broker groups are down.
  if (selection !== 'all' && 'ids' in selection)
    return { ...change, locks: [], plan: () => deletionByIds(admin, group, selection.ids) };
  const plan = async (): Promise<Deletion> => {
    const { brokers, warnings } = await reachOf(cluster, {}, () => [topic]);
    const deletion =
      selection === 'all'
        ? await deletionOfAll(admin, group, brokersOf(await topics.require(topic, brokers)))
        : await deletionByFilter(admin, group, await messages.ranges(topic), selection, planning);
    return withWarnings(deletion, warnings);
  };
  return { ...change, locks: [topicLock(cluster, [topic])], plan };
}

/** Deletes the topic, which also works on RocketMQ. */
export async function deletionOfAll(
  { topics, messages }: Administration,
  group: string,
  brokers: Brokers,
  clusterName?: string,
): Promise<Deletion> {
  const topic = dlqTopicOf(group);
  const { messages: count, queues } = await topics.stats(topic, brokers);
  const step: Step = {
    description: `delete the topic ${topic} with ${countOf(count, 'dead letter')}`,
    async run() {
      await onBrokers(brokers, (name) => topics.deleteOn(topic, name));
      await topics.deleteRoute(topic, clusterName);
    },
  };
  // The next letter creates the topic again, so only older ones count.
  async function unmet(): Promise<string[]> {
    const left = await onEach(queues, async ({ queue: { brokerName }, lastUpdateTimestamp }) => {
      const old = await messages.ranges(topic, 'start', lastUpdateTimestamp + 1, [brokerName]);
      return old.some(({ from, to }) => from < to) ? [`${brokerName} still has them`] : [];
    });
    return left.flat();
  }
  return deletion(group, count, { steps: [step], unmet });
}

/** An id without a letter is no error, because an interrupted command may have deleted it. */
async function deletionByIds(
  { deadLetters, messages }: Administration,
  group: string,
  ids: readonly string[],
): Promise<Deletion> {
  const letters = new Map<string, StoredMessage>();
  const warnings: string[] = [];
  for await (const letter of deadLetters.withIds(ids, group, ({ message }) => warnings.push(message)))
    letters.set(letter.offsetMsgId, letter);
  const steps = Array.from(letters, ([id, letter]) => ({
    description: `delete ${id} on ${letter.brokerName}`,
    run: async () => void (await deadLetters.delete([letter])),
  }));
  async function unmet(): Promise<string[]> {
    const left: string[] = [];
    for (const [id, { brokerName, record }] of letters)
      if ((await messages.at(brokerName, record.physicalOffset)) !== null) left.push(`${id} is still stored`);
    return left;
  }
  const task = deletion(group, letters.size, { steps, unmet });
  return { ...task, warnings: [...warnings, ...(task.warnings ?? [])] };
}

/**
 * Reads the letters anew to count, to delete and to check, so that their number does not matter. Letters that arrive after `queues`
 * were determined are kept.
 */
async function deletionByFilter(
  { deadLetters }: Administration,
  group: string,
  queues: readonly QueueRange[],
  filter: LetterFilter & { readonly resent?: boolean },
  planning: Progress,
): Promise<Deletion> {
  const counts = new Map<string, number>();
  const onRead = (count: number): void => planning(`read ${countOf(count, 'dead letter')}`);
  for await (const { brokerName } of deadLetters.select(group, queues, filter, onRead))
    counts.set(brokerName, (counts.get(brokerName) ?? 0) + 1);
  const steps = [...counts]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([brokerName, count]) => ({
      description: `delete ${countOf(count, 'dead letter')} on ${brokerName}`,
      async run(progress: Progress): Promise<void> {
        const own = queues.filter(({ queue }) => queue.brokerName === brokerName);
        const show = (read: number): void => progress(`compared ${countOf(read, 'dead letter')}`);
        await deadLetters.delete(deadLetters.select(group, own, filter, show));
      },
    }));
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
  async function unmet(): Promise<string[]> {
    for await (const { offsetMsgId } of deadLetters.select(group, queues, filter))
      return [`${offsetMsgId} is still stored`];
    return [];
  }
  return { ...deletion(group, total, { steps, unmet }), ...(filter.resent === true && { warnings: [] }) };
}

function deletion(group: string, letters: number, work: Pick<Task, 'steps' | 'unmet'>): Deletion {
  const what = `${countOf(letters, 'dead letter')} of ${group}`;
  return {
    ...work,
    steps: asParts(work.steps),
    title: `delete ${what}`,
    effect: `deletes ${what}`,
    facts: { letters },
    destroys: letters,
    warnings: letters === 0 ? [] : ['a deleted letter cannot be resent; export them first to keep them'],
    question: `Delete ${what}?`,
    result: () => ({ fields: { group, letters }, sentence: `deleted ${what}` }),
  };
}
