/** For the other packages of LedgerMQ. Not part of the public API: anything here may change in any release. */
export { featuresOf, type TopicFeatures, type TopicSettings } from '@ledgermq/client/internal';
export { parseAddresses } from './admin-ports/addresses.ts';
export { AdminPorts, type AdminPortOptions, type AdminTransport } from './admin-ports/admin-ports.ts';
export { authorizationFor } from './admin-ports/authorization.ts';
export { readClusterState, readSettledState, changeCluster } from './admin-ports/cluster-state.ts';
export { redundancyLost, changeMembership, lagOf } from './admin-ports/membership.ts';
export { probesWith } from './admin-ports/probes.ts';
export { addBrokerGroup, spreadTopics } from './brokers/add.ts';
export type { GroupWishes } from './brokers/plans.ts';
export { changeRetention } from './brokers/retention.ts';
export { retireBrokerGroup, cancelRetirement, type RetireChoice } from './brokers/retire.ts';
export type { ScalingAccess } from './brokers/scaling.ts';
export type { TopicChoice } from './brokers/spread.ts';
export { deleteLetters } from './dead-letters/deletion.ts';
export { resendLetters, type ResendCounts } from './dead-letters/resending.ts';
export { checkAvailability, hasFixedMaster } from './doctor/availability.ts';
export { checkGroup } from './doctor/consumers.ts';
export { diagnose, worstFirst, type Diagnosis } from './doctor/diagnose.ts';
export type { NodeCondition, Probes } from './doctor/facts.ts';
export { SEVERITIES, type Severity, type Check, type Finding } from './doctor/finding.ts';
export { withGatewayConfirmed } from './doctor/gather-gateway.ts';
export { withStartingNodes } from './doctor/gather-starting.ts';
export { gatherFacts } from './doctor/gather.ts';
export { checkKnownCluster } from './doctor/nodes.ts';
export {
  CommandError,
  UsageError,
  ForbiddenError,
  BusyError,
  GrownError,
  IncompleteError,
  UnconsumedError,
} from './errors.ts';
export { deleteGroup } from './groups/delete-group.ts';
export { dropFilter, type DroppedFilter } from './groups/drop-filter.ts';
export { dropTopic, type DroppedTopic } from './groups/drop-topic.ts';
export {
  deliverySettingsOf,
  rateText,
  limitsText,
  type Rate,
  type LimitChange,
} from './groups/group-limits.ts';
export { createGroup, updateGroup, type GroupUpdate } from './groups/put-group.ts';
export { resetGroup, type ResetFacts } from './groups/reset-group.ts';
export { keepKeyOrder } from './key-order/keep-order.ts';
export { planQueueChange } from './key-order/queue-change.ts';
export { brokersLock, topicLock, membersLock } from './locks/locks.ts';
export { BodyText, jsonPieces } from './messages/body-text.ts';
export { endWait, type WaitEnding } from './messages/end-wait.ts';
export { isJobProperty, jobFieldsOf, type JobFields } from './messages/job-fields.ts';
export { messageJson, letterJson } from './messages/message-json.ts';
export { QueueFollower, type Rewind, type FollowOptions } from './messages/queue-follower.ts';
export { isMsSince1970 } from './messages/stored-time.ts';
export { remaindersOf, topicCounts, type TopicCount } from './migration/account.ts';
export { findingsOf } from './migration/findings.ts';
export { Migration } from './migration/migration.ts';
export { isRouted } from './migration/moves.ts';
export { rocketMQFailure } from './migration/side.ts';
export {
  newState,
  turned,
  withChoices,
  StateFile,
  type Direction,
  type MigrationState,
} from './migration/state.ts';
export { Steps } from './migration/steps.ts';
export { startMigration, finishMigration, detachMigration, rollBackMigration } from './migration/tasks.ts';
export { changeMembers, type MemberChoice } from './nodes/members.ts';
export { changeMode } from './nodes/mode.ts';
export {
  addNodes,
  replaceNode,
  removeNodes,
  drainNode,
  resumeNode,
  type NodeAccess,
  type NodeTask,
} from './nodes/node-changes.ts';
export { overviewOf, rowsOf, type NodeRow } from './nodes/overview.ts';
export { transferMaster } from './nodes/transfer.ts';
export { finalizeUpgrade } from './nodes/upgrade.ts';
export { TASK_GRANTS, type Grants } from './permissions/task-grants.ts';
export { promoteChange } from './recovery/promote.ts';
export { recoverChange } from './recovery/recover.ts';
export {
  setSchedule,
  pauseSchedule,
  deleteSchedule,
  type ScheduleName,
} from './schedules/schedule-changes.ts';
export {
  scheduleSummary,
  scheduledMessageOf,
  timingText,
  listSchedules,
  requireSchedule,
  type ScheduleSummary,
} from './schedules/schedule-summary.ts';
export { refusingBacklogs } from './survey/backlogs.ts';
export { recentChanges, mentions, type ClusterChange } from './survey/changes.ts';
export { knownCluster, unregisteredBrokers, type KnownCluster } from './survey/cluster-survey.ts';
export { electionsOf } from './survey/elections.ts';
export {
  groupActivity,
  detailedGroupActivity,
  isStuck,
  blocksKeys,
  subscribedQueues,
  dividesQueues,
  hasConsumers,
  nextMessageOf,
  type GroupQueue,
  type GroupActivity,
} from './survey/group-activity.ts';
export { settingsInForce } from './survey/group-settings.ts';
export { groupSummariesOn, joinedSummaries, type GroupSummary } from './survey/group-summaries.ts';
export { clientsOn, entryOnReplicas } from './survey/lookups.ts';
export type { DescribedTask, DescribedChange } from './task/described-task.ts';
export { execute, type Change, type Lock, type Observer } from './task/execute.ts';
export { reachOf, onlyClusterOf } from './task/on-brokers.ts';
export type { Progress, Step, Task } from './task/task.ts';
export { createTopic } from './topics/create-topic.ts';
export { deleteTopic } from './topics/delete-topic.ts';
export { withPriorities } from './topics/priority-levels.ts';
export { purgeTopic } from './topics/purge-topic.ts';
export { featureWords } from './topics/topic-features.ts';
export { QUEUES_PER_BROKER, placeJson, shapeOf, permText } from './topics/topic-settings.ts';
export { unlessDenied } from './topics/topic-usage.ts';
export { updateTopic } from './topics/update-topic.ts';
export {
  grantEntries,
  revokeEntries,
  revokeAll,
  userWithPolicies,
  decisionText,
  type AclTask,
} from './users/acl-changes.ts';
export { addUser, updateUser, rotateSecret, deleteUser } from './users/user-changes.ts';
export { cancelByKey } from './messages/cancel-by-key.ts';
export { replayGroup } from './groups/replay-group.ts';
