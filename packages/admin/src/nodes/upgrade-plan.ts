import type { NodeStatus, ReplicaStatus } from '@ledgermq/cluster';

/**
 * The members of a group that are known to hold its cluster version back. A node that responds speaks for itself; for the others,
 * what the master last heard counts.
 */
export function nodesToUpgrade(
  master: Pick<ReplicaStatus, 'voters' | 'learners' | 'memberVersions'>,
  nodes: readonly Pick<NodeStatus, 'nodeId' | 'supportedClusterVersion'>[],
): string[] {
  const versions = new Map(Object.entries(master.memberVersions));
  for (const { nodeId, supportedClusterVersion } of nodes) versions.set(nodeId, supportedClusterVersion);
  const members = [...master.voters, ...master.learners];
  const wanted = Math.max(...members.map((id) => versions.get(id) ?? 0));
  return members.filter((id) => (versions.get(id) ?? wanted) < wanted);
}
