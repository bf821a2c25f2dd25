import {
  createRequest,
  defaultSubscriptionGroup,
  encodeCreateTopicHeader,
  encodeMaxOffsetHeader,
  encodePullHeader,
  encodeQueryConsumerOffsetHeader,
  encodeSendHeaderV2,
  encodeSubscriptionGroup,
  encodeUpdateConsumerOffsetHeader,
  PullSysFlag,
  RequestCode,
  SysFlag,
  type RemotingCommand,
} from '@ledgermq/protocol';

/** A queue of a broker group. */
export interface QueueAddress {
  readonly brokerName: string;
  readonly topic: string;
  readonly queueId: number;
}

/** The name of a queue in histories. */
export function queueName({ brokerName, topic, queueId }: QueueAddress): string {
  return `${brokerName}/${topic}/${queueId}`;
}

/** Sends a message whose body and unique key are its id. The key lets a node repeat a send that it has forwarded. */
export function sendRequest({ topic, queueId }: QueueAddress, id: string): RemotingCommand {
  const header = encodeSendHeaderV2({
    producerGroup: 'recorded_sender',
    topic,
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 1,
    queueId,
    sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
    bornTimestamp: Date.now(),
    flag: 0,
    properties: `UNIQ_KEY\u0001${id}\u0002`,
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName: null,
  });
  return createRequest(RequestCode.SEND_MESSAGE_V2, header, Buffer.from(id));
}

const PULL_COUNT = 64;

/** Pulls from an offset; the broker may hold the request for `holdMs`. */
export function pullRequest(queue: QueueAddress, from: number, holdMs: number = 0): RemotingCommand {
  const header = encodePullHeader({
    consumerGroup: 'recorded_puller',
    topic: queue.topic,
    queueId: queue.queueId,
    queueOffset: from,
    maxMsgNums: PULL_COUNT,
    sysFlag: PullSysFlag.subscription | (holdMs > 0 ? PullSysFlag.suspend : 0),
    commitOffset: 0,
    suspendTimeoutMillis: holdMs,
    subscription: '*',
    subVersion: 0,
    expressionType: 'TAG',
    maxMsgBytes: null,
    brokerName: null,
  });
  return createRequest(RequestCode.PULL_MESSAGE, header);
}

export function maxOffsetRequest({ topic, queueId }: QueueAddress): RemotingCommand {
  return createRequest(
    RequestCode.GET_MAX_OFFSET,
    encodeMaxOffsetHeader({ topic, queueId, brokerName: null, committed: null }),
  );
}

/**
 * Consumers must include their id with commits. Otherwise they are treated as administrators, who may rewind a group. This
 * client never pulls as a member of these groups, so it may not rewind them.
 */
const CLIENT_ID = 'recorded-client';

export function commitOffsetRequest(
  { topic, queueId }: QueueAddress,
  consumerGroup: string,
  commitOffset: number,
): RemotingCommand {
  return createRequest(
    RequestCode.UPDATE_CONSUMER_OFFSET,
    encodeUpdateConsumerOffsetHeader({
      consumerGroup,
      topic,
      queueId,
      commitOffset,
      brokerName: null,
      clientId: CLIENT_ID,
    }),
  );
}

export function queryOffsetRequest({ topic, queueId }: QueueAddress, consumerGroup: string): RemotingCommand {
  return createRequest(
    RequestCode.QUERY_CONSUMER_OFFSET,
    encodeQueryConsumerOffsetHeader({
      consumerGroup,
      topic,
      queueId,
      setZeroIfNotFound: false,
      brokerName: null,
    }),
  );
}

const READ_AND_WRITE = 6;

/** Creates a topic or changes the number of its queues. */
export function putTopicRequest(topic: string, queues: number): RemotingCommand {
  const header = encodeCreateTopicHeader({
    topic,
    defaultTopic: 'TBW102',
    readQueueNums: queues,
    writeQueueNums: queues,
    perm: READ_AND_WRITE,
    topicFilterType: 'SINGLE_TAG',
    order: false,
    topicSysFlag: 0,
    attributes: null,
    force: null,
  });
  return createRequest(RequestCode.UPDATE_AND_CREATE_TOPIC, header);
}

export function getTopicRequest(topic: string): RemotingCommand {
  return createRequest(RequestCode.GET_TOPIC_CONFIG, { topic });
}

/** Creates a consumer group or changes the number of its retries. */
export function putGroupRequest(group: string, retryMaxTimes: number): RemotingCommand {
  const body = encodeSubscriptionGroup({ ...defaultSubscriptionGroup(group), retryMaxTimes });
  return createRequest(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body);
}

export function getGroupRequest(group: string): RemotingCommand {
  return createRequest(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, { group });
}
