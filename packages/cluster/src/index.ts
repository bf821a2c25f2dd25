export {
  addressesOf,
  fixedPorts,
  portsFrom,
  grpcPortFrom,
  consolePortFrom,
  layoutCluster,
  namesrvName,
  nodeName,
  GROUP_MODES,
  GROUPS_MAX,
  NODES_MAX,
  type ClusterLayout,
  type GroupLayout,
  type LayoutOptions,
  type NodeLayout,
  type PortPicker,
  type PortRole,
} from './layout/cluster-layout.ts';
export { adminRequest, type AdminRequestOptions } from './admin-request.ts';
export { createCertificates, type CertificateFiles } from './security/certificates.ts';
export { hadAccessControl } from './security/cluster-secrets.ts';
export {
  createDeploymentSecrets,
  type DeploymentSecrets,
  type DeploymentSecretsOptions,
} from './security/deployment-secrets.ts';
export { firstModeOf, firstSizeOf } from './layout/cluster-shape.ts';
export { LocalCluster, layoutOnFreePorts, type LocalClusterOptions, type LocalTls } from './local-cluster.ts';
export { fetchClusterStatus, fetchNodeStatus, findLeader } from './node-status.ts';
export type { FollowerLag, GroupMode, NodeStatus, ReplicaStatus } from '@ledgermq/protocol/internal';
export { findPortOwner, type PortOwner } from './processes/port-owner.ts';
export { cpuSeconds } from './processes/process-stat.ts';
export { ServerProcess, type ServerProcessOptions } from './processes/server-process.ts';
export { ClusterError, type ClusterErrorCode } from './errors.ts';
