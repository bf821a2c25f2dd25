// What only other LedgerMQ packages need. Any release may change it.
export { TOOLS_GROUP } from './topic/system-groups.ts';
export {
  ACTIVE_GROUPS,
  decodeAbsentQueues,
  decodeActiveGroups,
  encodeAbsentQueues,
  encodeActiveGroups,
  type AbsentQueues,
} from './headers/extensions/absent-queues.ts';
export { compareQueues } from './topic/route-queues.ts';
export { encodeCommandHead, isRepeated } from './frame/command.ts';
export { mayTakeAnyResponseForSuccess, takesAnyResponseForSuccess } from './frame/unchecked-response.ts';
export { GROUP_STARTED_AT } from './headers/consume/consumer-offset.ts';
export { SEARCH_AGO_MS } from './headers/consume/queue-offset.ts';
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
export { countBatch } from './message/message-batch.ts';
export { splitFrame } from './frame/frame.ts';
export { isInReadBuffer } from './frame/read-buffer.ts';
export { pullResponseTemplate, type PullOffsets } from './headers/consume/pull-response-template.ts';
export * from './headers/admin/client-configuration.ts';
export { grpcClaimOf, grpcSignatureFields } from './access/grpc-signature.ts';
export { PropertyPairs, type PropertyChanges } from './message/property-pairs.ts';
export {
  ANSWERS_MIN,
  CHECK_INTERVAL_MS,
  GROUP_LIVENESS_MS,
  Liveness,
  MASTERLESS_FIELD,
  REMOTE_LIVENESS_MS,
} from './net/liveness.ts';
export { probe, type ProbeEvents } from './net/probe.ts';
export {
  AFTER_LOST_OFFSET_QUERY,
  asksForStart,
  isOffsetAnswer,
  OFFSET_QUERY_HOLD_MS,
  OffsetQueries,
} from './net/offset-queries.ts';
export { BROKER_REQUESTS, brokerRequest } from './frame/broker-requests.ts';
export { earlierAttemptsFlag, earlierAttemptsOf } from './frame/earlier-attempts.ts';
export { FailedRequests, RELAY_NOTE_FLAG, relayNoteOf, withRelayNote } from './frame/relay-note.ts';
export { canGoStale } from './frame/request-descriptor.ts';
export {
  CLIENT_EPOCH,
  STALE_EPOCH,
  decodeClientEpoch,
  encodeClientEpoch,
} from './headers/extensions/client-epoch.ts';
export type { BrokerRequest, BrokerRequestName } from './frame/broker-requests.ts';
export {
  isExecuted,
  isUnknownOutcome,
  NOT_LEADER,
  NOT_REPEATABLE,
  unknownOutcomeRemark,
} from './frame/outcome.ts';
export type { MasterNeed } from './frame/request-descriptor.ts';
export { sendResponseFields } from './headers/send/send-response-template.ts';
export { isHostPort, joinHostPort, normalHostPort, splitHostPort } from '@ledgermq/platform/internal';
export {
  decodeAssignmentQuery,
  encodeAssignments,
  type AssignmentQuery,
} from './headers/consume/query-assignment.ts';
export {
  decodePage,
  decodePageRequest,
  encodePageRequest,
  GROUP_TABLE,
  joinTable,
  TOPIC_TABLE,
} from './headers/extensions/table-page.ts';
export type { PagedTable, PageRequest } from './headers/extensions/table-page.ts';
export { allocateQueuesAveragely, allocateQueuesByCircle } from './topic/allocate-queues.ts';
export * from './topic/reserve-time.ts';
export * from './headers/extensions/retirement.ts';
export { listenOnce, reclaimPort, withPort } from './net/vip-channel.ts';
export { freeClientPorts } from './net/free-ports.ts';
export { joinProducerTable, producerGroupText } from './headers/admin/client-connections.ts';
export { subscriptionGroupToJson } from './topic/subscription-group.ts';
export { gatewayGreeting, signAddresses } from './security/gateway-proof.ts';
export { acceptProxied } from './net/proxied-socket.ts';
export { plainHost } from './net/peer-address.ts';
export type { PlacedClient } from './net/client-places.ts';
export { writeSignedProxyHeader } from './net/proxy-header.ts';
export * from './access/user-bodies.ts';
export { decodeAccessRefusal, encodeAccessRefusal, type AccessRefusal } from './access/access-refusal.ts';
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
export { NAMESRV_REQUESTS, type NamesrvRequest, type NamesrvRequestCode } from './frame/namesrv-requests.ts';
export type { Need, NeededAction, Needs } from './frame/request-needs.ts';
export { HANDOVER_GROUP_SUFFIX, LOCK_HOLDER } from './headers/consume/lock-queues.ts';
export { busyResponseTo, isOnewaySend, isSendCode, LARGE_SEND_BYTES } from './net/shed-sends.ts';
export * from './net/send-deadlines.ts';
export * from './net/send-pace.ts';
export * from './net/http-origin.ts';
export * from './headers/admin/cluster-view.ts';
export * from './headers/admin/copy-rule.ts';
export type * from './headers/admin/node-status.ts';
export * from './headers/extensions/group-summaries.ts';
export { parsedJson, shape, type Shape } from './json/shape.ts';
export * from './headers/details.ts';
export * from './headers/extensions/diagnostics.ts';
export * from './topic/missing-topics.ts';
export { TAG_EXPRESSION_LENGTH_MAX } from './topic/filter-limits.ts';
export * from './headers/extensions/lease-reset.ts';
export * from './headers/extensions/history.ts';
export * from './headers/extensions/journey.ts';
export * from './headers/extensions/key-layout.ts';
export * from './headers/extensions/lookups.ts';
export * from './headers/extensions/offset-ranges.ts';
export * from './headers/extensions/capacities.ts';
export * from './headers/extensions/topic-digest.ts';
export * from './headers/extensions/topic-pages.ts';
export * from './headers/extensions/traffic.ts';
export * from './headers/extensions/timers.ts';
export { knownLanguage } from './frame/language.ts';
export * from './headers/extensions/delete-letters.ts';
export * from './headers/extensions/purge.ts';
export { freeBuffer } from './message/free-buffer.ts';
export { decompressOnServer, reservedBody } from './message/reserved-body.ts';
export { FrameGate } from './net/frame-gate.ts';
export { clientBytesOf, Reservations, type Reservation } from './net/reservations.ts';
export * from './message/dead-letter-failure.ts';
export * from './message/lease-handle.ts';
export * from './headers/consume/receive-messages.ts';
export * from './headers/consume/settle-leases.ts';
export { addReconsumeTimes } from './message/message-record.ts';
export * from './headers/consume/pop.ts';
export * from './headers/consume/request-mode.ts';
export * from './headers/extensions/task-lock.ts';
export * from './topic/topic-features.ts';
export { attributeFault, attributeNamed, isInRange } from './topic/attribute.ts';
export type { OptionAttribute } from './topic/attribute.ts';
export * from './topic/attribute-table.ts';
export * from './topic/attribute-options.ts';
export * from './message/job-properties.ts';
export * from './headers/send/send-details.ts';
export * from './headers/consume/acknowledge-and-send.ts';
export * from './headers/extensions/schedules.ts';
export { RateHints, RateHintsByName } from './headers/extensions/rate-hints.ts';
export * from './topic/group-limits.ts';
export * from './headers/extensions/test-control.ts';
export * from './headers/extensions/write-probe.ts';
