import {
  asJsonObject,
  decodeGroupList,
  decodeOffsetHeader,
  decodeTopicConfigTable,
  decodeTopicStats,
  encodeCreateTopicHeader,
  encodeDeleteTopicHeader,
  encodeSearchOffsetHeader,
  encodeTopicStatsHeader,
  parseFastjson,
  isSystemTopic,
  RequestCode,
  ResponseCode,
  SystemTopic,
  topicConfigFromJson,
  type ClusterInfo,
  type MessageQueue,
  type TopicConfig,
  type TopicQueueStats,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import { requireSuccess, type ClusterClient, type RequestOptions } from './cluster-client.ts';

/** A topic as configured on one broker. */
export interface TopicOnBroker {
  readonly brokerName: string;
  readonly config: TopicConfig;
}

/** Each cluster has a topic for replies, named after it. */
const REPLY_TOPIC = /_REPLY_TOPIC$/;

/** Whether a topic belongs to the cluster and not to an application; includes retry and dead-letter topics. */
export function isInternalTopic(name: string, { brokerAddrTable, clusterAddrTable }: ClusterInfo): boolean {
  return (
    isSystemTopic(name) ||
    name.startsWith('%') ||
    brokerAddrTable.has(name) ||
    clusterAddrTable.has(name.replace(REPLY_TOPIC, ''))
  );
}

/** All topics of these brokers, by name. */
export async function topicsOf(
  cluster: ClusterClient,
  brokers: readonly string[],
): Promise<Map<string, TopicOnBroker[]>> {
  const tables = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_ALL_TOPIC_CONFIG);
      return { brokerName, topics: decodeTopicConfigTable(requireSuccess(answer, brokerName).body) };
    }),
  );
  const found = new Map<string, TopicOnBroker[]>();
  for (const { brokerName, topics } of tables) {
    for (const config of topics) {
      const others = found.get(config.topicName);
      if (others === undefined) found.set(config.topicName, [{ brokerName, config }]);
      else others.push({ brokerName, config });
    }
  }
  return found;
}

/** The topic on those of the brokers that have it. */
export async function findTopic(
  cluster: ClusterClient,
  topic: string,
  brokers: readonly string[],
): Promise<TopicOnBroker[]> {
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_TOPIC_CONFIG, { topic });
      if (answer.code === ResponseCode.TOPIC_NOT_EXIST) return [];
      const value = asJsonObject(parseFastjson(requireSuccess(answer, brokerName).body), 'TopicConfig');
      return [{ brokerName, config: topicConfigFromJson(value) }];
    }),
  );
  return answers.flat();
}

/** As `findTopic`. @throws CommandError if no broker has the topic. */
export async function requireTopic(
  cluster: ClusterClient,
  topic: string,
  brokers: readonly string[],
): Promise<TopicOnBroker[]> {
  const found = await findTopic(cluster, topic, brokers);
  if (found.length > 0) return found;
  throw new CommandError(`there is no topic "${topic}"; \`ledgermq topics list\` shows all`);
}

/** First and next offsets of the queues of a topic. Brokers without the topic are skipped. */
export async function queuesOf(
  cluster: ClusterClient,
  topic: string,
  brokers: readonly string[],
  options: RequestOptions = {},
): Promise<TopicQueueStats[]> {
  const header = encodeTopicStatsHeader({ topic });
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.GET_TOPIC_STATS_INFO, header, options);
      if (answer.code === ResponseCode.TOPIC_NOT_EXIST) return [];
      return decodeTopicStats(requireSuccess(answer, brokerName).body).queues;
    }),
  );
  return answers
    .flat()
    .sort(
      (a, b) => a.queue.brokerName.localeCompare(b.queue.brokerName) || a.queue.queueId - b.queue.queueId,
    );
}

/** The offset of the first message that was stored at or after `timestamp`; the next offset if there is none. */
export async function offsetAt(
  cluster: ClusterClient,
  { brokerName, queueId, topic }: MessageQueue,
  timestamp: number,
): Promise<number> {
  const header = encodeSearchOffsetHeader({ topic, queueId, brokerName, timestamp, boundaryType: 'LOWER' });
  const answer = await cluster.askBroker(brokerName, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, header);
  return decodeOffsetHeader(requireSuccess(answer, brokerName).extFields).offset;
}

/** The groups that consume a topic, or have offsets in it. */
export async function groupsConsuming(
  cluster: ClusterClient,
  topic: string,
  brokers: readonly string[],
): Promise<string[]> {
  const answers = await Promise.all(
    brokers.map(async (brokerName) => {
      const answer = await cluster.askBroker(brokerName, RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, { topic });
      return decodeGroupList(requireSuccess(answer, brokerName).body);
    }),
  );
  return [...new Set(answers.flat())].sort();
}

/** Creates the topic on a broker, or changes it. */
export async function putTopic(cluster: ClusterClient, { brokerName, config }: TopicOnBroker): Promise<void> {
  const {
    topicName: topic,
    topicFilterType,
    topicSysFlag,
    order,
    perm,
    readQueueNums,
    writeQueueNums,
  } = config;
  const header = encodeCreateTopicHeader({
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    readQueueNums,
    writeQueueNums,
    perm,
    topicFilterType,
    order,
    topicSysFlag,
    attributes: null,
    force: null,
  });
  requireSuccess(
    await cluster.askBroker(brokerName, RequestCode.UPDATE_AND_CREATE_TOPIC, header),
    brokerName,
  );
}

/** Deletes a topic on these brokers, and its routes. All brokers are tried before an error is reported. */
export async function deleteTopic(
  cluster: ClusterClient,
  topic: string,
  brokers: readonly string[],
): Promise<void> {
  const header = encodeDeleteTopicHeader({ topic, clusterName: null });
  await onEach(brokers, async (brokerName) => {
    requireSuccess(
      await cluster.askBroker(brokerName, RequestCode.DELETE_TOPIC_IN_BROKER, header, { repeatable: false }),
      brokerName,
    );
  });
  await cluster.tellNameServers(RequestCode.DELETE_TOPIC_IN_NAMESRV, header);
}

/** Waits for all calls, then throws the first failure. */
export async function onEach(
  brokers: readonly string[],
  call: (brokerName: string) => Promise<void>,
): Promise<void> {
  const results = await Promise.allSettled(brokers.map(call));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
