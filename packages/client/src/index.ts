/// <reference types="node" preserve="true" />
export {
  DefaultMQAdmin,
  DefaultMQAdmin as Admin,
  type AdminOptions,
  type DryRunOptions,
  type EnsureGroupOptions,
  type GroupDescription,
  type GroupLag,
  type QueueLag,
  type ResetPosition,
  type TopicDescription,
  type ExplainOptions,
} from './admin/admin.ts';
export type { EnsureTopicOptions } from './admin/topics/ensure-topic.ts';
export type { PurgeResult } from './admin/topics/purges.ts';
export type {
  ScheduledDetails,
  ScheduleDescription,
  ScheduleOptions,
} from './admin/topics/schedule-options.ts';
export type { Explanation, JourneyStep, MessageState } from './admin/explain/explanation.ts';

export { DefaultMQProducer, DefaultMQProducer as Producer } from './producer/producer.ts';
export type { ProducerOptions, SendOptions } from './producer/producer-options.ts';
export type { MessageDetails, MessageInit, ValueInit } from './producer/outgoing-message.ts';
export type { MessageQueueSelector } from './producer/queue-selector.ts';
export type { SendResult } from './producer/pending-send.ts';
export type { SendListError } from './producer/list-results.ts';
export type { RecallKey, RecallOutcome } from './producer/recall-by-key.ts';
export type { ReplyInit } from './producer/request-reply.ts';
export type { SendStatus } from './producer/send-answer.ts';
export { TransactionMQProducer } from './producer/transaction-producer.ts';
export type {
  LocalTransactionState,
  TransactionListener,
  TransactionSendResult,
} from './producer/transaction-producer.ts';
export type { BatchLimits } from './producer/turn-batcher.ts';

export { Worker } from './leases/worker.ts';
export type { WorkerContext, WorkerHandler } from './leases/worker-context.ts';
export { SimpleConsumer, type ReceiveOptions } from './leases/simple-consumer.ts';
export type { LeasedMessage } from './leases/leased-message.ts';
export type { LeaseEvents, LeaseOptions, WorkerOptions } from './leases/lease-options.ts';

export { DefaultMQPushConsumer, DefaultMQPushConsumer as Consumer } from './consumer/push-consumer.ts';
export type { SubscribeOptions } from './consumer/subscribe-arguments.ts';
export type { ConsumeFromWhere, ConsumerOptions, PushConsumerOptions } from './consumer/consumer-options.ts';
export type { ConsumeOrder } from './consumer/consume-work.ts';
export type { ConsumerEvents } from './consumer/consumer-events.ts';
export type { ConsumerHealth, HealthCause, HealthState } from './health/consumer-health.ts';
export { DefaultLitePullConsumer, type SeekPosition } from './consumer/lite-pull-consumer.ts';
export type { LitePullConsumerOptions } from './consumer/lite-pull-options.ts';
export { UnrecoverableError } from './consumer/failure.ts';
export type {
  ConsumeContext,
  ConsumeOrderlyStatus,
  ConsumeStatus,
  MessageHandler,
  MessageListenerConcurrently,
  MessageListenerOrderly,
  RetryAfter,
  ThrottleFor,
} from './consumer/message-listener.ts';
export { MessageSelector } from './consumer/message-selector.ts';
export {
  allocateQueuesAveragely,
  allocateQueuesByCircle,
  allocateQueuesByHash,
  type AllocateMessageQueueStrategy,
} from './consumer/allocate-queues.ts';

export type { MessageExt } from './message/message-ext.ts';
export type { FromJson } from './message/exact-json.ts';
export { json, text, topic, type Codec, type Topic } from './message/topic.ts';

export type { ClientOptions, Logger, ShutdownOptions, StartOptions } from './options/config.ts';
export { AccessDeniedException, type MissingPermission } from './network/access-denied.ts';
export type { Credentials, GroupLimits } from '@ledgermq/protocol';
export type { OpenTelemetry } from './options/telemetry.ts';
export type { TlsOptions } from '@ledgermq/protocol/net';
export type { MessageQueue, RetryPolicy } from '@ledgermq/protocol';
export {
  DeadLetterException,
  MQBrokerException,
  MQClientException,
  MQError,
  RemotingConnectException,
  RemotingTimeoutException,
  RemotingTooMuchRequestException,
  TlsException,
} from './errors.ts';
export type { MQErrorCode, MQErrorDetails, SendAttempt, SendOutcome } from './errors.ts';
export type {
  Timeline,
  TimelineGroup,
  TimelineMessage,
  TimelineOptions,
} from './admin/timeline/timeline-types.ts';
export type { ResetOptions } from './admin/groups/reset-options.ts';
export type { ReplayOptions, ReplayResult } from './admin/groups/replay-options.ts';
export type {
  CorrectionOptions,
  DeadLetterCorrection,
  DeadLetterDeletion,
  DeadLetterDescription,
  DeadLetterFilter,
  DeadLetterQuery,
  DeadLetterResendOptions,
  DeadLetterResendResult,
  DeadLetterSelection,
} from './admin/dead-letters/letter-types.ts';
