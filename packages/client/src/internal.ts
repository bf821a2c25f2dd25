/** For the other packages of LedgerMQ. Not part of the public API: anything here may change in any release. */
export { Administration } from './admin/administration.ts';
export * from './admin/gaps.ts';
export * from './admin/cluster.ts';
export * from './admin/topics/key-guards.ts';
export * from './admin/replicas/replica-answers.ts';
export * from './admin/messages/timers.ts';
export type * from './admin/explain/explainer.ts';
export * from './admin/concurrently.ts';
export * from './admin/errors.ts';
export * from './admin/messages/message-mover.ts';
export * from './admin/replicas/replica-states.ts';
export * from './admin/messages/stored-message.ts';
export { FOUND_MAX, TOPICS_PER_SEARCH, WAITING_TOPICS } from './admin/messages/messages.ts';
export { offsetAt, pull, pull as pullQueue, readQueue } from './admin/messages/queue-reader.ts';
export { ResendLock } from './admin/dead-letters/resend-lock.ts';
export type * from './admin/dead-letters/dead-letters.ts';
export {
  failedAt,
  failureLine,
  failureOf,
  hasConditions,
  meets,
  type LetterFilter,
} from './admin/dead-letters/letter-filter.ts';
export type * from './admin/groups/groups.ts';
export type * from './admin/groups/offsets.ts';
export type * from './admin/messages/queue-reader.ts';
export type * from './admin/topics/topics.ts';
export type { PurgeResult } from './admin/topics/purges.ts';
export type * from './admin/messages/transactions.ts';
export { AccessDeniedException } from './network/access-denied.ts';
export { asError, badOptions, MQBrokerException, MQError } from './errors.ts';
export { unlessRetiring } from './network/topic-growth.ts';
export { requireNames, type Names } from './options/option-names.ts';
export { portsWithTls } from './options/tls-option.ts';
export { queueKey } from './network/message-queue.ts';
export { messageFault } from './producer/outgoing-message.ts';
export * from './admin/groups/reset-effect.ts';
export { readResetPosition } from './admin/groups/reset-position.ts';
export * from './admin/groups/single-leases.ts';
export * from './admin/command-line.ts';
export { Users } from './admin/users.ts';
export { validOriginOf } from './admin/dead-letters/letter-origin.ts';
export * from './admin/topics/moving-schedules.ts';
export * from './admin/through-retirement.ts';
export * from './admin/topics/placement.ts';
export * from './admin/topics/topic-plan.ts';
export * from './admin/topics/topic-settings.ts';
export { describeSchedule, scheduleChangeOf } from './admin/topics/schedule-options.ts';
export type { ScheduleOnBroker } from './admin/topics/schedules.ts';
export { divideLimits, type LimitsDivision } from './admin/groups/group-limits.ts';
