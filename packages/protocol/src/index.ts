export { isHostPort, joinHostPort, normalHostPort, splitHostPort } from '@ledgermq/platform';
export { decodeAccessRefusal, encodeAccessRefusal, type AccessRefusal } from './access/access-refusal.ts';
export { grpcClaimOf, grpcSignatureFields } from './access/grpc-signature.ts';
export { namedResources, type NamedResources } from './access/named-resources.ts';
export {
  claimOf,
  scannedClaimOf,
  signCommand,
  Signer,
  type Claim,
  type Credentials,
} from './access/signature.ts';
export { SIGNATURE_CHARS, SigningKey } from './access/signing-key.ts';
export {
  userSubject,
  encodeUserInfo,
  encodeAclInfo,
  decodeUserInfo,
  decodeUserInfos,
  decodeAclInfo,
  decodeAclInfos,
  type UserInfo,
  type AclInfo,
  type PolicyInfo,
  type PolicyEntryInfo,
} from './access/user-bodies.ts';
export { ProtocolError } from './errors.ts';
export {
  BROKER_REQUESTS,
  brokerRequest,
  type BrokerRequest,
  type BrokerRequestName,
} from './frame/broker-requests.ts';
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
  encodeCommandHead,
  isRepeated,
  type RemotingCommand,
  type ResponseParts,
} from './frame/command.ts';
export { earlierAttemptsFlag, earlierAttemptsOf } from './frame/earlier-attempts.ts';
export {
  FRAME_BYTES_MAX,
  FRAME_PREFIX_BYTES,
  frameBytes,
  FrameDecoder,
  HEADER_BYTES_MAX,
  writeFramePrefix,
  splitFrame,
  type Frame,
  type SerializeType,
} from './frame/frame.ts';
export { bytesMatch } from './frame/header-scanner.ts';
export { notSupportedRemark } from './frame/inapplicable-request.ts';
export { knownLanguage } from './frame/language.ts';
export { NAMESRV_REQUESTS, type NamesrvRequest, type NamesrvRequestCode } from './frame/namesrv-requests.ts';
export {
  isExecuted,
  isUnknownOutcome,
  NOT_LEADER,
  NOT_REPEATABLE,
  unknownOutcomeRemark,
} from './frame/outcome.ts';
export { isInReadBuffer } from './frame/read-buffer.ts';
export { RELAY_NOTE_FLAG, relayNoteOf, withRelayNote } from './frame/relay-note.ts';
export { RequestCode } from './frame/request-code.ts';
export { canGoStale, type MasterNeed } from './frame/request-descriptor.ts';
export type { Need, NeededAction, Needs } from './frame/request-needs.ts';
export { ResponseCode } from './frame/response-code.ts';
export { flatText, writeText } from './frame/text.ts';
export { takesAnyResponseForSuccess } from './frame/unchecked-response.ts';
export {
  decodeBrokerStatsHeader,
  encodeBrokerStats,
  type BrokerStatsItem,
} from './headers/admin/broker-stats.ts';
export {
  GRPC_SENDER_PREFIX,
  grpcSenderOf,
  MAY_LACK_CHECKER,
  SEPARATES_OLD_QUEUES,
  SHARED_QUEUES,
  encodeSharedQueues,
  sharedQueuesAt,
  MOVING_TOPICS,
  encodeTopicQueues,
  decodeTopicQueues,
  encodeDeliveryPolicy,
  decodeDeliveryPolicy,
  type TopicQueues,
  type DeliveryPolicy,
} from './headers/admin/client-configuration.ts';
export {
  decodeConsumerConnections,
  encodeConsumerConnections,
  encodeProducerConnections,
  joinProducerTable,
  producerGroupText,
  type ClientConnectionInfo,
} from './headers/admin/client-connections.ts';
export {
  publicView,
  encodeClusterView,
  decodeClusterView,
  type ClusterView,
  type NodeView,
  type BrokerGroupView,
} from './headers/admin/cluster-view.ts';
export { decodeConsumeQueueHeader, encodeConsumeQueueEntries } from './headers/admin/consume-queue.ts';
export {
  decodeGroupList,
  decodeGroupTopicHeader,
  decodeTimeSpans,
  encodeGroupList,
  encodeGroupSubscription,
  joinBrokerConsumeStats,
  joinTimeSpans,
  queueTimeSpanText,
  type QueueTimeSpan,
} from './headers/admin/consume-status.ts';
export {
  decodeClientStatus,
  decodeConsumerStatusHeader,
  encodeClientStatus,
  encodeConsumerStatus,
  encodeConsumerStatusHeader,
  type ConsumerStatusHeader,
} from './headers/admin/consumer-status.ts';
export {
  COPY_LAG_MAX,
  isStalled,
  copyFaultOf,
  type OwnProgress,
  type CopyFault,
} from './headers/admin/copy-rule.ts';
export { encodeHaStatus, type HaStatus } from './headers/admin/ha-status.ts';
export {
  decodeKvKeyHeader,
  decodeKvNamespaceHeader,
  decodePutKvHeader,
  encodeKvValueHeader,
  ORDER_TOPIC_NAMESPACE,
} from './headers/admin/kv-config.ts';
export type { GroupMode, ReplicaStatus, FollowerLag, NodeStatus } from './headers/admin/node-status.ts';
export {
  decodeQueryMessageHeader,
  encodeQueryMessageHeader,
  encodeQueryMessageResponseHeader,
  KEY_INDEX_BUILDING,
} from './headers/admin/query-message.ts';
export {
  decodeConsumeStats,
  decodeConsumeStatsHeader,
  decodeTopicStats,
  decodeTopicStatsHeader,
  consumedQueueStatsText,
  encodeConsumeStatsHeader,
  joinConsumeStats,
  joinTopicStats,
  topicQueueStatsText,
  type ConsumedQueueStats,
  type TopicQueueStats,
} from './headers/admin/queue-stats.ts';
export {
  decodeResetOffsetBody,
  decodeResetOffsetHeader,
  encodeResetOffsetBody,
  encodeResetOffsetBodyForC,
  encodeResetOffsetHeader,
  type ResetOffsetHeader,
} from './headers/admin/reset-offset.ts';
export {
  decodeCreateTopicHeader,
  decodeDeleteTopicHeader,
  decodeTopicsByClusterHeader,
  decodeWritePermHeader,
  encodeCreateTopicHeader,
  encodeDeleteTopicHeader,
  encodeWritePermResponse,
  type CreateTopicHeader,
} from './headers/admin/topic-admin.ts';
export {
  STEP_OUTPUTS_MAX,
  OUTPUT_TOPICS_MAX,
  encodeStepHeader,
  decodeStepHeader,
  encodeSteps,
  decodeSteps,
  encodeStepResults,
  decodeStepResults,
  type Step,
  type StepOutput,
  type StepResult,
} from './headers/consume/acknowledge-and-send.ts';
export { decodeCheckClient, encodeCheckClient } from './headers/consume/check-client.ts';
export {
  decodeConsumeDirectlyHeader,
  decodeRunningInfoHeader,
  encodeConsumeDirectlyHeader,
  encodeRunningInfoHeader,
} from './headers/consume/client-call.ts';
export {
  decodeConsumerGroupHeader,
  decodeConsumerList,
  decodeUnregisterClientHeader,
  encodeConsumerGroupHeader,
  encodeConsumerList,
  encodeUnregisterClientHeader,
} from './headers/consume/consumer-group.ts';
export {
  CLIENT_ID,
  decodeQueryConsumerOffsetHeader,
  decodeUpdateConsumerOffsetHeader,
  encodeQueryConsumerOffsetHeader,
  encodeUpdateConsumerOffsetHeader,
  GROUP_STARTED_AT,
} from './headers/consume/consumer-offset.ts';
export {
  decodeHeartbeat,
  encodeHeartbeat,
  type ConsumerData,
  type HeartbeatData,
  type MessageModel,
} from './headers/consume/heartbeat.ts';
export {
  decodeLockedQueues,
  decodeLockQueues,
  encodeLockedQueues,
  encodeLockQueues,
  HANDOVER_GROUP_SUFFIX,
  LOCK_HOLDER,
} from './headers/consume/lock-queues.ts';
export {
  ANY_QUEUE,
  decodePollHeader,
  decodePopHeader,
  encodePopTimes,
  encodePopResponseHeader,
  decodeAckHeader,
  decodeBatchAck,
  type PollHeader,
  type PoppedMessages,
} from './headers/consume/pop.ts';
export {
  decodePullHeader,
  decodePullResponseHeader,
  encodePullHeader,
  encodePullResponseHeader,
  PullSysFlag,
  type PullHeader,
} from './headers/consume/pull-message.ts';
export { pullResponseTemplate, type PullOffsets } from './headers/consume/pull-response-template.ts';
export {
  decodeAssignmentQuery,
  encodeAssignments,
  type AssignmentQuery,
} from './headers/consume/query-assignment.ts';
export {
  decodeMaxOffsetHeader,
  decodeOffsetHeader,
  decodeQueueHeader,
  decodeSearchOffsetHeader,
  encodeMaxOffsetHeader,
  encodeOffsetHeader,
  encodeQueueHeader,
  encodeSearchOffsetHeader,
  encodeTimestampHeader,
  SEARCH_AGO_MS,
} from './headers/consume/queue-offset.ts';
export {
  RECEIVED_AT_ONCE_MAX,
  INVISIBLE_MS_MAX,
  encodeReceiveHeader,
  decodeReceiveHeader,
  STANDBY_NOTED,
  RECEIVED_LEASE_BYTES,
  encodeReceiveResult,
  decodeReceiveResult,
  writeReceivedLease,
  receivedLeaseAt,
  receivedAttemptAt,
  decodeReceivedMessages,
  type ReceiveHeader,
  type ReceiveResult,
  type ReceivedMessage,
} from './headers/consume/receive-messages.ts';
export {
  requestModeOf,
  poppedTopics,
  decodeRequestModeChange,
  encodeRequestModes,
  type RequestMode,
  type RequestModeChange,
} from './headers/consume/request-mode.ts';
export { decodeRouteRequestHeader, encodeRouteRequestHeader } from './headers/consume/route.ts';
export {
  SETTLED_AT_ONCE_MAX,
  IF_RECEIVING,
  WITH_GRACE,
  THROTTLED_MS,
  throttleMsOf,
  decodeSettleHeader,
  encodeSettleHeader,
  encodeSettlements,
  decodeSettlements,
  encodeSettleResults,
  decodeSettleResults,
  lapseNoticeMs,
  type SettleAction,
  type Settlement,
  type SettleResult,
} from './headers/consume/settle-leases.ts';
export {
  DETAILS_FIELD,
  CLIENT_PROTOCOL,
  SYNCS_FACT,
  OPERATIONS_FACT,
  CONTENTS_FIELD,
  decodeTopicContents,
  type TopicContents,
  decodeTopicDetails,
  decodeGroupDetails,
  decodeOperations,
  decodeSyncs,
  type TopicDetails,
  type GroupDetails,
  type FirstInFlight,
  type LongOperation,
} from './headers/details.ts';
export {
  ACTIVE_GROUPS,
  decodeAbsentQueues,
  decodeActiveGroups,
  encodeAbsentQueues,
  encodeActiveGroups,
  type AbsentQueues,
} from './headers/extensions/absent-queues.ts';
export { CAPACITIES, nearlyFull, decodeCapacities, type Capacity } from './headers/extensions/capacities.ts';
export {
  CLIENT_EPOCH,
  STALE_EPOCH,
  decodeClientEpoch,
  encodeClientEpoch,
} from './headers/extensions/client-epoch.ts';
export {
  DELETED_AT_ONCE_MAX,
  DELETED_LETTERS_FIELD,
  encodeDeleteLettersHeader,
  decodeDeleteLettersHeader,
  type LetterPlace,
  type DeleteLettersHeader,
} from './headers/extensions/delete-letters.ts';
export {
  CLIENT_LANGUAGE,
  BRIEF,
  encodeDiagnostics,
  decodeNodeReport,
  decodeMissingTopics,
  decodeGroupQueues,
  decodeOpenTransactions,
  jsonDecoder,
  type NodeReport,
  type RefusedSubscription,
  type Overload,
  type ShortWindow,
  type HeldKind,
  type Holding,
  type CertificateState,
  type GroupQueues,
  type HeldQueue,
  type MissedMessages,
  type OpenTransactions,
  type ListedTransaction,
} from './headers/extensions/diagnostics.ts';
export type { Backlogs, TopicBacklog } from './headers/extensions/backlogs.ts';
export {
  missedByTopic,
  missedInQueues,
  SUMMARY_TOPICS_MAX,
  encodeGroupSummaries,
  decodeGroupSummaries,
  type BrokerGroupSummary,
  type MissedInTopic,
  type GroupSummaryPage,
} from './headers/extensions/group-summaries.ts';
export {
  LEADERS_FACT,
  BY_OPERATOR,
  RESENT_LETTERS,
  decodeLeaderSightings,
  isAuditedChange,
  decodeNodeChanges,
  type LeaderSighting,
  type NodeChanges,
  type AuditedChange,
} from './headers/extensions/history.ts';
export {
  JUMP_KINDS,
  decodeJourney,
  type JourneyQuery,
  type Journey,
  type CopyPlace,
  type MessageCopy,
  type CopyWait,
  type JourneyGroup,
  type LimitsInForce,
  type HigherPriorities,
  type QueueReading,
  type CopyLease,
  type OffsetJump,
  type FilterVerdict,
} from './headers/extensions/journey.ts';
export {
  placeOfKey,
  KEYS_SWITCHING,
  keyMovedRemark,
  layoutInRemark,
  KEY_PARTNERS,
  KEY_GUARD_STATUS,
  KEY_QUESTION,
  KEY_ANSWER,
  type KeyLayout,
  type KeyGuardStatus,
  type KeyQuestion,
  type ToldFilter,
  type LimitShare,
  type LimitClaim,
  type LimitClaims,
  type DeduplicationPage,
  type KeyAnswer,
  type KeyProgress,
  type KeyWait,
} from './headers/extensions/key-layout.ts';
export {
  RESET_TARGETS_MAX,
  type ResetTarget,
  type LeaseReset,
  unfinishedText,
  encodeResetTargets,
  decodeResetTime,
  decodeResetTargets,
  encodeLeaseResets,
  decodeLeaseResets,
} from './headers/extensions/lease-reset.ts';
export {
  ENTRY_RECORDS_MAX,
  CLIENTS_FOUND_MAX,
  decodeEntryOfReplica,
  decodeFoundClients,
  type EntryPlace,
  type AppliedEntry,
  type EntryOfReplica,
  type FoundClient,
  type FoundClients,
} from './headers/extensions/lookups.ts';
export {
  isReplacedTerm,
  isRestoredTerm,
  laterMasterRefusal,
  laterMasterTerm,
  FIRST_START,
  isOtherClusterRefusal,
  otherClusterRefusal,
  RESTORE_ID,
  TERMS_OF_RESTORE,
} from './headers/extensions/master-term.ts';
export {
  PULL_BY_KEY,
  OFFSET_RANGES_MAX,
  encodeRanges,
  decodeRanges,
  mergedRanges,
  rangesOf,
  offsetsIn,
  type OffsetRange,
} from './headers/extensions/offset-ranges.ts';
export {
  PURGE_HEADER,
  PURGE_STATUS,
  type PurgeHeader,
  type PurgeStatus,
} from './headers/extensions/purge.ts';
export { RateHints, RateHintsByName } from './headers/extensions/rate-hints.ts';
export {
  RETIRING,
  MOVED_MAX,
  RETIREMENT_STATUS,
  TAKEN_TIMERS,
  MOVED_KEYS,
  MOVED_MESSAGES,
  RELEASED_MESSAGES,
  type RetirementStatus,
  type TakenTimers,
  type MovedMessages,
  type ReleasedMessages,
} from './headers/extensions/retirement.ts';
export {
  SCHEDULE_MESSAGE_BYTES_MAX,
  SCHEDULE_EVERY_MS,
  SCHEDULE_CATCH_UP_MS,
  SCHEDULE_MOVING,
  SCHEDULE_NOT_TAKEN,
  scheduleNameFault,
  SCHEDULE_CHANGE,
  SCHEDULE_PAGE,
  SCHEDULE_MOVE,
  type ScheduleDefinition,
  type ScheduleChange,
  type StoredSchedule,
  type TimingCheck,
  type SchedulePage,
  type ScheduleMove,
} from './headers/extensions/schedules.ts';
export {
  decodePage,
  decodePageRequest,
  encodePageRequest,
  GROUP_TABLE,
  joinTable,
  TOPIC_TABLE,
  type PagedTable,
  type PageRequest,
} from './headers/extensions/table-page.ts';
export { TASK_LOCK_MS, type TaskLockAnswer } from './headers/extensions/task-lock.ts';
export {
  TEST_CONTROL_FLAG,
  type TestState,
  type TimeSkip,
  type TestSubscription,
  type TestOrder,
  type ClientWork,
  type GroupAgenda,
  type TestAnswer,
} from './headers/extensions/test-control.ts';
export {
  DUE_WITHIN_MS,
  TIMERS_LISTED_MAX,
  decodeTimerList,
  type TimerEnding,
  type TimerList,
  type ListedTimer,
} from './headers/extensions/timers.ts';
export {
  TOPIC_DIGESTS,
  TOPIC_DIGESTS_CHARS_MAX,
  encodeTopicDigest,
  shareInDigest,
  type TopicShare,
} from './headers/extensions/topic-digest.ts';
export { MORE_TOPICS, ACCEPTS_PAGES } from './headers/extensions/topic-pages.ts';
export {
  TRAFFIC_STEP_MS,
  TRAFFIC_STEPS,
  decodeTrafficPoints,
  type TrafficFigures,
  type TrafficPoint,
  type ReplicaTrafficPoints,
} from './headers/extensions/traffic.ts';
export { WRITE_PROBE, WRITES_HEALTHY, WRITES_SLOW } from './headers/extensions/write-probe.ts';
export { peekCode, peekRequest, scanPullHeader, scanSendHeaderV2 } from './headers/hot-header.ts';
export { encodePushReplyHeader } from './headers/send/push-reply.ts';
export {
  OFFSET_ELSEWHERE,
  encodeSendDetails,
  decodeSendDetails,
  type SendDetails,
} from './headers/send/send-details.ts';
export {
  decodeSendHeader,
  decodeSendHeaderV2,
  decodeSendResponseHeader,
  DEFAULT_REGION,
  encodeSendHeaderV1,
  encodeSendHeaderV2,
  encodeSendResponseHeader,
  type SendHeader,
} from './headers/send/send-message.ts';
export { scanSendResponse, type ScannedSendResponse } from './headers/send/send-response-scan.ts';
export { sendResponseTemplate, sendResponseFields } from './headers/send/send-response-template.ts';
export {
  decodeCheckTransactionHeader,
  decodeEndTransactionHeader,
  encodeCheckTransactionHeader,
  encodeEndTransactionHeader,
  type CheckTransactionHeader,
  type EndTransactionHeader,
  type TransactionDecision,
} from './headers/send/transaction.ts';
export { encodeJavaJson, type JavaJsonStyle, type JsonText } from './json/java-json-writer.ts';
export { parseFastjson, type JsonObject } from './json/java-json.ts';
export { asJsonObject, jsonMembers } from './json/json-field.ts';
export { parsedJson, shape, type Shape } from './json/shape.ts';
export { decompressBody } from './message/body-compression.ts';
export {
  DeadLetterFailure,
  FAILURE_TEXT_MAX,
  failureText,
  type DeadLetterReason,
} from './message/dead-letter-failure.ts';
export { DeadLetterResend } from './message/dead-letter-resend.ts';
export { freeBuffer } from './message/free-buffer.ts';
export { encodeHostAddress, type HostAddress } from './message/host-address.ts';
export { JobProperty, priorityIn, deduplicationKeyFault } from './message/job-properties.ts';
export {
  encodeLeaseHandle,
  decodeLeaseHandle,
  IN_RETRY_TOPIC,
  type Lease,
  type LeaseHandle,
} from './message/lease-handle.ts';
export { decodeBatch, encodeBatch, countBatch, type BatchItem } from './message/message-batch.ts';
export {
  createOffsetMsgId,
  parseOffsetMsgId,
  UniqKeyGenerator,
  type OffsetMsgId,
} from './message/message-id.ts';
export { queueNumbersFromJson, type MessageQueue, type QueueNumber } from './message/message-queue.ts';
export {
  findProperty,
  locateRecord,
  measureRecord,
  patchOffsets,
  readRecord,
  readRecords,
  RECORD_BYTES_MIN,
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
  addReconsumeTimes,
  type MessageRecord,
  type RecordMeasure,
  type RecordParts,
  type RecordSpec,
} from './message/message-record.ts';
export {
  decodeProperties,
  encodeProperties,
  GROUP_LENGTH_MAX,
  javaStringHash,
  MessageProperty,
  NAME_END,
  NAME_END_BYTE,
  PROPERTIES_BYTES_MAX,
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
export { PropertyPairs, type PropertyChanges } from './message/property-pairs.ts';
export { decodeRecallHandle, encodeRecallHandle, type RecallHandle } from './message/recall-handle.ts';
export { decompressOnServer, reservedBody } from './message/reserved-body.ts';
export { FrameGate } from './net/frame-gate.ts';
export { freeClientPorts } from './net/free-ports.ts';
export { isFromThisMachine, isCrossSite, hostOfHeader } from './net/http-origin.ts';
export {
  ANSWERS_MIN,
  CHECK_INTERVAL_MS,
  GROUP_LIVENESS_MS,
  Liveness,
  MASTERLESS_FIELD,
  REMOTE_LIVENESS_MS,
} from './net/liveness.ts';
export {
  AFTER_LOST_OFFSET_QUERY,
  asksForStart,
  isOffsetAnswer,
  OFFSET_QUERY_HOLD_MS,
  OffsetQueries,
} from './net/offset-queries.ts';
export { plainHost } from './net/peer-address.ts';
export { probe, type ProbeEvents } from './net/probe.ts';
export { acceptProxied } from './net/proxied-socket.ts';
export { writeSignedProxyHeader } from './net/proxy-header.ts';
export { clientBytesOf, Reservations, type Reservation } from './net/reservations.ts';
export { PAST_DEADLINE, hasFixedTimeout, SendDeadlines } from './net/send-deadlines.ts';
export {
  SEND_WAIT_MS,
  SEND_WAIT_ADVICE,
  LONG_WAIT_BYTES_MAX,
  HELD_BACK_FLAG,
  SEND_WAIT_FIELD,
  SendPace,
} from './net/send-pace.ts';
export { busyResponseTo, isOnewaySend, isSendCode, LARGE_SEND_BYTES } from './net/shed-sends.ts';
export { listenOnce, reclaimPort, withPort } from './net/vip-channel.ts';
export { ClusterProofs, proveClusterSecret, type ProofRequester } from './security/cluster-proof.ts';
export { ClusterSecret, freshNonce, type Introduction } from './security/cluster-secret.ts';
export { gatewayGreeting, signAddresses } from './security/gateway-proof.ts';
export { allocateQueuesAveragely, allocateQueuesByCircle } from './topic/allocate-queues.ts';
export {
  givenOptions,
  collectOptions,
  readOptions,
  toFields,
  fromFields,
  changedOptions,
  encodeOptions,
  optionFaults,
  flagName,
  optionLabel,
  optionArgument,
  optionPhrase,
  optionFlags,
  type OptionTable,
  type OptionValues,
  type OptionFields,
  type OptionChanges,
  type GivenOption,
} from './topic/attribute-options.ts';
export {
  TOPIC_OPTIONS,
  TOPIC_ATTRIBUTES,
  GROUP_OPTIONS,
  FILTER_DIFFERENCES,
  MESSAGE_MODEL,
  isTemporaryGroup,
  REQUEST_MODE_PREFIX,
  GROUP_ATTRIBUTES,
  priorityFactorOf,
  filterWaitMsOf,
} from './topic/attribute-table.ts';
export { attributeFault, attributeNamed, isInRange, type OptionAttribute } from './topic/attribute.ts';
export {
  ACCEPTS_CHANGES,
  MASTER_AWAY,
  MASTER_NODE_ID,
  NODE_ID,
  ALL_TOPICS_NEEDED,
  CHANGES_SINCE,
  checkRegistrationBodyCrc,
  decodeBrokerIdentityHeader,
  decodeRegisterBrokerHeader,
  encodeBrokerIdentityHeader,
  encodeQueryDataVersionResponseHeader,
  encodeRegisterBrokerBody,
  encodeRegisterBrokerHeader,
  encodeRegisterBrokerResponseHeader,
  registrationBodyCrc,
  REMOVED_TOPICS,
} from './topic/broker-registration.ts';
export {
  decodeClusterInfo,
  encodeClusterInfo,
  joinClusterInfo,
  type ClusterInfo,
} from './topic/cluster-info.ts';
export {
  dataVersionToJson,
  decodeDataVersion,
  encodeDataVersion,
  sameDataVersion,
  type DataVersion,
} from './topic/data-version.ts';
export { TAG_EXPRESSION_LENGTH_MAX } from './topic/filter-limits.ts';
export {
  LIMITS_PREFIX,
  LIMIT_COUNT_MAX,
  RATE_PERIOD_MS,
  limitsFault,
  encodeLimits,
  limitsIn,
  allLimitsOf,
  shareOf,
  type GroupLimits,
  type DividedLimits,
} from './topic/group-limits.ts';
export { ONLY_CHECKS, WAS_NOWHERE, MissingTopics, type MissingTopic } from './topic/missing-topics.ts';
export { decodeRegisterBrokerBody, RegistrationReader } from './topic/registration-reader.ts';
export { RESERVE_TIME, reserveTimeMs, reserveTimeValue, reservedHours } from './topic/reserve-time.ts';
export {
  DEFAULT_DELAY_LEVELS_MS,
  newRetryPolicyFault,
  retryDelayMs,
  retryPolicyFault,
  type RetryPolicy,
} from './topic/retry-policy.ts';
export { queueOfShardingKey, queuesOfRoute, compareQueues } from './topic/route-queues.ts';
export {
  decodeDeleteGroupHeader,
  decodeSubscriptionGroup,
  decodeSubscriptionGroupList,
  decodeSubscriptionGroupTable,
  defaultSubscriptionGroup,
  encodeDeleteGroupHeader,
  encodeSubscriptionGroup,
  subscriptionGroupToJson,
  type SubscriptionGroupConfig,
} from './topic/subscription-group.ts';
export {
  ExpressionType,
  parseTagExpression,
  SUBSCRIBE_ALL,
  sqlSubscription,
  tagSubscription,
  type SubscriptionData,
  type TagExpression,
} from './topic/subscription.ts';
export { isSystemGroup, SYSTEM_GROUPS, TOOLS_GROUP } from './topic/system-groups.ts';
export {
  DLQ_TOPIC_PREFIX,
  dlqTopicOf,
  isRetryTopic,
  isSystemTopic,
  RETRY_TOPIC_PREFIX,
  retryTopicOf,
  SystemTopic,
} from './topic/system-topics.ts';
export {
  decodeTopicConfigList,
  decodeTopicConfigTable,
  plainTopic,
  topicConfigFromJson,
  topicConfigText,
  topicConfigToJson,
  TopicPerm,
  type TopicConfig,
} from './topic/topic-config.ts';
export {
  MESSAGE_TYPE,
  ADDED_LEVELS,
  MOVING_TO,
  PLACEMENT,
  DRAINING,
  DEDUPLICATION_WINDOW,
  DEDUPLICATION_WINDOW_MS_MAX,
  hasPriorities,
  addedLevels,
  withLevelQueues,
  priorityLevelsOf,
  lastLowestQueue,
  levelOfQueue,
  leavesFor,
  staysInOneBrokerGroup,
  routedWriteQueues,
  deduplicationWindowMs,
  deduplicationWindowValue,
} from './topic/topic-features.ts';
export {
  decodeTopicRoute,
  brokerDataText,
  encodeBrokerMemberGroup,
  encodeTopicRoute,
  joinTopicRoute,
  MASTER_ID,
  type BrokerData,
  type QueueData,
  type TopicRouteData,
} from './topic/topic-route.ts';
export {
  readBoolean,
  readInt,
  readLong,
  readOffset,
  readOptionalBoolean,
  readOptionalInt,
  readOptionalLong,
  readOptionalText,
  readText,
  type ExtFields,
} from './value/field.ts';
export { isAnyAddress, isLoopback } from './value/host-reach.ts';
export {
  decodeKvTable,
  decodeTopicList,
  encodeKvTable,
  encodeTopicList,
  joinTopicList,
  topicListPart,
} from './value/name-list.ts';
export { decodePropertiesText, decodeSettingChanges, encodePropertiesText } from './value/properties-text.ts';
export {
  COPIES_MAX,
  type StoreCopies,
  type CopyObstacle,
  type StoredCopies,
  type ResentMarks,
  STORE_COPIES,
  STORED_COPIES,
  RESENT_QUESTION,
  RESENT_MARKS,
} from './headers/extensions/copies.ts';
export {
  WANTS_FAILURES,
  type DeadRequest,
  encodeDeadRequest,
  decodeDeadRequest,
} from './message/dead-request.ts';
export { RecallByKey, type KeyRecallOutcome, readRecallOutcome } from './message/recall-by-key.ts';
export {
  REPLAY_PROPERTY,
  FINISHED_ASKED_MAX,
  type QueuedPlace,
  type FinishedQuery,
  encodeFinishedQuery,
  decodeFinishedQuery,
  type FinishedInQueue,
  type Finished,
  decodeFinished,
  REPLAY_HEADER,
} from './headers/extensions/replay.ts';
export {
  STEP_INPUT,
  FIND_COUNT_MAX,
  type FindMessagesHeader,
  decodeFindMessagesHeader,
  encodeFindMessagesHeader,
  encodeFindProgress,
  decodeFindProgress,
} from './headers/extensions/find-messages.ts';
