export type { GroupMode, NodeStatus, ReplicaStatus } from '@ledgermq/protocol';
export { adminRequest, type AdminRequestOptions } from './admin-request.ts';
export { ClusterError } from './errors.ts';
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
  type ClusterLayout,
  type NodeLayout,
} from './layout/cluster-layout.ts';
export { firstModeOf, firstSizeOf } from './layout/cluster-shape.ts';
export { LocalCluster, layoutOnFreePorts, type LocalClusterOptions, type LocalTls } from './local-cluster.ts';
export { fetchClusterStatus, fetchNodeStatus, findLeader } from './node-status.ts';
export { findPortOwner } from './processes/port-owner.ts';
export { cpuSeconds } from './processes/process-stat.ts';
export { ServerProcess } from './processes/server-process.ts';
export { createCertificates, type CertificateFiles } from './security/certificates.ts';
export { hadAccessControl } from './security/cluster-secrets.ts';
export { createDeploymentSecrets } from './security/deployment-secrets.ts';
