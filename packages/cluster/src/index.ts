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
  type GroupMode,
  type LayoutOptions,
  type NodeLayout,
  type PortPicker,
  type PortRole,
} from './cluster-layout.ts';
export { adminRequest, type AdminRequestOptions } from './admin-request.ts';
export { createCertificates, type CertificateFiles } from './certificates.ts';
export { hadAccessControl } from './cluster-secrets.ts';
export {
  createDeploymentSecrets,
  type DeploymentSecrets,
  type DeploymentSecretsOptions,
} from './deployment-secrets.ts';
export { firstModeOf } from './cluster-shape.ts';
export { LocalCluster, layoutOnFreePorts, type LocalClusterOptions, type LocalTls } from './local-cluster.ts';
export {
  fetchClusterStatus,
  fetchNodeStatus,
  findLeader,
  type FollowerLag,
  type NodeStatus,
  type ReplicaStatus,
} from './node-status.ts';
export { findPortOwner, type PortOwner } from './port-owner.ts';
export { cpuSeconds } from './process-time.ts';
export { HEAP_GROWTH_FLAG, ServerProcess, type ServerProcessOptions } from './server-process.ts';
export { ClusterError, type ClusterErrorCode } from './errors.ts';
export * from './deprecated.ts';
