export { masterOf, statusOf, waitForCatchUp, waitForMasters, waitForRoutes } from './cluster-state.ts';
export { freePortOfUp, portsOfUp } from './ports-of-up.ts';
export {
  clientOptions,
  createCluster,
  ensureTopic,
  PATIENT_FOLLOWERS,
  startCluster,
  type ClusterOptions,
  type TestCluster,
} from './test-cluster.ts';
