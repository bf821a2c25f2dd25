import { RequestCode } from './request-code.ts';
import type { RequestDescriptor, RequestRules } from './request-descriptor.ts';
import { readNeeds } from './request-needs.ts';

/** Every request that brokers serve. The broker does not compile unless it has exactly these processors. */
const RULES = {
  // Sending
  SEND_MESSAGE: { place: 'proposals', repeat: 'if-recognised', needs: [['Pub', 'topic', 'topic']] },
  SEND_MESSAGE_V2: { place: 'proposals', repeat: 'if-recognised', needs: [['Pub', 'topic', 'b']] },
  SEND_BATCH_MESSAGE: { place: 'proposals', repeat: 'if-recognised', needs: [['Pub', 'topic', 'b']] },
  LEDGERMQ_CHECK_SEND: { place: 'stored', repeat: 'safe', needs: [['Pub', 'topic', 'topic']] },
  CONSUMER_SEND_MSG_BACK: {
    place: 'proposals',
    repeat: 'if-recognised',
    needs: [
      ['Sub', 'group', 'group'],
      ['Sub', 'message', 'offset'],
    ],
    refusal: 'silent-for-go',
  },
  // A promoted slave that lacks the recall delivers the message, and nothing makes up for that.
  RECALL_MESSAGE: { place: 'proposals', repeat: 'safe', needs: [['Pub', 'topic', 'topic']], allCopies: true },
  END_TRANSACTION: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [['Pub', 'transaction', 'commitLogOffset']],
  },
  LEDGERMQ_END_TIMER: {
    place: 'proposals',
    repeat: 'never',
    needs: [['Update', 'message', 'offset']],
    allCopies: true,
  },
  RESUME_CHECK_HALF_MESSAGE: {
    place: 'proposals',
    repeat: 'safe',
    needs: [['Update', 'transaction', 'msgId']],
  },
  // A client ignores the second reply to a request.
  SEND_REPLY_MESSAGE: {
    place: 'stored',
    repeat: 'safe',
    needs: [
      ['Pub', 'reply-topic'],
      ['Pub', 'topic', 'topic'],
    ],
  },
  SEND_REPLY_MESSAGE_V2: {
    place: 'stored',
    repeat: 'safe',
    needs: [
      ['Pub', 'reply-topic'],
      ['Pub', 'topic', 'b'],
    ],
  },

  // Reading messages and queues
  PULL_MESSAGE: {
    place: 'stored',
    repeat: 'safe',
    needs: [
      ['Sub', 'reader-group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
    longPoll: true,
  },
  LITE_PULL_MESSAGE: {
    place: 'stored',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
    longPoll: true,
  },
  QUERY_MESSAGE: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },
  VIEW_MESSAGE_BY_ID: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'message', 'offset']] },
  // Without a topic, the response has only what the user may read.
  LEDGERMQ_FIND_MESSAGES: {
    place: 'exclusive',
    repeat: 'safe',
    needs: [['Sub/Get', 'topic', 'topic', 'unused']],
  },
  LEDGERMQ_GET_JOURNEY: {
    place: 'exclusive',
    repeat: 'safe',
    needs: [
      ['Sub/Get', 'topic', 'topic'],
      ['Sub/Get', 'group', 'consumerGroup', 'unused'],
    ],
  },
  QUERY_CONSUME_QUEUE: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'topic', 'topic'],
      ['Get', 'group', 'consumerGroup', 'unused'],
    ],
  },
  SEARCH_OFFSET_BY_TIMESTAMP: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },
  GET_MAX_OFFSET: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },
  GET_MIN_OFFSET: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },
  GET_EARLIEST_MSG_STORETIME: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },

  // Leases. An attempt id makes a repeated take return the same messages.
  LEDGERMQ_RECEIVE_MESSAGES: {
    place: 'leases',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
    longPoll: true,
  },
  LEDGERMQ_ACKNOWLEDGE_AND_SEND: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
      ['Pub', 'topic', 'outputTopics'],
    ],
  },
  LEDGERMQ_DROP_FILTER: {
    place: 'proposals',
    repeat: 'safe',
    needs: [
      ['Update', 'group', 'group'],
      ['Update', 'topic', 'topic'],
    ],
  },
  LEDGERMQ_SETTLE_LEASES: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
  },
  POP_MESSAGE: {
    place: 'leases',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
    longPoll: true,
  },
  NOTIFICATION: {
    place: 'leases',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
    longPoll: true,
  },
  POLLING_INFO: {
    place: 'stored',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
  },
  ACK_MESSAGE: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
  },
  CHANGE_MESSAGE_INVISIBLETIME: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'topic', 'topic'],
    ],
  },
  BATCH_ACK_MESSAGE: {
    place: 'proposals',
    repeat: 'safe',
    neverStale: true,
    needs: [
      ['Sub', 'group', 'body.acks.c'],
      ['Sub', 'topic', 'body.acks.t'],
    ],
  },
  SET_MESSAGE_REQUEST_MODE: {
    place: 'proposals',
    repeat: 'safe',
    needs: [['Create/Update', 'group', 'body.consumerGroup']],
  },
  GET_ALL_MESSAGE_REQUEST_MODE: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },

  // Consumer offsets. A repeated change could undo later commits.
  QUERY_CONSUMER_OFFSET: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Sub/Get', 'group', 'consumerGroup'],
      ['Sub/Get', 'topic', 'topic'],
    ],
    refusal: 'silent-query',
  },
  UPDATE_CONSUMER_OFFSET: {
    place: 'proposals',
    repeat: 'never',
    clientRepeats: true,
    needs: [
      ['Sub/Update', 'group', 'consumerGroup'],
      ['Sub/Update', 'topic', 'topic'],
    ],
  },
  INVOKE_BROKER_TO_RESET_OFFSET: {
    place: 'proposals',
    repeat: 'never',
    needs: [
      ['Update', 'group', 'group'],
      ['Update', 'topic', 'topic'],
    ],
  },
  CLONE_GROUP_OFFSET: {
    place: 'proposals',
    repeat: 'never',
    needs: [
      ['Get', 'group', 'srcGroup'],
      ['Update', 'group', 'destGroup'],
      ['Update', 'topic', 'topic', { topicsOf: 'srcGroup' }],
    ],
  },
  GET_ALL_CONSUMER_OFFSET: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  QUERY_CORRECTION_OFFSET: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'compareGroup'],
      ['Get', 'topic', 'topic'],
    ],
  },

  // Clients. Every consumer is connected to every replica.
  HEART_BEAT: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'body.consumerDataSet.groupName', 'unused'],
      ['Sub', 'topic', 'body.consumerDataSet.subscriptionDataSet.topic', 'unused'],
    ],
  },
  UNREGISTER_CLIENT: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [['Sub', 'group', 'consumerGroup', 'unused']],
  },
  CHECK_CLIENT_CONFIG: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [['Sub', 'topic', 'body.subscriptionData.topic']],
  },
  GET_CONSUMER_LIST_BY_GROUP: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [['Sub/Get', 'group', 'consumerGroup']],
    refusal: 'silent-for-go',
  },
  QUERY_ASSIGNMENT: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [
      ['Sub', 'group', 'body.consumerGroup'],
      ['Sub', 'topic', 'body.topic'],
    ],
  },
  LOCK_BATCH_MQ: {
    place: 'exclusive',
    repeat: 'safe',
    needs: [
      ['Sub', 'reader-group', 'body.consumerGroup'],
      ['Sub', 'topic', 'body.mqSet.topic', 'unused'],
    ],
  },
  UNLOCK_BATCH_MQ: {
    place: 'exclusive',
    repeat: 'safe',
    needs: [
      ['Sub', 'reader-group', 'body.consumerGroup'],
      ['Sub', 'topic', 'body.mqSet.topic', 'unused'],
    ],
  },
  GET_CONSUMER_CONNECTION_LIST: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [['Get', 'group', 'consumerGroup']],
  },
  GET_PRODUCER_CONNECTION_LIST: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  GET_ALL_PRODUCER_INFO: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  GET_CONSUMER_RUNNING_INFO: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [['Get', 'group', 'consumerGroup']],
  },
  INVOKE_BROKER_TO_GET_CONSUMER_STATUS: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'group'],
      ['Get', 'topic', 'topic'],
    ],
  },
  CONSUME_MESSAGE_DIRECTLY: {
    place: 'any-replica',
    repeat: 'never',
    needs: [
      ['Sub', 'group', 'consumerGroup'],
      ['Sub', 'message', 'msgId', 'unused'],
    ],
  },

  // Topics and consumer groups. A repeated deletion could hit one that was created since.
  UPDATE_AND_CREATE_TOPIC: { place: 'proposals', repeat: 'safe', needs: [['Create', 'topic', 'topic']] },
  LEDGERMQ_AUTO_CREATE_TOPIC: { place: 'proposals', repeat: 'safe', needs: [['Pub', 'topic', 'topic']] },
  UPDATE_AND_CREATE_TOPIC_LIST: {
    place: 'proposals',
    repeat: 'safe',
    needs: [['Create', 'topic', 'body.topicConfigList.topicName']],
  },
  DELETE_TOPIC_IN_BROKER: { place: 'proposals', repeat: 'never', needs: [['Delete', 'topic', 'topic']] },
  LEDGERMQ_STORE_COPIES: {
    place: 'proposals',
    repeat: 'safe',
    needs: [
      ['Pub', 'topic', 'topic'],
      ['Sub', 'topic', 'letterTopic', 'unused'],
    ],
    allCopies: true,
  },
  LEDGERMQ_GET_RESENT: { place: 'current', repeat: 'safe', needs: [['Sub/Get', 'topic', 'topic']] },
  LEDGERMQ_DELETE_LETTERS: { place: 'exclusive', repeat: 'safe', needs: [['Delete', 'topic', 'topic']] },
  LEDGERMQ_GET_PURGE: { place: 'exclusive', repeat: 'safe', needs: [['Delete/Get', 'topic', 'topic']] },
  LEDGERMQ_PURGE_TOPIC: { place: 'exclusive', repeat: 'safe', needs: [['Delete', 'topic', 'topic']] },
  GET_TOPIC_CONFIG: { place: 'current', repeat: 'safe', needs: [['Create/Get', 'topic', 'topic']] },
  GET_ALL_TOPIC_CONFIG: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  GET_SYSTEM_TOPIC_LIST_FROM_BROKER: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: {
    place: 'proposals',
    repeat: 'safe',
    needs: [['Create/Update', 'group', 'body.groupName']],
  },
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST: {
    place: 'proposals',
    repeat: 'safe',
    needs: [['Create/Update', 'group', 'body.groupConfigList.groupName']],
  },
  DELETE_SUBSCRIPTIONGROUP: {
    place: 'proposals',
    repeat: 'never',
    needs: [['Delete', 'group', 'groupName']],
  },
  GET_SUBSCRIPTIONGROUP_CONFIG: { place: 'current', repeat: 'safe', needs: [['Get', 'group', 'group']] },
  GET_ALL_SUBSCRIPTIONGROUP_CONFIG: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },

  // What gRPC clients must know of the configuration. They need no `Get` for it.
  LEDGERMQ_GET_TOPIC_QUEUES: { place: 'current', repeat: 'safe', needs: [['Pub/Sub', 'topic', 'topic']] },
  LEDGERMQ_GET_DELIVERY_POLICY: {
    place: 'current',
    repeat: 'safe',
    needs: [['Sub', 'group', 'consumerGroup']],
  },

  // The order of sharding keys while queues change
  LEDGERMQ_GUARD_KEYS: { place: 'proposals', repeat: 'safe', needs: [['Create/Update', 'topic', 'topic']] },
  LEDGERMQ_GET_KEY_GUARD: { place: 'current', repeat: 'safe', needs: [['Create/Get', 'topic', 'topic']] },
  LEDGERMQ_COMPARE_KEYS: { place: 'exclusive', repeat: 'safe', needs: 'node' },

  // Statistics
  GET_TOPIC_STATS_INFO: { place: 'current', repeat: 'safe', needs: [['Get', 'topic', 'topic']] },
  GET_CONSUME_STATS: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'consumerGroup'],
      ['Get', 'topic', 'topicList or topic', { topicsOf: 'consumerGroup' }],
    ],
  },
  LEDGERMQ_LIST_GROUPS: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_GET_FINISHED: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'consumerGroup'],
      ['Get', 'topic', 'topic'],
    ],
  },
  LEDGERMQ_BEGIN_REPLAY: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Update', 'group', 'consumerGroup'],
      ['Get', 'topic', 'topic'],
    ],
  },
  LEDGERMQ_GET_GROUP_QUEUES: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'consumerGroup'],
      ['Get', 'topic', 'topicList or topic', { topicsOf: 'consumerGroup' }],
    ],
  },
  LEDGERMQ_LIST_TRANSACTIONS: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_LIST_TIMERS: { place: 'exclusive', repeat: 'safe', needs: [['Get', 'cluster']] },
  QUERY_CONSUME_TIME_SPAN: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'group'],
      ['Get', 'topic', 'topic'],
    ],
  },
  GET_BROKER_CONSUME_STATS: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  QUERY_TOPIC_CONSUME_BY_WHO: { place: 'current', repeat: 'safe', needs: [['Get', 'topic', 'topic']] },
  QUERY_TOPICS_BY_CONSUMER: { place: 'current', repeat: 'safe', needs: [['Get', 'group', 'group']] },
  QUERY_SUBSCRIPTION_BY_CONSUMER: {
    place: 'current',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'group'],
      ['Get', 'topic', 'topic'],
    ],
  },
  VIEW_BROKER_STATS_DATA: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_GET_TRAFFIC: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_GET_TOPIC_TRAFFIC: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'topic', 'topic']] },
  LEDGERMQ_GET_GROUP_TRAFFIC: {
    place: 'any-replica',
    repeat: 'safe',
    needs: [
      ['Get', 'group', 'consumerGroup'],
      ['Get', 'topic', 'topic', { topicsOf: 'consumerGroup' }],
    ],
  },

  // The broker
  UPDATE_BROKER_CONFIG: { place: 'proposals', repeat: 'safe', needs: [['Update', 'cluster']] },
  GET_BROKER_CONFIG: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  GET_BROKER_RUNTIME_INFO: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_GET_LOG_ENTRY: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_FIND_CLIENTS: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_GET_NODE_REPORT: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_LIST_CHANGES: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  GET_BROKER_HA_STATUS: { place: 'any-replica', repeat: 'safe', needs: [['Get', 'cluster']] },
  CLEAN_EXPIRED_CONSUMEQUEUE: { place: 'any-replica', repeat: 'safe', needs: [['Update', 'cluster']] },
  CLEAN_UNUSED_TOPIC: { place: 'any-replica', repeat: 'safe', needs: [['Update', 'cluster']] },
  DELETE_EXPIRED_COMMITLOG: { place: 'any-replica', repeat: 'safe', needs: [['Update', 'cluster']] },

  // Retiring a broker group. Moved messages belong to any topic. A promoted slave that lacks a step would lose or repeat them.
  LEDGERMQ_GET_RETIREMENT: { place: 'exclusive', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_LOCK_BROKER: { place: 'exclusive', repeat: 'safe', needs: [['Update', 'cluster']] },
  LEDGERMQ_LOCK_TOPICS: {
    place: 'exclusive',
    repeat: 'safe',
    needs: [['Create/Delete', 'topic', 'body.mqSet.topic']],
  },
  LEDGERMQ_CLOSE_BROKER: { place: 'proposals', repeat: 'safe', needs: 'super', allCopies: true },
  LEDGERMQ_TAKE_TIMERS: { place: 'proposals', repeat: 'safe', needs: 'super', allCopies: true },
  LEDGERMQ_FIND_MOVED: { place: 'exclusive', repeat: 'safe', needs: [['Get', 'cluster']] },
  LEDGERMQ_ACCEPT_MOVED: { place: 'proposals', repeat: 'safe', needs: 'super', allCopies: true },
  LEDGERMQ_RELEASE_MOVED: { place: 'proposals', repeat: 'safe', needs: 'super' },
  LEDGERMQ_MOVE_SCHEDULE: { place: 'proposals', repeat: 'safe', needs: 'super', allCopies: true },
  LEDGERMQ_HAND_OVER_SCHEDULE: { place: 'proposals', repeat: 'safe', needs: 'node', allCopies: true },

  // Schedules
  LEDGERMQ_PUT_SCHEDULE: { place: 'proposals', repeat: 'safe', needs: [['Pub', 'topic', 'topic']] },
  LEDGERMQ_DELETE_SCHEDULE: { place: 'proposals', repeat: 'safe', needs: [['Pub', 'topic', 'topic']] },
  LEDGERMQ_GET_SCHEDULES: { place: 'current', repeat: 'safe', needs: [['Pub/Sub/Get', 'topic', 'topic']] },
  LEDGERMQ_LIST_SCHEDULES: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },

  // Users and policies. A repeated change could undo a later one.
  AUTH_CREATE_USER: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_UPDATE_USER: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_DELETE_USER: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_CREATE_ACL: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_UPDATE_ACL: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_DELETE_ACL: { place: 'proposals', repeat: 'never', clientRepeats: true, needs: 'super' },
  AUTH_GET_USER: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  AUTH_LIST_USER: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  AUTH_GET_ACL: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },
  AUTH_LIST_ACL: { place: 'current', repeat: 'safe', needs: [['Get', 'cluster']] },

  // Between the processes of a cluster. They concern the node that receives them.
  LEDGERMQ_PROVE_SECRET: { place: 'any-replica', repeat: 'never', needs: 'anyone' },
  // Gateways need no secret.
  LEDGERMQ_WATCH_MASTER: { place: 'any-replica', repeat: 'never', needs: 'anyone' },
  LEDGERMQ_GET_CLUSTER: { place: 'any-replica', repeat: 'safe', needs: 'anyone' },
  LEDGERMQ_CLIENTS_CLOSED: { place: 'any-replica', repeat: 'never', needs: 'node' },
  LEDGERMQ_INHERIT_GROUPS: { place: 'any-replica', repeat: 'safe', needs: 'node' },
  LEDGERMQ_FIND_PRODUCERS: { place: 'any-replica', repeat: 'never', needs: 'node', replicasOnly: true },
  LEDGERMQ_FIND_MEMBERS: { place: 'any-replica', repeat: 'never', needs: 'node', replicasOnly: true },
  CHECK_TRANSACTION_STATE: { place: 'any-replica', repeat: 'never', needs: 'node', replicasOnly: true },
  PUSH_REPLY_MESSAGE_TO_CLIENT: { place: 'any-replica', repeat: 'never', needs: 'node', replicasOnly: true },
} as const;

export type BrokerRequestName = keyof typeof RULES;
export type BrokerRequest = RequestDescriptor<BrokerRequestName>;

export function brokerRequest(name: BrokerRequestName): BrokerRequest {
  const rules: RequestRules = RULES[name];
  return { code: RequestCode[name], name, ...rules, needs: readNeeds(rules.needs) };
}

/** By request code. */
export const BROKER_REQUESTS: ReadonlyMap<number, BrokerRequest> = new Map(
  (Object.keys(RULES) as BrokerRequestName[]).map((name) => [RequestCode[name], brokerRequest(name)]),
);
