export { Broker } from './broker.ts';
export type { BrokerOptions, BrokerReady } from './broker.ts';
export type { BrokerStatus, FollowerStatus, GroupStatus } from './node/admin/broker-status.ts';
export { parseConfig } from './config/config.ts';
export type { BrokerConfig, GroupConfig, GroupMemberConfig, PeerConfig } from './config/config.ts';
export { BrokerError } from './errors.ts';
export type { BrokerErrorCode } from './errors.ts';
export type { ReplicaConfigChange } from './config/replica-config.ts';
export type { ServerLimits } from './remoting/server-limits.ts';
export { GroupServer } from './remoting/group-server.ts';
export type { GroupServerPorts, GroupServerStatus } from './remoting/group-server.ts';
export type {
  ConsumerOffsetsPort,
  GroupPort,
  Leadership,
  LeadershipPort,
  MessageProposer,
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
export type { DispatchConnection } from './remoting/dispatcher.ts';
export type { ClientConnection } from './service/common/caller.ts';
export { FORWARDED_FOR, LEADER_ADDRESS, NOT_LEADER } from './remoting/request/forwarded-fields.ts';
export type { MasterClient } from './remoting/master-client.ts';
export { GROUP_ADDRESS_FIELD, RAFT_TERM_FIELD } from './remoting/registration/registration-command.ts';
export type { LoggerFactory } from './node/admin/process-logger.ts';
export { ProcessLogger } from './node/admin/process-logger.ts';
export { RaftReplicaHost } from './node/raft-replica-host.ts';
export type { RaftReplicaHostPorts } from './node/raft-replica-host.ts';
export { GroupReplica } from './replica/replica.ts';
export { decodeReport } from './replica/peers/member-report.ts';
export type { ReplicaInspection } from './replica/replica-inspection.ts';
export { BrokerMachine } from './machine/machine.ts';
export { encodeCommandBatch } from './machine/command.ts';
export type { Command } from './machine/command.ts';
export { machineLimits } from './machine/machine-limits.ts';
export type { HostedReplica, ReplicaEvents, ReplicaHoldings } from './replica/hosted-replica.ts';
export type { ReplicaHost } from './node/replica-host.ts';
export type { TopicAnnouncer } from './service/topics/topic-auto-creation.ts';
export { quarantinedIn, type QuarantinedPiece } from './node/verification/quarantined-data.ts';
export { verifyFolder } from './node/verification/verify-folder.ts';
export type { VerifyFolderOptions } from './node/verification/verify-folder.ts';
export { verifyReplica } from './node/verification/verify-replica.ts';
export type { VerifyOptions, VerifyReport } from './node/verification/verify-replica.ts';
export type { Finding, StorePart, VerifyProgress } from './node/verification/findings.ts';
