export { Broker } from './broker.ts';
export type { BrokerOptions, BrokerReady } from './broker.ts';
export type { BrokerStatus, FollowerStatus, GroupStatus } from './admin/broker-status.ts';
export { parseConfig } from './config/config.ts';
export type { BrokerConfig, GroupConfig, GroupMemberConfig, PeerConfig } from './config/config.ts';
export { BrokerError } from './errors.ts';
export type { BrokerErrorCode } from './errors.ts';
export type { ReplicaConfigChange } from './config/replica-config.ts';
export type { ServerLimits } from './server/server-limits.ts';
export { GroupServer } from './server/group-server.ts';
export type { GroupServerPorts, GroupServerStatus } from './server/group-server.ts';
export type {
  ConfigurationProposer,
  ConsumerOffsetsPort,
  GroupPort,
  Leadership,
  LeadershipPort,
  MessageProposer,
  OffsetProposer,
  QueueBounds,
  QueueRead,
  QueueReader,
  ReadLimits,
  KeyLookup,
  KeyLookupResult,
  KeyReader,
  RecordReader,
  RecordWriter,
  SubscriptionGroupsPort,
  SubscriptionGroupView,
  TimeReader,
  TopicsPort,
} from './replica/group-port.ts';
export type { DispatchConnection } from './server/dispatcher.ts';
export type { ClientConnection } from './clients/caller.ts';
export { FORWARDED_FOR, LEADER_ADDRESS, NOT_LEADER } from './request/forwarded-fields.ts';
export type { MasterClient } from './server/master-client.ts';
export { GROUP_ADDRESS_FIELD, RAFT_TERM_FIELD } from './namesrv/registration-command.ts';
export type { LoggerFactory } from './admin/process-logger.ts';
export { ProcessLogger } from './admin/process-logger.ts';
export { RaftReplicaHost } from './node/raft-replica-host.ts';
export type { RaftReplicaHostPorts } from './node/raft-replica-host.ts';
export { GroupReplica } from './replica/replica.ts';
export { decodeReport } from './replica/peers/member-report.ts';
export type { ReplicaInspection } from './replica/replica-inspection.ts';
export { BrokerMachine } from './machine/machine.ts';
export { ClusterVersion } from './machine/cluster-version.ts';
export { encodeCommandBatch } from './machine/command.ts';
export type { Command } from './machine/command.ts';
export { machineLimits } from './machine/machine-limits.ts';
export type { HostedReplica, ReplicaEvents, ReplicaHoldings } from './replica/hosted-replica.ts';
export type { ReplicaHost } from './node/replica-host.ts';
export type { TopicAnnouncer } from './metadata/topic-auto-creation.ts';
export { quarantinedIn, type QuarantinedPiece } from './verification/quarantined-data.ts';
export { verifyFolder } from './verification/verify-folder.ts';
export type { VerifyFolderOptions } from './verification/verify-folder.ts';
export { verifyReplica } from './verification/verify-replica.ts';
export type { VerifyOptions, VerifyReport } from './verification/verify-replica.ts';
export type { Finding, StorePart, VerifyProgress } from './verification/findings.ts';
