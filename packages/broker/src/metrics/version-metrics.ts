import { Gauge, type Registry } from 'prom-client';
import { ClusterVersion } from '../machine/cluster-version.ts';
import { RELEASE } from './release.ts';
import { LABELS, NODE_LABELS } from './metric-labels.ts';

export interface VersionSources {
  readonly cluster: string;
  readonly nodeId: string;
  readonly clusterVersions?: () => readonly {
    readonly brokerName: string;
    readonly clusterVersion: number;
  }[];
}

/** The release of a node, the cluster version that it supports, and those in force in its groups. */
export function addVersionMetrics(
  registry: Registry,
  { cluster, nodeId, clusterVersions }: VersionSources,
): void {
  const node = { cluster, node_type: 'broker', node_id: nodeId };
  const registers = [registry];
  new Gauge({
    name: 'ledgermq_build_info',
    help: 'Is 1; the label says which release the node runs.',
    labelNames: [...NODE_LABELS, 'release'],
    registers,
  }).set({ ...node, release: RELEASE }, 1);
  new Gauge({
    name: 'ledgermq_supported_cluster_version',
    help: 'The highest cluster version that the node supports.',
    labelNames: NODE_LABELS,
    registers,
  }).set(node, ClusterVersion.CURRENT);
  new Gauge({
    name: 'ledgermq_cluster_version',
    help: 'The cluster version in force in the broker group.',
    labelNames: LABELS,
    registers,
    collect() {
      this.reset();
      for (const { brokerName, clusterVersion } of clusterVersions?.() ?? [])
        this.set({ ...node, broker_name: brokerName }, clusterVersion);
    },
  });
}
