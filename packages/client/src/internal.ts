/** For the other packages of LedgerMQ. Not part of the public API: anything here may change in any release. */
export { Administration } from './admin/administration.ts';
export * from './admin/broker-asking.ts';
export * from './admin/changes.ts';
export * from './admin/cluster.ts';
export * from './admin/elections.ts';
export { askReplicas, type ReplicaAnswers } from './admin/replica-answers.ts';
export * from './admin/timers.ts';
export type * from './admin/explain/explainer.ts';
export * from './admin/concurrently.ts';
export * from './admin/errors.ts';
export * from './admin/lookups.ts';
export * from './admin/message-json.ts';
export * from './admin/message-mover.ts';
export * from './admin/queue-follower.ts';
export * from './admin/replica-states.ts';
export * from './admin/stored-message.ts';
export { FOUND_MAX } from './admin/messages.ts';
export { offsetAt, pull as pullQueue, readQueue } from './admin/queue-reader.ts';
export { ResendLock } from './admin/resend-lock.ts';
export type * from './admin/dead-letters.ts';
export {
  failedAt,
  failureLine,
  failureOf,
  hasConditions,
  meets,
  type LetterFilter,
} from './admin/letter-filter.ts';
export type * from './admin/groups.ts';
export type * from './admin/offsets.ts';
export type * from './admin/queue-reader.ts';
export type * from './admin/topics.ts';
export type * from './admin/transactions.ts';
export { AccessDeniedException } from './network/access-denied.ts';
export { asError, MQError } from './network/errors.ts';
export { groupBy } from './network/group-by.ts';
export { unlessRetiring } from './network/topic-growth.ts';
export { portsWithTls } from './network/tls-option.ts';
export { queueKey } from './network/message-queue.ts';
export { messageFault } from './producer/outgoing-message.ts';
export * from './admin/doctor/diagnose.ts';
export * from './admin/doctor/finding.ts';
export * from './admin/doctor/gather.ts';
export * from './admin/group-activity.ts';
export * from './admin/group-summaries.ts';
export * from './admin/reset-effect.ts';
export * from './admin/single-leases.ts';
export { counted } from './admin/doctor/words.ts';
export { withGatewayConfirmed } from './admin/doctor/gather-gateway.ts';
export { checkAvailability, hasFixedMaster } from './admin/doctor/availability.ts';
export { checkGroup } from './admin/doctor/consumers.ts';
export { problemOf } from './admin/doctor/asking.ts';
export type * from './admin/doctor/facts.ts';
export * from './admin/cluster-survey.ts';
export { checkKnownCluster } from './admin/doctor/nodes.ts';
