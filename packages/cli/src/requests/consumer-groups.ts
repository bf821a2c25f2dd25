import {
  decodeConsumerConnections,
  decodeConsumeStats,
  decodeResetOffsetBody,
  decodeSubscriptionGroupTable,
  decodeTimeSpans,
  encodeConsumerGroupHeader,
  encodeConsumeStatsHeader,
  encodeDeleteGroupHeader,
  encodeDeleteTopicHeader,
  encodeGroupTopicHeader,
  encodeResetOffsetHeader,
  encodeSubscriptionGroup,
  RequestCode,
  ResponseCode,
  retryTopicOf,
  type ClientConnectionInfo,
  type ConsumedQueueStats,
  type QueueNumber,
  type SubscriptionData,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import { requireSuccess, type ClusterClient } from './cluster-client.ts';
import { onEach } from './topics.ts';

export interface GroupOnBroker {
  readonly brokerName: string;
  readonly config: SubscriptionGroupConfig;
}

/** The consumers of a group that are connected now. */
export interface GroupMembers {
  readonly messageModel: string;
  readonly connections: readonly ClientConnectionInfo[];
  readonly subscriptions: readonly SubscriptionData[];
}

/** All consumer groups of these brokers, by name. */
export async function groupsOf(
  cluster: ClusterClient,
  brokers: readonly string[],
): Promise<Map<string, GroupOnBroker[]>> {
  const tables = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG);
      return { brokerName, groups: decodeSubscriptionGroupTable(requireSuccess(answer, brokerName).body) };
    }),
  );
  const found = new Map<string, GroupOnBroker[]>();
  for (const { brokerName, groups } of tables) {
    for (const config of groups) {
      const others = found.get(config.groupName);
      if (others === undefined) found.set(config.groupName, [{ brokerName, config }]);
      else others.push({ brokerName, config });
    }
  }
  return found;
}

/** The group on those of the brokers that have it. @throws CommandError if none has it. */
export async function requireGroup(
  cluster: ClusterClient,
  group: string,
  brokers: readonly string[],
): Promise<GroupOnBroker[]> {
  const found = (await groupsOf(cluster, brokers)).get(group);
  if (found !== undefined) return found;
  throw new CommandError(`there is no consumer group "${group}"; \`ledgermq groups list\` shows all`);
}

/** Null if no member is connected. Consumers connect only to brokers that have their topics. */
export async function membersOf(
  cluster: ClusterClient,
  group: string,
  brokers: readonly string[],
): Promise<GroupMembers | null> {
  const header = encodeConsumerGroupHeader({ consumerGroup: group });
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_CONSUMER_CONNECTION_LIST, header);
      if (answer.code === ResponseCode.CONSUMER_NOT_ONLINE) return [];
      return [decodeConsumerConnections(requireSuccess(answer, brokerName).body)];
    }),
  );
  const online = answers.flat();
  const [first] = online;
  if (first === undefined) return null;
  const connections = new Map(
    online.flatMap((one) => one.connections.map((client) => [client.clientId, client])),
  );
  const subscriptions = new Map(online.flatMap((one) => one.subscriptions.map((data) => [data.topic, data])));
  return {
    messageModel: first.messageModel,
    connections: [...connections.values()],
    subscriptions: [...subscriptions.values()],
  };
}

/** How far the group has consumed each queue of its topics, or of one topic. */
export async function consumedQueues(
  cluster: ClusterClient,
  group: string,
  topics: readonly string[],
  brokers: readonly string[],
): Promise<{ readonly queues: readonly ConsumedQueueStats[]; readonly messagesPerSecond: number }> {
  const header = encodeConsumeStatsHeader({ consumerGroup: group, topics });
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_CONSUME_STATS, header);
      return decodeConsumeStats(requireSuccess(answer, brokerName).body);
    }),
  );
  return {
    queues: answers.flatMap(({ queues }) => queues),
    messagesPerSecond: answers.reduce((sum, { consumeTps }) => sum + consumeTps, 0),
  };
}

/** Age of the oldest message that the group has not consumed in this topic, ms; 0 if there is none. */
export async function oldestAge(
  cluster: ClusterClient,
  group: string,
  topic: string,
  brokers: readonly string[],
): Promise<number> {
  const header = encodeGroupTopicHeader({ group, topic });
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.QUERY_CONSUME_TIME_SPAN, header);
      return answer.code === ResponseCode.SUCCESS ? decodeTimeSpans(answer.body) : [];
    }),
  );
  return answers.flat().reduce((oldest, { delayTime }) => Math.max(oldest, delayTime), 0);
}

/** Creates the group on a broker, or changes it. */
export async function putGroup(cluster: ClusterClient, { brokerName, config }: GroupOnBroker): Promise<void> {
  const body = encodeSubscriptionGroup(config);
  const code = RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP;
  requireSuccess(await cluster.askBroker(brokerName, code, {}, { body }), brokerName);
}

/** Deletes a group, its offsets, its retry topic and the route of that topic. */
export async function deleteGroup(
  cluster: ClusterClient,
  groupName: string,
  brokers: readonly string[],
): Promise<void> {
  const header = encodeDeleteGroupHeader({ groupName, cleanOffset: true });
  await onEach(brokers, async (brokerName) => {
    requireSuccess(
      await cluster.askBroker(brokerName, RequestCode.DELETE_SUBSCRIPTIONGROUP, header, {
        repeatable: false,
      }),
      brokerName,
    );
  });
  const retryTopic = encodeDeleteTopicHeader({ topic: retryTopicOf(groupName), clusterName: null });
  await cluster.tellNameServers(RequestCode.DELETE_TOPIC_IN_NAMESRV, retryTopic);
}

/** The position to which a group is reset on one broker. */
export interface OffsetTarget {
  readonly group: string;
  readonly topic: string;
  readonly brokerName: string;
  /** Resume with the first message stored at or after this time; negative for the end of the queues. */
  readonly timestamp: number;
  /** Resets only this queue, to this offset. */
  readonly place: { readonly queueId: number; readonly offset: number } | null;
}

/** Returns the new offsets. Running members of the group resume from them. */
export async function resetOffsets(
  cluster: ClusterClient,
  target: OffsetTarget,
): Promise<readonly QueueNumber[]> {
  const { group, topic, brokerName, timestamp, place } = target;
  const header = encodeResetOffsetHeader({
    topic,
    group,
    timestamp,
    force: true,
    queueId: place?.queueId ?? null,
    offset: place?.offset ?? null,
  });
  // A second reset would undo what the group has consumed since the first.
  const options = { repeatable: false };
  const answer = await cluster.askBroker(
    brokerName,
    RequestCode.INVOKE_BROKER_TO_RESET_OFFSET,
    header,
    options,
  );
  return decodeResetOffsetBody(requireSuccess(answer, brokerName).body);
}
