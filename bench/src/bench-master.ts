import { fetchClusterStatus, findLeader, type LocalCluster } from '@ledgermq/cluster';

/** Port of the master of a group, for clients that do not use name servers. */
export async function masterPort({ layout, clientTls }: LocalCluster, at: number = 0): Promise<number> {
  const group = layout.groups[at];
  const statuses = await fetchClusterStatus(layout, undefined, clientTls);
  const leader = group === undefined ? null : findLeader(statuses, group.brokerName);
  const address = group?.members.find(({ id }) => id === leader)?.listenAddress;
  if (address === undefined) throw new Error('the cluster has no master');
  return Number(address.slice(address.lastIndexOf(':') + 1));
}
