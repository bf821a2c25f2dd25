import {
  brokersOf,
  ledgermq,
  MQError,
  NoResponseError,
  NotFoundError,
  operand,
  type Administration,
  type Brokers,
  type BrokerSelection,
} from '@ledgermq/client/internal';
import { countOf, countText } from '@ledgermq/platform';
import { dlqTopicOf, retryTopicOf } from '@ledgermq/protocol';
import { deletionOfAll } from '../dead-letters/deletion.ts';
import { topicLock } from '../locks/locks.ts';
import { consumedTopics, groupActivity, hasConsumers, type GroupActivity } from '../survey/group-activity.ts';
import type { DescribedChange, DescribedTask } from '../task/described-task.ts';
import { reachOf, onBrokers, onlyClusterOf } from '../task/on-brokers.ts';
import { asParts } from '../task/parts.ts';
import type { Step } from '../task/task.ts';
import { contentsOf, unlessDenied } from '../topics/topic-usage.ts';

export interface GroupDeletion extends BrokerSelection {
  /** Also deletes its dead letters. */
  readonly deadLetters?: boolean;
  /** The group must exist, and in one cluster only. Otherwise all offsets that are stored under its name are deleted. */
  readonly exactlyOne?: boolean;
}

/** Deletes a consumer group, its offsets and its retries. */
export function deleteGroup(
  admin: Administration,
  group: string,
  deletion: GroupDeletion = {},
): DescribedChange<{ readonly group: string }> {
  const { cluster } = admin;
  const topics = [retryTopicOf(group), ...(deletion.deadLetters === true ? [dlqTopicOf(group)] : [])];
  return {
    name: 'groups delete',
    clock: cluster.ports.clock,
    locks: [topicLock(cluster, topics, () => cluster.brokers(deletion))],
    plan: () => plan(admin, group, deletion),
  };
}

async function plan(
  admin: Administration,
  group: string,
  deletion: GroupDeletion,
): Promise<DescribedTask<{ readonly group: string }>> {
  const { cluster, groups, topics } = admin;
  const reach = await reachOf(cluster, deletion, (running) => consumedTopics(cluster, group, running));
  let { brokers } = reach;
  const known = brokersOf(await groups.find(group, brokers));
  if (deletion.exactlyOne === true) {
    if (known.length === 0) throw new NotFoundError('consumer group', group);
    brokers = await cluster.brokers({ ...deletion, cluster: await onlyClusterOf(cluster, known) });
  }
  const { isConsumed, lag, retryLag } = await consumptionOf(admin, group, known);
  const letters =
    deletion.deadLetters === true ? await deletionOfAll(admin, group, brokers, deletion.cluster) : null;
  const step: Step = {
    description: `delete ${group} on ${brokers.join(', ')}`,
    async run() {
      await onBrokers(brokers, (name) => groups.deleteOn(group, name));
      await topics.deleteRoute(retryTopicOf(group), deletion.cluster);
    },
  };
  const waiting = await contentsOf(admin, retryTopicOf(group), brokers).catch(unlessDenied);
  const retries = waiting?.delayed ?? 0;
  const copies = await waitingCopiesOf(admin, group, known);
  const resend = ledgermq('dlq', 'resend', operand(group), '--all', '--force');
  const resent = `${countOf(copies, 'resent dead letter')} that it has not handled`;
  const unconsumed =
    (lag === null ? '' : `; it has not consumed ${countOf(lag, 'message')}`) +
    (retries === 0
      ? ''
      : `; waiting retries: ${waiting?.isExact === true ? '' : 'at least '}${countText(retries)}`) +
    (copies === 0 ? '' : `; it loses the copies of ${resent}`);
  const itsLetters = letters === null ? '' : `, its ${countOf(letters.facts.letters, 'dead letter')}`;
  const what = `${itsLetters}, its offsets and its retries${unconsumed}`;
  return {
    title: `delete the group ${group}`,
    effect: `deletes ${group}${what}`,
    destroys: (lag ?? 0) + Math.max(0, copies - retryLag) + retries + (letters?.facts.letters ?? 0),
    facts: { group },
    warnings: [
      ...reach.warnings,
      ...(isConsumed ? ['its running consumers will create it again, and start anew'] : []),
      ...(copies > 0 && letters === null
        ? [
            `the marks of ${resent} will stay; before you delete resent letters, send them again with \`${resend}\``,
          ]
        : []),
    ],
    question: `Delete group "${group}"${what}?`,
    steps: asParts([step, ...(letters?.steps ?? [])]),
    async unmet() {
      const left = brokersOf(await groups.find(group, brokers));
      const isCreatedAgain = left.length > 0 && (await consumptionOf(admin, group, left)).isConsumed;
      return [
        ...(isCreatedAgain ? [] : left.map((name) => `${name} still has it`)),
        ...((await letters?.unmet?.()) ?? []),
      ];
    },
    result: () => ({
      fields: { group, brokerNames: brokers },
      sentence:
        known.length > 0
          ? `deleted group ${group}, its offsets and its retry topic`
          : `group "${group}" does not exist; deleted any offsets stored under that name`,
    }),
  };
}

/** Leaves out broker groups that cannot tell, which also keep no marks, and what the user may not read. One that does not respond is an error. */
async function waitingCopiesOf(
  { deadLetters }: Administration,
  group: string,
  brokers: Brokers,
): Promise<number> {
  let count = 0;
  for (const name of brokers)
    count += await deadLetters.waitingCopies(group, name).catch((error: unknown) => {
      if (error instanceof MQError && !(error instanceof NoResponseError)) return 0;
      throw error;
    });
  return count;
}

/** `retryLag` is the part of the lag in the retry topic. The lag is null if a broker cannot tell it, or if the user may not read the topics. */
async function consumptionOf(
  { cluster, groups }: Administration,
  group: string,
  brokers: Brokers,
): Promise<{ readonly isConsumed: boolean; readonly lag: number | null; readonly retryLag: number }> {
  const { connections } = await groups.members(group, brokers);
  const activity = await groupActivity(cluster, group, brokers).catch((error: unknown) => {
    if (error instanceof MQError) return null;
    throw error;
  });
  const lagOf = (queues: GroupActivity['queues']): number =>
    queues.reduce((sum, { lag, leases }) => sum + lag + (leases?.setAside ?? 0), 0);
  return {
    isConsumed: connections.length > 0 || (activity !== null && hasConsumers(activity)),
    lag: activity === null ? null : lagOf(activity.queues),
    retryLag: lagOf(activity?.queues.filter(({ topic }) => topic === retryTopicOf(group)) ?? []),
  };
}
