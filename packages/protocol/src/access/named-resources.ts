import type { BrokerRequestName } from '../frame/broker-requests.ts';
import type { RemotingCommand } from '../frame/command.ts';
import { RequestCode } from '../frame/request-code.ts';
import { decodeStepHeader } from '../headers/consume/acknowledge-and-send.ts';
import { decodeCheckClient } from '../headers/consume/check-client.ts';
import { decodeHeartbeat } from '../headers/consume/heartbeat.ts';
import { decodeLockQueues, HANDOVER_GROUP_SUFFIX } from '../headers/consume/lock-queues.ts';
import { decodeBatchAck } from '../headers/consume/pop.ts';
import { decodeAssignmentQuery } from '../headers/consume/query-assignment.ts';
import { decodeConsumeStatsHeader } from '../headers/admin/queue-stats.ts';
import { decodeRequestModeChange } from '../headers/consume/request-mode.ts';
import { decodeSubscriptionGroup, decodeSubscriptionGroupList } from '../topic/subscription-group.ts';
import { decodeTopicConfigList } from '../topic/topic-config.ts';

/** The names in a field of a request; see `Need.field`. Empty if it is missing. */
export type NamedResources = (field: string) => readonly string[];

type Reader = (command: RemotingCommand) => Readonly<Record<string, readonly string[]>>;

const lockedQueues: Reader = ({ body }) => {
  const { consumerGroup: name, mqSet } = decodeLockQueues(body);
  return {
    'body.consumerGroup': [
      name.endsWith(HANDOVER_GROUP_SUFFIX) ? name.slice(0, -HANDOVER_GROUP_SUFFIX.length) : name,
    ],
    'body.mqSet.topic': mqSet.map(({ topic }) => topic),
  };
};

const consumedTopics: Reader = ({ extFields }) => ({
  'topicList or topic': decodeConsumeStatsHeader(extFields).topics,
});

/** For names that are not simply the text of an ext field. Each uses the decoder that executes the request. */
const READERS: Partial<Record<BrokerRequestName, Reader>> = {
  HEART_BEAT({ body }) {
    const consumers = decodeHeartbeat(body).consumerDataSet;
    return {
      'body.consumerDataSet.groupName': consumers.map(({ groupName }) => groupName),
      'body.consumerDataSet.subscriptionDataSet.topic': consumers.flatMap(({ subscriptionDataSet }) =>
        subscriptionDataSet.map(({ topic }) => topic),
      ),
    };
  },
  CHECK_CLIENT_CONFIG: ({ body }) => ({
    'body.subscriptionData.topic': [decodeCheckClient(body).subscriptionData.topic],
  }),
  QUERY_ASSIGNMENT({ body }) {
    const { consumerGroup, topic } = decodeAssignmentQuery(body);
    return { 'body.consumerGroup': [consumerGroup], 'body.topic': [topic] };
  },
  BATCH_ACK_MESSAGE({ body }) {
    const { consumerGroup, topic } = decodeBatchAck(body);
    return { 'body.acks.c': [consumerGroup], 'body.acks.t': [topic] };
  },
  SET_MESSAGE_REQUEST_MODE: ({ body }) => ({
    'body.consumerGroup': [decodeRequestModeChange(body).consumerGroup],
  }),
  LOCK_BATCH_MQ: lockedQueues,
  UNLOCK_BATCH_MQ: lockedQueues,
  LEDGERMQ_LOCK_TOPICS: lockedQueues,
  UPDATE_AND_CREATE_TOPIC_LIST: ({ body }) => ({
    'body.topicConfigList.topicName': decodeTopicConfigList(body).map(({ topicName }) => topicName),
  }),
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: ({ body }) => ({
    'body.groupName': [decodeSubscriptionGroup(body).groupName],
  }),
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST: ({ body }) => ({
    'body.groupConfigList.groupName': decodeSubscriptionGroupList(body).map(({ groupName }) => groupName),
  }),
  LEDGERMQ_ACKNOWLEDGE_AND_SEND: ({ extFields }) => ({
    outputTopics: decodeStepHeader(extFields).outputTopics,
  }),
  GET_CONSUME_STATS: consumedTopics,
  LEDGERMQ_GET_GROUP_QUEUES: consumedTopics,
};

const READERS_BY_CODE: ReadonlyMap<number, Reader> = new Map(
  Object.entries(READERS).map(([name, reader]) => [RequestCode[name as BrokerRequestName], reader]),
);

/** Throws the `ProtocolError` that the execution of an invalid request would throw. */
export function namedResources(command: RemotingCommand): NamedResources {
  const read = READERS_BY_CODE.get(command.code)?.(command);
  return (field) => {
    const names = read?.[field];
    if (names !== undefined) return names;
    if (!/^\w+$/.test(field)) throw new Error(`request ${command.code} has no reader for ${field}`);
    const name = command.extFields[field] ?? '';
    return name === '' ? [] : [name];
  };
}
