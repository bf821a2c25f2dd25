import type { ClusterLayout, GroupMode, NodeStatus, ReplicaStatus } from '@ledgermq/cluster';
import type { ClusterView } from '@ledgermq/protocol';

/** What the nodes of a layout know of their cluster, in which nodes and groups may have come and gone since it was laid out. */
export interface LocalState {
  /** The nodes of the layout that still belong to the cluster. */
  readonly nodes: readonly string[];
  /** Those that were removed from it. */
  readonly removedNodes: readonly string[];
  /** Nodes that have joined. They are not asked. */
  readonly otherNodes: readonly string[];
  readonly groups: readonly LocalGroup[];
  /** Null until a node has answered. */
  readonly view: ClusterView | null;
}

export interface LocalGroup {
  readonly brokerName: string;
  readonly advertisedAddress: string | null;
  readonly members: readonly string[];
  /** Whether one of `LocalState.nodes` is a member. Otherwise nothing more is known. */
  readonly isLocal: boolean;
  /** By node, of those that respond. */
  readonly replicas: ReadonlyMap<string, ReplicaStatus>;
  /** The master, or a follower of a master on another node; null if there is none. */
  readonly witness: ReplicaStatus | null;
  /** Whether all members support a later cluster version than the group has. */
  readonly mayUpgrade: boolean;
}

export function localStateOf(
  layout: ClusterLayout,
  view: ClusterView | null,
  statuses: ReadonlyMap<string, NodeStatus | null>,
): LocalState {
  const own = layout.nodes.map(({ id }) => id);
  const all = (view ?? layout).nodes.map(({ id }) => id);
  const nodes = own.filter((id) => all.includes(id));
  const otherNodes = all.filter((id) => !own.includes(id));
  const groups = (view ?? layout).groups.map(({ brokerName, advertisedAddress, members }): LocalGroup => {
    const ids = members.map(({ id }) => id);
    const replicas = new Map(
      nodes.flatMap((id) => {
        const replica = statuses.get(id)?.groups.find((one) => one.brokerName === brokerName);
        return replica === undefined ? [] : [[id, replica] as const];
      }),
    );
    const [witness = null] = [...replicas.values()]
      .filter(({ role, leader }) => role === 'leader' || (leader !== null && otherNodes.includes(leader)))
      .sort((a, b) => b.term - a.term);
    const isLocal = ids.some((id) => nodes.includes(id));
    const supportedBy = (id: string): number =>
      statuses.get(id)?.supportedClusterVersion ?? witness?.memberVersions[id] ?? 0;
    const mayUpgrade = ids.every((id) => supportedBy(id) > (witness?.clusterVersion ?? Infinity));
    return { brokerName, advertisedAddress, members: ids, isLocal, replicas, witness, mayUpgrade };
  });
  return { nodes, removedNodes: own.filter((id) => !all.includes(id)), otherNodes, groups, view };
}

/** True if every group with a local member has a master whose log is applied, which shows the mode of the group. */
export function isSettled({ groups }: LocalState): boolean {
  return groups.every(
    ({ isLocal, witness }) => !isLocal || (witness !== null && witness.appliedIndex >= witness.lastIndex),
  );
}

/** The mode of each group that has a master. */
export function modesOf({ groups }: LocalState): Map<string, GroupMode> {
  return new Map(
    groups.flatMap(({ brokerName, witness }) => (witness === null ? [] : [[brokerName, witness.mode]])),
  );
}
