export { ProtocolError } from './errors.ts';
export type { ProtocolErrorCode, ProtocolErrorDetails } from './errors.ts';
export { ClusterSecret, freshNonce } from './security/cluster-secret.ts';
export type { Introduction, Side } from './security/cluster-secret.ts';
export { ClusterProofs, proveClusterSecret } from './security/cluster-proof.ts';
export type { ClusterProofsOptions, ProofRequester, ProofSubject } from './security/cluster-proof.ts';

export {
  FRAME_BYTES_MAX,
  FRAME_PREFIX_BYTES,
  frameBytes,
  FrameDecoder,
  HEADER_BYTES_MAX,
  writeFramePrefix,
} from './frame/frame.ts';
export type { Frame, FrameDecoderOptions, SerializeType } from './frame/frame.ts';
export {
  asAnswered,
  asOneway,
  CommandFlag,
  createRequest,
  createResponse,
  decodeCommand,
  encodeCommand,
  encodeCommandAround,
  isOneway,
  isResponse,
  PROTOCOL_VERSION,
} from './frame/command.ts';
export { notSupportedRemark } from './frame/inapplicable-request.ts';
export type { CommandHeader } from './frame/command-header.ts';
export type { RemotingCommand, ResponseParts } from './frame/command.ts';
export { EXT_FIELDS_MAX } from './frame/command-json.ts';
export { LANGUAGES } from './frame/language.ts';
export { peekCode, peekRequest, scanPullHeader, scanSendHeaderV2 } from './headers/hot-header.ts';
export type { HotRequest } from './headers/hot-request.ts';
export { scanSendResponse } from './headers/send/send-response-scan.ts';
export type { ScannedSendResponse } from './headers/send/send-response-scan.ts';
export type { PeekedHeader } from './frame/header-peek.ts';
export { sendResponseTemplate } from './headers/send/send-response-template.ts';
export type { SendReply } from './headers/send/send-response-template.ts';
export { RequestCode } from './frame/request-code.ts';
export { ResponseCode } from './frame/response-code.ts';
export { flatText, writeText } from './frame/text.ts';
export { bytesMatch } from './frame/header-scanner.ts';

export {
  decodeSendHeader,
  decodeSendHeaderV1,
  decodeSendHeaderV2,
  decodeSendResponseHeader,
  DEFAULT_REGION,
  encodeSendHeaderV1,
  encodeSendHeaderV2,
  encodeSendResponseHeader,
} from './headers/send/send-message.ts';
export type { SendHeader, SendResponseHeader } from './headers/send/send-message.ts';

export {
  decodeProperties,
  encodeProperties,
  GROUP_LENGTH_MAX,
  javaStringHash,
  MessageProperty,
  NAME_END,
  NAME_END_BYTE,
  PROPERTIES_BYTES_MAX,
  STORED_TOPIC_BYTES_MAX,
  SysFlag,
  tagsCode,
  tagsCodeOfBytes,
  TOPIC_LENGTH_MAX,
  TRANSIENT_PROPERTY_PREFIX,
  validateGroup,
  validateTopic,
  VALUE_END,
  VALUE_END_BYTE,
} from './message/message.ts';
export {
  findProperty,
  locateRecord,
  measureRecord,
  patchOffsets,
  readRecord,
  readRecords,
  RECORD_BYTES_MIN,
  RECORD_MAGIC_V1,
  RECORD_MAGIC_V2,
  recordBornTimestamp,
  recordPhysicalOffset,
  recordPreparedTransactionOffset,
  recordQueueId,
  recordQueueOffset,
  recordSize,
  recordStoreTimestamp,
  recordSysFlag,
  recordBodyCrc,
  recordTotalSize,
  writeRecord,
} from './message/message-record.ts';
export type { MessageRecord, RecordMeasure, RecordParts, RecordSpec } from './message/message-record.ts';
export { decompressBody } from './message/body-compression.ts';
export { DeadLetterResend } from './message/dead-letter-resend.ts';
export { BATCH_ITEMS_MAX, decodeBatch, encodeBatch } from './message/message-batch.ts';
export type { BatchItem, BatchItemSpec } from './message/message-batch.ts';
export {
  decodeHostAddress,
  encodeHostAddress,
  HOST_V4_BYTES,
  HOST_V6_BYTES,
} from './message/host-address.ts';
export type { HostAddress } from './message/host-address.ts';
export { isAnyAddress, isLoopback } from './value/host-reach.ts';
export {
  createOffsetMsgId,
  offsetMsgIdAt,
  offsetMsgIdPrefix,
  parseOffsetMsgId,
  UniqKeyGenerator,
} from './message/message-id.ts';
export type { OffsetMsgId, UniqKeyParts } from './message/message-id.ts';
export { decodeRecallHandle, encodeRecallHandle } from './message/recall-handle.ts';
export type { RecallHandle } from './message/recall-handle.ts';

export {
  parseInt32,
  parseLong,
  putOptional,
  newExtFields,
  readBoolean,
  readInt,
  readLong,
  readOffset,
  readOptionalBoolean,
  readOptionalInt,
  readOptionalLong,
  readOptionalText,
  readText,
} from './value/field.ts';
export type { ExtFields } from './value/field.ts';
export { decodePropertiesText, decodeSettingChanges, encodePropertiesText } from './value/properties-text.ts';
export { isJsonArray, isJsonObject, JSON_LIMITS, JsonEntries, parseFastjson } from './json/java-json.ts';
export type { JsonEntry, JsonLimits, JsonObject, JsonValue } from './json/java-json.ts';
export { encodeJavaJson, writeJavaJson } from './json/java-json-writer.ts';
export type { JavaJsonStyle, JsonText, JsonWritable } from './json/java-json-writer.ts';
export {
  asJsonObject,
  jsonArray,
  jsonBoolean,
  jsonInteger,
  jsonIntegers,
  jsonMembers,
  jsonObjectEntries,
  jsonText,
  jsonTextListMap,
  jsonTextMap,
  jsonTextOrNull,
  jsonTexts,
} from './json/json-field.ts';
export {
  messageQueueFromJson,
  messageQueueToJson,
  queueNumbersFromJson,
  queueNumbersToJson,
} from './message/message-queue.ts';
export type { MessageQueue, QueueNumber } from './message/message-queue.ts';
export {
  dataVersionFromJson,
  dataVersionToJson,
  decodeDataVersion,
  encodeDataVersion,
  sameDataVersion,
} from './topic/data-version.ts';
export type { DataVersion } from './topic/data-version.ts';
export {
  decodeTopicConfigList,
  decodeTopicConfigTable,
  plainTopic,
  topicConfigFromJson,
  topicConfigFromLine,
  topicConfigText,
  topicConfigToJson,
  topicConfigToLine,
  TopicPerm,
} from './topic/topic-config.ts';
export type { TopicConfig, TopicFilterType } from './topic/topic-config.ts';
export {
  DLQ_TOPIC_PREFIX,
  dlqTopicOf,
  isRetryTopic,
  isSystemTopic,
  RETRY_TOPIC_PREFIX,
  retryTopicOf,
  SystemTopic,
} from './topic/system-topics.ts';
export { isSystemGroup, SYSTEM_GROUPS } from './topic/system-groups.ts';
export {
  brokerDataFromJson,
  brokerDataToJson,
  decodeTopicRoute,
  brokerDataText,
  encodeBrokerMemberGroup,
  encodeTopicRoute,
  joinTopicRoute,
  MASTER_ID,
  queueDataFromJson,
  queueDataToJson,
  topicRouteFromJson,
  topicRouteToJson,
} from './topic/topic-route.ts';
export { queueOfShardingKey, queuesOfRoute } from './topic/route-queues.ts';
export type { BrokerData, QueueData, TopicRouteData } from './topic/topic-route.ts';
export { decodeClusterInfo, encodeClusterInfo, joinClusterInfo } from './topic/cluster-info.ts';
export type { ClusterInfo } from './topic/cluster-info.ts';
export {
  ExpressionType,
  matchesTagsCode,
  parseTagExpression,
  SUBSCRIBE_ALL,
  sqlSubscription,
  subscriptionFromJson,
  subscriptionToJson,
  tagSubscription,
} from './topic/subscription.ts';
export type { SubscriptionData, TagExpression } from './topic/subscription.ts';
export {
  decodeDeleteGroupHeader,
  decodeSubscriptionGroup,
  decodeSubscriptionGroupList,
  decodeSubscriptionGroupTable,
  defaultSubscriptionGroup,
  encodeDeleteGroupHeader,
  encodeSubscriptionGroup,
  encodeSubscriptionGroupTable,
} from './topic/subscription-group.ts';
export type { DeleteGroupHeader, SubscriptionGroupConfig } from './topic/subscription-group.ts';
export {
  DEFAULT_DELAY_LEVELS_MS,
  newRetryPolicyFault,
  retryDelayMs,
  retryPolicyFault,
} from './topic/retry-policy.ts';
export type { RetryPolicy } from './topic/retry-policy.ts';
export {
  decodeKvTable,
  decodeTopicList,
  encodeKvTable,
  encodeTopicList,
  joinTopicList,
  topicListPart,
} from './value/name-list.ts';
export type { TopicList } from './value/name-list.ts';
export {
  ACCEPTS_CHANGES,
  MASTER_AWAY,
  MASTER_NODE_ID,
  NODE_ID,
  ALL_TOPICS_NEEDED,
  CHANGES_SINCE,
  checkRegistrationBodyCrc,
  decodeBrokerIdentityHeader,
  decodeQueryDataVersionResponseHeader,
  decodeRegisterBrokerHeader,
  decodeRegisterBrokerResponseHeader,
  encodeBrokerIdentityHeader,
  encodeQueryDataVersionResponseHeader,
  encodeRegisterBrokerBody,
  encodeRegisterBrokerHeader,
  encodeRegisterBrokerResponseHeader,
  QUEUE_MAPPING_VERSION,
  registrationBodyCrc,
  REMOVED_TOPICS,
} from './topic/broker-registration.ts';
export type {
  BrokerIdentityHeader,
  QueryDataVersionResponseHeader,
  RegisterBrokerBody,
  RegisterBrokerHeader,
  RegisterBrokerResponseHeader,
} from './topic/broker-registration.ts';
export { decodeRegisterBrokerBody, RegistrationReader } from './topic/registration-reader.ts';
export type { RegistrationLimits } from './topic/registration-reader.ts';
export {
  decodePullHeader,
  decodePullResponseHeader,
  encodePullHeader,
  encodePullResponseHeader,
  PullSysFlag,
} from './headers/consume/pull-message.ts';
export type { PullHeader, PullResponseHeader } from './headers/consume/pull-message.ts';
export {
  CLIENT_ID,
  decodeQueryConsumerOffsetHeader,
  decodeUpdateConsumerOffsetHeader,
  encodeQueryConsumerOffsetHeader,
  encodeUpdateConsumerOffsetHeader,
} from './headers/consume/consumer-offset.ts';
export type {
  QueryConsumerOffsetHeader,
  UpdateConsumerOffsetHeader,
} from './headers/consume/consumer-offset.ts';
export {
  decodeResetOffsetBody,
  decodeResetOffsetHeader,
  encodeResetOffsetBody,
  encodeResetOffsetBodyForC,
  encodeResetOffsetHeader,
} from './headers/admin/reset-offset.ts';
export type { ResetOffsetHeader } from './headers/admin/reset-offset.ts';
export {
  decodeCheckTransactionHeader,
  decodeEndTransactionHeader,
  encodeCheckTransactionHeader,
  encodeEndTransactionHeader,
} from './headers/send/transaction.ts';
export type {
  CheckTransactionHeader,
  EndTransactionHeader,
  TransactionDecision,
} from './headers/send/transaction.ts';
export {
  decodeMaxOffsetHeader,
  decodeOffsetHeader,
  decodeQueueHeader,
  decodeSearchOffsetHeader,
  decodeTimestampHeader,
  encodeMaxOffsetHeader,
  encodeOffsetHeader,
  encodeQueueHeader,
  encodeSearchOffsetHeader,
  encodeTimestampHeader,
} from './headers/consume/queue-offset.ts';
export type {
  BoundaryType,
  MaxOffsetHeader,
  OffsetHeader,
  QueueHeader,
  SearchOffsetHeader,
  TimestampHeader,
} from './headers/consume/queue-offset.ts';
export {
  decodeQueryMessageHeader,
  decodeQueryMessageResponseHeader,
  encodeQueryMessageHeader,
  encodeQueryMessageResponseHeader,
} from './headers/admin/query-message.ts';
export type { QueryMessageHeader, QueryMessageResponseHeader } from './headers/admin/query-message.ts';
export {
  decodeConsumeStats,
  decodeConsumeStatsHeader,
  decodeTopicStats,
  decodeTopicStatsHeader,
  consumedQueueStatsText,
  encodeConsumeStats,
  encodeConsumeStatsHeader,
  encodeTopicStats,
  encodeTopicStatsHeader,
  joinConsumeStats,
  joinTopicStats,
  topicQueueStatsText,
} from './headers/admin/queue-stats.ts';
export type {
  ConsumedQueueStats,
  ConsumeStats,
  ConsumeStatsHeader,
  TopicQueueStats,
  TopicStats,
  TopicStatsHeader,
} from './headers/admin/queue-stats.ts';
export {
  decodeClientStatus,
  decodeConsumerStatusHeader,
  encodeClientStatus,
  encodeConsumerStatus,
  encodeConsumerStatusHeader,
} from './headers/admin/consumer-status.ts';
export type { ConsumerStatusHeader } from './headers/admin/consumer-status.ts';
export { encodePushReplyHeader } from './headers/send/push-reply.ts';
export type { PushReplyHeader } from './headers/send/push-reply.ts';
export { decodeCheckClient, encodeCheckClient } from './headers/consume/check-client.ts';
export type { CheckClientBody } from './headers/consume/check-client.ts';
export { decodeHeartbeat, encodeHeartbeat } from './headers/consume/heartbeat.ts';
export type { ConsumerData, ConsumeType, HeartbeatData, MessageModel } from './headers/consume/heartbeat.ts';
export {
  decodeConsumerGroupHeader,
  decodeConsumerList,
  decodeUnregisterClientHeader,
  encodeConsumerGroupHeader,
  encodeConsumerList,
  encodeUnregisterClientHeader,
} from './headers/consume/consumer-group.ts';
export type { ConsumerGroupHeader, UnregisterClientHeader } from './headers/consume/consumer-group.ts';
export { decodeBrokerStatsHeader, encodeBrokerStats } from './headers/admin/broker-stats.ts';
export type { BrokerStats, BrokerStatsHeader, BrokerStatsItem } from './headers/admin/broker-stats.ts';
export { decodeConsumeQueueHeader, encodeConsumeQueueEntries } from './headers/admin/consume-queue.ts';
export type {
  ConsumeQueueEntries,
  ConsumeQueueEntry,
  ConsumeQueueHeader,
} from './headers/admin/consume-queue.ts';
export { encodeHaStatus } from './headers/admin/ha-status.ts';
export type { HaConnection, HaStatus } from './headers/admin/ha-status.ts';
export {
  decodeGroupList,
  decodeGroupTopicHeader,
  decodeTimeSpans,
  encodeGroupList,
  encodeGroupSubscription,
  encodeGroupTopicHeader,
  joinBrokerConsumeStats,
  joinTimeSpans,
  queueTimeSpanText,
} from './headers/admin/consume-status.ts';
export type { GroupTopicHeader, QueueTimeSpan } from './headers/admin/consume-status.ts';
export {
  decodeConsumerConnections,
  encodeConsumerConnections,
  encodeProducerConnections,
  encodeProducerTable,
} from './headers/admin/client-connections.ts';
export type {
  ClientConnectionInfo,
  ConsumerConnections,
  ProducerInfo,
} from './headers/admin/client-connections.ts';
export {
  decodeConsumeDirectlyHeader,
  decodeRunningInfoHeader,
  encodeConsumeDirectlyHeader,
  encodeRunningInfoHeader,
} from './headers/consume/client-call.ts';
export type { ConsumeDirectlyHeader, RunningInfoHeader } from './headers/consume/client-call.ts';
export {
  decodeLockedQueues,
  decodeLockQueues,
  encodeLockedQueues,
  encodeLockQueues,
} from './headers/consume/lock-queues.ts';
export type { LockQueuesBody } from './headers/consume/lock-queues.ts';
export { decodeRouteRequestHeader, encodeRouteRequestHeader } from './headers/consume/route.ts';
export type { RouteRequestHeader } from './headers/consume/route.ts';
export {
  decodeCreateTopicHeader,
  decodeDeleteTopicHeader,
  decodeTopicsByClusterHeader,
  decodeWritePermHeader,
  decodeWritePermResponse,
  encodeCreateTopicHeader,
  encodeDeleteTopicHeader,
  encodeTopicsByClusterHeader,
  encodeWritePermHeader,
  encodeWritePermResponse,
} from './headers/admin/topic-admin.ts';
export type {
  CreateTopicHeader,
  DeleteTopicHeader,
  TopicsByClusterHeader,
  WritePermHeader,
} from './headers/admin/topic-admin.ts';
export {
  decodeKvKeyHeader,
  decodeKvNamespaceHeader,
  decodeKvValueHeader,
  decodePutKvHeader,
  encodeKvKeyHeader,
  encodeKvNamespaceHeader,
  encodeKvValueHeader,
  encodePutKvHeader,
  ORDER_TOPIC_NAMESPACE,
} from './headers/admin/kv-config.ts';
export type {
  KvKeyHeader,
  KvNamespaceHeader,
  KvValueHeader,
  PutKvHeader,
} from './headers/admin/kv-config.ts';
