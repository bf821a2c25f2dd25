import {
  MQError,
  pull,
  storedMessage,
  type Brokers,
  type Cluster,
  type MessageFilter,
  type StoredMessage,
} from '@ledgermq/client/internal';
import {
  decodeGroupDetails,
  decodeGroupQueues,
  DETAILS_FIELD,
  encodeConsumeStatsHeader,
  isRetryTopic,
  RequestCode,
  type GroupDetails,
  type GroupQueues,
  type HeldQueue,
  type MessageQueue,
} from '@ledgermq/protocol';

export type GroupQueue = HeldQueue & MessageQueue;

/** Who reads the queues of a consumer group, as the masters see it. */
export interface GroupActivity {
  readonly group: string;
  /** Client ids. */
  readonly members: readonly string[];
  /** Each member reads all queues and keeps its own offsets. */
  readonly broadcasting: boolean;
  readonly queues: readonly GroupQueue[];
  /** See `GroupQueues.readTopics`. */
  readonly readTopics?: readonly string[];
}

/** Consumers commit every 5 s, and a change of members takes RocketMQ's clients up to 20 s. */
export const STUCK_MS = 60_000;

/**
 * @param topics default: all in which the group has offsets
 * @throws MQBrokerException if a broker cannot tell, such as one of RocketMQ.
 */
export async function groupActivity(
  cluster: Cluster,
  group: string,
  brokers: Brokers,
  topics: string[] = [],
): Promise<GroupActivity> {
  const header = encodeConsumeStatsHeader({ consumerGroup: group, topics });
  const request = { code: RequestCode.LEDGERMQ_GET_GROUP_QUEUES, header };
  const answers = await cluster.query(brokers, request, (body, brokerName) => [
    { ...decodeGroupQueues(body), brokerName },
  ]);
  return activityOf(group, answers);
}

/** As `groupActivity`, with the details of each broker; null for one that does not tell them. */
export async function detailedGroupActivity(
  cluster: Cluster,
  group: string,
  brokers: Brokers,
): Promise<GroupActivity & { readonly details: ReadonlyMap<string, GroupDetails | null> }> {
  const header = {
    ...encodeConsumeStatsHeader({ consumerGroup: group, topics: [] }),
    [DETAILS_FIELD]: 'true',
  };
  const details = new Map<string, GroupDetails | null>();
  const request = { code: RequestCode.LEDGERMQ_GET_GROUP_QUEUES, header };
  const answers = await cluster.query(brokers, request, (body, brokerName) => {
    details.set(brokerName, decodeGroupDetails(body));
    return [{ ...decodeGroupQueues(body), brokerName }];
  });
  return { ...activityOf(group, answers), details };
}

function activityOf(
  group: string,
  answers: readonly (GroupQueues & { readonly brokerName: string })[],
): GroupActivity {
  const queues = answers.flatMap(({ brokerName, queues: own }) => own.map((one) => ({ brokerName, ...one })));
  queues.sort(
    (a, b) =>
      a.topic.localeCompare(b.topic) || a.brokerName.localeCompare(b.brokerName) || a.queueId - b.queueId,
  );
  const readTopics = [...new Set(answers.flatMap((answer) => answer.readTopics ?? []))];
  return {
    group,
    ...(readTopics.length > 0 && { readTopics }),
    members: [...new Set(answers.flatMap(({ members }) => members))],
    broadcasting: answers.some(({ broadcasting }) => broadcasting),
    queues,
  };
}

export function isStuck({ stalledMs }: HeldQueue): boolean {
  return stalledMs >= STUCK_MS;
}

/** Whether the queue has retries, and messages that wait for their keys. */
export function blocksKeys({ leases }: Pick<HeldQueue, 'leases'>): boolean {
  return leases !== null && leases.waitingForRetry > 0 && leases.waitingForKey > 0;
}

/** The queues without those of retries, which every group has. */
export function subscribedQueues({ queues }: GroupActivity): GroupQueue[] {
  return queues.filter(({ topic }) => !isRetryTopic(topic));
}

/** Whether the members divide all queues among themselves. With leases they share them, and in a broadcast each reads all. */
export function dividesQueues({ broadcasting, queues }: GroupActivity): boolean {
  return !broadcasting && queues.every(({ leases }) => leases === null);
}

/** Consumers behind Apache's proxy count, although brokers do not know them as members. */
export function hasConsumers({ members, queues }: GroupActivity): boolean {
  return (
    members.length > 0 ||
    queues.some(({ leases }) => leases !== null && (leases.active || leases.inFlight > 0))
  );
}

/** The members that read no queue. Empty if that is not known, because a queue has no holder, or there is none. */
export function idleMembers(activity: GroupActivity): string[] {
  const holders = new Set(subscribedQueues(activity).map(({ holder }) => holder));
  if (!dividesQueues(activity) || holders.size === 0 || holders.has(null)) return [];
  return activity.members.filter((member) => !holders.has(member));
}

/**
 * The message that a group must finish before its offset in a queue can move: the first one from there that it subscribes to.
 * Null if there is none nearby.
 */
export async function nextMessageOf(
  cluster: Cluster,
  queue: GroupQueue,
  filter: MessageFilter | undefined,
): Promise<StoredMessage | null> {
  const [record] = (await pull(cluster, queue, queue.nextOffset, { filter, countMax: 1 })).records;
  return record === undefined ? null : storedMessage(record, queue.brokerName);
}

/** The topics in which a group has offsets. Empty if the brokers cannot tell, or the user may not know. */
export async function consumedTopics(cluster: Cluster, group: string, brokers: Brokers): Promise<string[]> {
  try {
    return [
      ...new Set(subscribedQueues(await groupActivity(cluster, group, brokers)).map(({ topic }) => topic)),
    ];
  } catch (error) {
    if (error instanceof MQError) return [];
    throw error;
  }
}
