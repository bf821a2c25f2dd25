/// <reference types="node" preserve="true" />
export {
  startTestCluster,
  type DrainOptions,
  type TestCluster,
  type TestClusterOptions,
} from './test-cluster.ts';
