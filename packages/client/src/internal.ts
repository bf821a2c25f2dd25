/** For the other packages of LedgerMQ. Not part of the public API: anything here may change in any release. */
export { Administration } from './admin/administration.ts';
export { ELECTION_MS, Cluster, brokersOf, type Brokers, type BrokerSelection } from './admin/cluster.ts';
export { operand, ledgermq, type Operand } from './admin/command-line.ts';
export { concurrently, mapConcurrently, onEach } from './admin/concurrently.ts';
export type {
  GroupLetters,
  CheckedLetter,
  LetterSelection,
  ResendOptions,
  ResendResult,
} from './admin/dead-letters/dead-letters.ts';
export {
  failedAt,
  failureLine,
  failureOf,
  hasConditions,
  meets,
  type LetterFilter,
} from './admin/dead-letters/letter-filter.ts';
export { validOriginOf } from './admin/dead-letters/letter-origin.ts';
export { ResendLock } from './admin/dead-letters/resend-lock.ts';
export { NotFoundError, NoResponseError, refusalBy, isUnknownRequest, problemOf } from './admin/errors.ts';
export { Gaps, type Gap, type TimeLimit } from './admin/gaps.ts';
export { divideLimits, type LimitsDivision } from './admin/groups/group-limits.ts';
export type { GroupOnBroker, GroupChanges } from './admin/groups/groups.ts';
export type { TopicProgress, QueueProgress, Reset, QueueReset } from './admin/groups/offsets.ts';
export { resetTotals, resetWords, type ResetTotals } from './admin/groups/reset-effect.ts';
export { readResetPosition } from './admin/groups/reset-position.ts';
export { receiveFrom, releaseAt, settleAt, type LeasedTopic } from './admin/groups/single-leases.ts';
export { MessageMover, type LetterReaders } from './admin/messages/message-mover.ts';
export { TOPICS_PER_SEARCH, WAITING_TOPICS } from './admin/messages/messages.ts';
export { looksLikeId } from './admin/explain/words.ts';
export { TIMELINE_LIMIT, TIMELINE_LIMIT_MAX } from './admin/timeline/timelines.ts';
export {
  offsetAt,
  pull,
  pull as pullQueue,
  readQueue,
  type MessageFilter,
  type QueuePosition,
  type QueueRange,
  type ReadOptions,
  type Pulled,
} from './admin/messages/queue-reader.ts';
export {
  storedMessage,
  ownProperties,
  isOwnProperty,
  sentTopicOf,
  originTopicOf,
  retriedGroupOf,
  type StoredMessage,
} from './admin/messages/stored-message.ts';
export type { OpenTransaction, TransactionSummary } from './admin/messages/transactions.ts';
export {
  askReplicas,
  isMeaningfulHere,
  type Silent,
  type ReplicaAnswers,
} from './admin/replicas/replica-answers.ts';
export {
  brokerStates,
  brokerState,
  brokerStateOf,
  type ReplicaState,
  type BrokerState,
  type SetAsideMessage,
} from './admin/replicas/replica-states.ts';
export { releaseGap } from './admin/replicas/upgrade-state.ts';
export { throughRetirement } from './admin/through-retirement.ts';
export {
  GUARD_PATIENCE_MS,
  guardStatus,
  laggingRisks,
  putGuard,
  arePartners,
} from './admin/topics/key-guards.ts';
export { moveSchedules } from './admin/topics/moving-schedules.ts';
export { brokerGroupFor, withoutRetiring, homesOf } from './admin/topics/placement.ts';
export type { PurgeResult } from './admin/topics/purges.ts';
export { describeSchedule, scheduleChangeOf } from './admin/topics/schedule-options.ts';
export type { ScheduleOnBroker } from './admin/topics/schedules.ts';
export {
  planTopic,
  beginsInOneGroup,
  withoutFixedAttributes,
  type TopicWrite,
  type TopicPlan,
} from './admin/topics/topic-plan.ts';
export {
  featuresOf,
  gainsFromOneGroup,
  acceptsSpread,
  needsOneBrokerGroup,
  asksForOneGroup,
  requireValidSettings,
  type TopicSettings,
  type TopicFeatures,
} from './admin/topics/topic-settings.ts';
export type { TopicOnBroker, DetailedTopicStats } from './admin/topics/topics.ts';
export { Users } from './admin/users.ts';
export { asError, badOptions, MQBrokerException, MQError } from './errors.ts';
export { AccessDeniedException } from './network/access-denied.ts';
export { queueKey } from './network/message-queue.ts';
export { isRecord, requireNames, type Names } from './options/option-names.ts';
export { portsWithTls } from './options/tls-option.ts';
export { messageFault } from './producer/outgoing-message.ts';
export { refusesBacklog } from './producer/send-answer.ts';
export { type PreparedSend, prepareSend, sendWithId } from './producer/prepared-send.ts';
export type { TopicRoute } from './network/route-cache.ts';
export { readReplay, type Replay, type ReplayResult } from './admin/groups/replay-options.ts';
export { COUNTED_AS } from './admin/dead-letters/dead-letters.ts';
export { NOT_READABLE } from './admin/messages/key-finder.ts';
export { hasKey, type TimelineView } from './admin/timeline/timeline-copy.ts';
