/**
 * Request codes of the remoting protocol, with RocketMQ's names.
 *
 * Codes above 32 767 do not fit into a binary header, whose code is an int16.
 */
export const RequestCode = {
  SEND_MESSAGE: 10,
  PULL_MESSAGE: 11,
  QUERY_MESSAGE: 12,
  QUERY_BROKER_OFFSET: 13,
  QUERY_CONSUMER_OFFSET: 14,
  UPDATE_CONSUMER_OFFSET: 15,
  UPDATE_AND_CREATE_TOPIC: 17,
  UPDATE_AND_CREATE_TOPIC_LIST: 18,
  GET_ALL_TOPIC_CONFIG: 21,
  GET_TOPIC_CONFIG_LIST: 22,
  GET_TOPIC_NAME_LIST: 23,
  UPDATE_BROKER_CONFIG: 25,
  GET_BROKER_CONFIG: 26,
  TRIGGER_DELETE_FILES: 27,
  GET_BROKER_RUNTIME_INFO: 28,
  SEARCH_OFFSET_BY_TIMESTAMP: 29,
  GET_MAX_OFFSET: 30,
  GET_MIN_OFFSET: 31,
  GET_EARLIEST_MSG_STORETIME: 32,
  VIEW_MESSAGE_BY_ID: 33,
  HEART_BEAT: 34,
  UNREGISTER_CLIENT: 35,
  CONSUMER_SEND_MSG_BACK: 36,
  END_TRANSACTION: 37,
  GET_CONSUMER_LIST_BY_GROUP: 38,
  CHECK_TRANSACTION_STATE: 39,
  NOTIFY_CONSUMER_IDS_CHANGED: 40,
  LOCK_BATCH_MQ: 41,
  UNLOCK_BATCH_MQ: 42,
  GET_ALL_CONSUMER_OFFSET: 43,
  GET_ALL_DELAY_OFFSET: 45,
  CHECK_CLIENT_CONFIG: 46,
  GET_CLIENT_CONFIG: 47,
  UPDATE_AND_CREATE_ACL_CONFIG: 50,
  DELETE_ACL_CONFIG: 51,
  GET_BROKER_CLUSTER_ACL_INFO: 52,
  UPDATE_GLOBAL_WHITE_ADDRS_CONFIG: 53,
  GET_BROKER_CLUSTER_ACL_CONFIG: 54,
  GET_TIMER_CHECK_POINT: 60,
  GET_TIMER_METRICS: 61,

  PUT_KV_CONFIG: 100,
  GET_KV_CONFIG: 101,
  DELETE_KV_CONFIG: 102,
  REGISTER_BROKER: 103,
  UNREGISTER_BROKER: 104,
  GET_ROUTEINFO_BY_TOPIC: 105,
  GET_BROKER_CLUSTER_INFO: 106,

  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: 200,
  GET_ALL_SUBSCRIPTIONGROUP_CONFIG: 201,
  GET_TOPIC_STATS_INFO: 202,
  GET_CONSUMER_CONNECTION_LIST: 203,
  GET_PRODUCER_CONNECTION_LIST: 204,
  WIPE_WRITE_PERM_OF_BROKER: 205,
  GET_ALL_TOPIC_LIST_FROM_NAMESERVER: 206,
  DELETE_SUBSCRIPTIONGROUP: 207,
  GET_CONSUME_STATS: 208,
  SUSPEND_CONSUMER: 209,
  RESUME_CONSUMER: 210,
  RESET_CONSUMER_OFFSET_IN_CONSUMER: 211,
  RESET_CONSUMER_OFFSET_IN_BROKER: 212,
  ADJUST_CONSUMER_THREAD_POOL: 213,
  WHO_CONSUME_THE_MESSAGE: 214,
  DELETE_TOPIC_IN_BROKER: 215,
  DELETE_TOPIC_IN_NAMESRV: 216,
  REGISTER_TOPIC_IN_NAMESRV: 217,
  GET_KVLIST_BY_NAMESPACE: 219,
  RESET_CONSUMER_CLIENT_OFFSET: 220,
  GET_CONSUMER_STATUS_FROM_CLIENT: 221,
  INVOKE_BROKER_TO_RESET_OFFSET: 222,
  INVOKE_BROKER_TO_GET_CONSUMER_STATUS: 223,
  GET_TOPICS_BY_CLUSTER: 224,
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST: 225,

  QUERY_TOPIC_CONSUME_BY_WHO: 300,
  REGISTER_FILTER_SERVER: 301,
  REGISTER_MESSAGE_FILTER_CLASS: 302,
  QUERY_CONSUME_TIME_SPAN: 303,
  GET_SYSTEM_TOPIC_LIST_FROM_NS: 304,
  GET_SYSTEM_TOPIC_LIST_FROM_BROKER: 305,
  CLEAN_EXPIRED_CONSUMEQUEUE: 306,
  GET_CONSUMER_RUNNING_INFO: 307,
  QUERY_CORRECTION_OFFSET: 308,
  CONSUME_MESSAGE_DIRECTLY: 309,
  SEND_MESSAGE_V2: 310,
  GET_UNIT_TOPIC_LIST: 311,
  GET_HAS_UNIT_SUB_TOPIC_LIST: 312,
  GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST: 313,
  CLONE_GROUP_OFFSET: 314,
  VIEW_BROKER_STATS_DATA: 315,
  CLEAN_UNUSED_TOPIC: 316,
  GET_BROKER_CONSUME_STATS: 317,
  UPDATE_NAMESRV_CONFIG: 318,
  GET_NAMESRV_CONFIG: 319,
  SEND_BATCH_MESSAGE: 320,
  QUERY_CONSUME_QUEUE: 321,
  QUERY_DATA_VERSION: 322,
  RESUME_CHECK_HALF_MESSAGE: 323,
  SEND_REPLY_MESSAGE: 324,
  SEND_REPLY_MESSAGE_V2: 325,
  PUSH_REPLY_MESSAGE_TO_CLIENT: 326,
  ADD_WRITE_PERM_OF_BROKER: 327,
  GET_ALL_PRODUCER_INFO: 328,
  DELETE_EXPIRED_COMMITLOG: 329,
  QUERY_TOPICS_BY_CONSUMER: 343,
  QUERY_SUBSCRIPTION_BY_CONSUMER: 345,
  GET_TOPIC_CONFIG: 351,
  GET_SUBSCRIPTIONGROUP_CONFIG: 352,
  UPDATE_AND_GET_GROUP_FORBIDDEN: 353,
  CHECK_ROCKSDB_CQ_WRITE_PROGRESS: 354,
  EXPORT_ROCKSDB_CONFIG_TO_JSON: 355,
  LITE_PULL_MESSAGE: 361,
  RECALL_MESSAGE: 370,
  QUERY_ASSIGNMENT: 400,
  SET_MESSAGE_REQUEST_MODE: 401,
  GET_ALL_MESSAGE_REQUEST_MODE: 402,
  UPDATE_AND_CREATE_STATIC_TOPIC: 513,

  GET_BROKER_MEMBER_GROUP: 901,
  ADD_BROKER: 902,
  REMOVE_BROKER: 903,
  BROKER_HEARTBEAT: 904,
  NOTIFY_MIN_BROKER_ID_CHANGE: 905,
  EXCHANGE_BROKER_HA_INFO: 906,
  GET_BROKER_HA_STATUS: 907,
  RESET_MASTER_FLUSH_OFFSET: 908,

  CONTROLLER_ALTER_SYNC_STATE_SET: 1001,
  CONTROLLER_ELECT_MASTER: 1002,
  CONTROLLER_REGISTER_BROKER: 1003,
  CONTROLLER_GET_REPLICA_INFO: 1004,
  CONTROLLER_GET_METADATA_INFO: 1005,
  CONTROLLER_GET_SYNC_STATE_DATA: 1006,
  GET_BROKER_EPOCH_CACHE: 1007,
  NOTIFY_BROKER_ROLE_CHANGED: 1008,
  UPDATE_CONTROLLER_CONFIG: 1009,
  GET_CONTROLLER_CONFIG: 1010,
  CLEAN_BROKER_DATA: 1011,
  CONTROLLER_GET_NEXT_BROKER_ID: 1012,
  CONTROLLER_APPLY_BROKER_ID: 1013,

  UPDATE_COLD_DATA_FLOW_CTR_CONFIG: 2001,
  REMOVE_COLD_DATA_FLOW_CTR_CONFIG: 2002,
  GET_COLD_DATA_FLOW_CTR_INFO: 2003,
  SET_COMMITLOG_READ_MODE: 2004,

  AUTH_CREATE_USER: 3001,
  AUTH_UPDATE_USER: 3002,
  AUTH_DELETE_USER: 3003,
  AUTH_GET_USER: 3004,
  AUTH_LIST_USER: 3005,
  AUTH_CREATE_ACL: 3006,
  AUTH_UPDATE_ACL: 3007,
  AUTH_DELETE_ACL: 3008,
  AUTH_GET_ACL: 3009,
  AUTH_LIST_ACL: 3010,

  /** LedgerMQ only, from a replica to the master: "ip:port" of clients whose connections have closed, one per line. */
  LEDGERMQ_CLIENTS_CLOSED: 32_001,
  /** LedgerMQ only, between members of a cluster; see cluster-proof.ts. */
  LEDGERMQ_PROVE_SECRET: 32_002,
  /** LedgerMQ only, from a gateway or a consumer to a replica: whether it is master, answered at once or when that changes. */
  LEDGERMQ_WATCH_MASTER: 32_003,
  /** LedgerMQ only, from the master to another replica: which producer groups, one per line, have members connected there. */
  LEDGERMQ_FIND_PRODUCERS: 32_004,
  /** LedgerMQ only, from a node to a name server: user records in both directions. One-way from the name server: it has news. */
  LEDGERMQ_EXCHANGE_USERS: 32_005,
  /** LedgerMQ only: creates `topic` with up to `queueNums` queues, if a send would create it. */
  LEDGERMQ_AUTO_CREATE_TOPIC: 32_006,
  /** LedgerMQ only, with the header of SEND_MESSAGE and `bodyBytes`: refuses as that send would, and stores nothing. */
  LEDGERMQ_CHECK_SEND: 32_020,
  /** LedgerMQ only, between the replicas of a broker group: which members of consumer groups are connected there, and since when. */
  LEDGERMQ_FIND_MEMBERS: 32_008,
  /** LedgerMQ only: the clock, settings and certificates of a node. */
  LEDGERMQ_GET_NODE_REPORT: 32_160,
  /** LedgerMQ only, with the header of GET_CONSUME_STATS: which member of a group reads each queue, and whether it gets on. */
  LEDGERMQ_GET_GROUP_QUEUES: 32_161,
  /** LedgerMQ only: a summary of the open transactions, and up to `count` of them from the log address `from`. */
  LEDGERMQ_LIST_TRANSACTIONS: 32_162,
  /** LedgerMQ only, to a name server: a supervisor is about to do `action` to the process of `node`, if the sender may order that. */
  LEDGERMQ_ANNOUNCE_NODE_ACTION: 32_163,
  /** LedgerMQ only: the lag, members and dead letters of the consumer groups whose names follow `after`. */
  LEDGERMQ_LIST_GROUPS: 32_164,
  /** The queues and the message type of a topic in one broker group, for the routes of gRPC clients. */
  LEDGERMQ_GET_TOPIC_QUEUES: 32_180,
  /** The order and the retries of a consumer group, for the settings of gRPC clients. */
  LEDGERMQ_GET_DELIVERY_POLICY: 32_181,
  /** A program asks a VIP channel on the same machine for its port. */
  LEDGERMQ_RELEASE_PORT: 32_010,
  /** LedgerMQ only, to any replica: the nodes and broker groups of the cluster; see cluster-view.ts. */
  LEDGERMQ_GET_CLUSTER: 32_100,
  /** LedgerMQ only, like the next five: what keeps a broker group from being removed; see headers/retirement.ts. */
  LEDGERMQ_GET_RETIREMENT: 32_120,
  /** Makes a broker group refuse sends, or accept them again: `closed`. */
  LEDGERMQ_CLOSE_BROKER: 32_121,
  /** Returns delayed messages that a closed broker group holds back for another one. */
  LEDGERMQ_TAKE_TIMERS: 32_122,
  /** Which of these messages of another broker group this one has accepted. */
  LEDGERMQ_FIND_MOVED: 32_123,
  /** Stores delayed messages or dead letters of another broker group, each once. */
  LEDGERMQ_ACCEPT_MOVED: 32_124,
  /** Forgets messages that another broker group has accepted. */
  LEDGERMQ_RELEASE_MOVED: 32_125,
  /** LedgerMQ only: takes or renews the lock of the task `holder` on a broker group, or ends it with `release`; see task-lock.ts. */
  LEDGERMQ_LOCK_BROKER: 32_210,
  /** LedgerMQ only: the same for the topics in a body like that of LOCK_BATCH_MQ. */
  LEDGERMQ_LOCK_TOPICS: 32_211,
  /** LedgerMQ only: deletes single dead letters; see delete-letters.ts. */
  LEDGERMQ_DELETE_LETTERS: 32_150,
  /** LedgerMQ only: stores copies of messages in one log entry, and marks their dead letters as resent; see copies.ts. */
  LEDGERMQ_STORE_COPIES: 32_153,
  /** LedgerMQ only: when dead letters were resent. */
  LEDGERMQ_GET_RESENT: 32_154,
  /** LedgerMQ only: the position at which a topic can be purged, and how far its last purge has got; see purge.ts. */
  LEDGERMQ_GET_PURGE: 32_151,
  /** LedgerMQ only: removes the messages of a topic that precede such a position. */
  LEDGERMQ_PURGE_TOPIC: 32_152,
  /** LedgerMQ only: keeps the order of a topic's sharding keys through the changes of its queues that follow. */
  LEDGERMQ_GUARD_KEYS: 32_240,
  /** LedgerMQ only: whether that is possible, and whether keys are moving. */
  LEDGERMQ_GET_KEY_GUARD: 32_241,
  /** LedgerMQ only, between broker groups: the epoch of a topic's keys, and how far a consumer group has got. */
  LEDGERMQ_COMPARE_KEYS: 32_242,
  /** LedgerMQ only: takes messages on lease; see receive-messages.ts. */
  LEDGERMQ_RECEIVE_MESSAGES: 32_170,
  /** LedgerMQ only: ends or extends leases; see settle-leases.ts. */
  LEDGERMQ_SETTLE_LEASES: 32_171,
  /** Acknowledges leased messages, and stores what their handlers have emitted. */
  LEDGERMQ_ACKNOWLEDGE_AND_SEND: 32_172,
  /** Ends a filter that no member of a consumer group uses any more. With `wholeTopic`, it deletes the group's offsets in the topic instead. */
  LEDGERMQ_DROP_FILTER: 32_173,
  /** LedgerMQ only: the copies of a message, and where a group stands; see journey.ts. */
  LEDGERMQ_GET_JOURNEY: 32_185,
  /** LedgerMQ only: delayed messages and retries by due time; see timers.ts. */
  LEDGERMQ_LIST_TIMERS: 32_186,
  /** LedgerMQ only: delivers a delayed message now, or cancels it. */
  LEDGERMQ_END_TIMER: 32_187,
  /** LedgerMQ only: the latest changes in the audit log of a node or name server; see history.ts. */
  LEDGERMQ_LIST_CHANGES: 32_188,
  /** LedgerMQ only: the topics that clients keep asking a name server for, although they do not exist. */
  LEDGERMQ_LIST_MISSING_TOPICS: 32_189,
  /** LedgerMQ only: an applied log entry of one replica, by its index or by an address in it; see lookups.ts. */
  LEDGERMQ_GET_LOG_ENTRY: 32_200,
  /** LedgerMQ only: the connected clients whose id or address contains a text. */
  LEDGERMQ_FIND_CLIENTS: 32_201,
  /** LedgerMQ only, like the next two: the last hour of a broker group, as one replica has seen it; see traffic.ts. */
  LEDGERMQ_GET_TRAFFIC: 32_202,
  /** That of `topic`. */
  LEDGERMQ_GET_TOPIC_TRAFFIC: 32_203,
  /** That of `consumerGroup`, in `topic` or in all its topics. */
  LEDGERMQ_GET_GROUP_TRAFFIC: 32_204,
  /** LedgerMQ only: the messages of all topics with a key, or that were emitted from some inputs; see find-messages.ts. */
  LEDGERMQ_FIND_MESSAGES: 32_205,
  /** LedgerMQ only: which messages of a topic a consumer group has finished; see replay.ts. */
  LEDGERMQ_GET_FINISHED: 32_206,
  /** LedgerMQ only: records the start of a replay in the audit log. */
  LEDGERMQ_BEGIN_REPLAY: 32_207,
  /** A new broker group reads a page of the consumer groups of an older one. */
  LEDGERMQ_INHERIT_GROUPS: 32_250,
  /** Creates, changes, pauses or resumes a schedule. */
  LEDGERMQ_PUT_SCHEDULE: 32_260,
  /** Deletes a schedule. */
  LEDGERMQ_DELETE_SCHEDULE: 32_261,
  /** The schedules of a topic. */
  LEDGERMQ_GET_SCHEDULES: 32_262,
  /** The schedules of all topics. */
  LEDGERMQ_LIST_SCHEDULES: 32_263,
  /** One step of moving a schedule out of a retiring broker group. */
  LEDGERMQ_MOVE_SCHEDULE: 32_264,
  /** The same between broker groups, for a topic that moves. The field `brokerName` names the one that is meant. */
  LEDGERMQ_HAND_OVER_SCHEDULE: 32_265,

  POP_MESSAGE: 200_050,
  ACK_MESSAGE: 200_051,
  PEEK_MESSAGE: 200_052,
  CHANGE_MESSAGE_INVISIBLETIME: 200_053,
  NOTIFICATION: 200_054,
  POLLING_INFO: 200_055,
  POP_ROLLBACK: 200_056,
  BATCH_ACK_MESSAGE: 200_151,
} as const;

export type RequestCode = (typeof RequestCode)[keyof typeof RequestCode];
