import type { NodeStatus, ReplicaStatus } from '@ledgermq/cluster';
import { copyFaultOf, isStalled, type ClusterView, type NodeView } from '@ledgermq/protocol';
import { lagOf, type Membership } from '../admin-ports/membership.ts';

export interface NodeOverview extends NodeView {
  /** Whether its admin port responds. */
  readonly up: boolean;
  /** Whether a replica of the node has waited 10 s for its disk. Missing if none has. */
  readonly diskHangs?: true;
}

export interface GroupOverview extends Membership {
  readonly brokerName: string;
  readonly retiring: boolean;
  readonly preferredLeader: string | null;
  /** Null if none responds. */
  readonly master: string | null;
  /** Whether the master is fixed; the learners are its slaves then. */
  readonly fixed: boolean;
  /** Number of copies, including the master's, that a send waits for; 1 if the commit is sufficient. */
  readonly inSyncReplicas: number;
  /** Members that respond and are copies; see `copyFaultOf`. */
  readonly healthy: readonly string[];
  /** See `BrokerGroupView`. */
  readonly lostMembers?: readonly string[];
}

/** What the commands for nodes decide on. */
export interface Overview {
  readonly nodes: readonly NodeOverview[];
  readonly groups: readonly GroupOverview[];
  /** The ids of nodes that were removed. */
  readonly removed: readonly string[];
}

/** A line of `ledgermq nodes list`. */
export interface NodeRow extends Omit<NodeOverview, 'id'> {
  readonly nodeId: string;
  readonly memberOf: readonly string[];
  readonly masterOf: readonly string[];
  readonly preferredBy: readonly string[];
}

/** Combines the cluster's state with the statuses of the nodes that respond. */
export function overviewOf(state: ClusterView, statuses: readonly NodeStatus[]): Overview {
  return {
    nodes: state.nodes.map(({ id, peerAddress, adminAddress, drained }) => ({
      ...{ id, peerAddress, adminAddress, drained },
      up: statuses.some(({ nodeId }) => nodeId === id),
      ...(statuses.some((status) => status.nodeId === id && hasHungDisk(status)) ? { diskHangs: true } : {}),
    })),
    groups: state.groups.map((group) => groupOverview(group, statuses)),
    removed: state.removed?.nodes ?? [],
  };
}

export function rowsOf({ nodes, groups }: Overview): NodeRow[] {
  const names = (which: (group: GroupOverview) => boolean): string[] =>
    groups.filter(which).map(({ brokerName }) => brokerName);
  return nodes.map(({ id, ...node }) => ({
    nodeId: id,
    ...node,
    memberOf: names((group) => membersOf(group).includes(id)),
    masterOf: names(({ master }) => master === id),
    preferredBy: names(({ preferredLeader }) => preferredLeader === id),
  }));
}

export function membersOf({ voters, learners }: Membership): string[] {
  return [...voters, ...learners];
}

/** The voters that can take the master role from the nodes that are `leaving`. */
export function successorsIn(
  group: GroupOverview,
  { nodes }: Overview,
  leaving: readonly string[],
): string[] {
  const staying = nodes.filter(({ id, drained }) => !drained && !leaving.includes(id)).map(({ id }) => id);
  return group.voters.filter((id) => staying.includes(id) && group.healthy.includes(id));
}

function hasHungDisk({ groups }: NodeStatus): boolean {
  return groups.some(({ diskStalledMs }) => isStalled(diskStalledMs));
}

function groupOverview(
  { brokerName, state, preferredLeader, members, lostMembers = [] }: ClusterView['groups'][number],
  statuses: readonly NodeStatus[],
): GroupOverview {
  const replicas = new Map<string, ReplicaStatus>();
  for (const { nodeId, groups } of statuses) {
    const replica = groups.find((one) => one.brokerName === brokerName);
    if (replica !== undefined) replicas.set(nodeId, replica);
  }
  const [master] = [...replicas.values()]
    .filter(({ role }) => role === 'leader')
    .sort((a, b) => b.term - a.term);
  const withRole = (wanted: string): string[] =>
    members.filter(({ role }) => role === wanted).map(({ id }) => id);
  // The cluster's state learns of a change after the master.
  const { voters, learners } = master ?? { voters: withRole('voter'), learners: withRole('learner') };
  const isCopy = (id: string): boolean => {
    const replica = replicas.get(id);
    if (master === undefined || replica === undefined) return false;
    const lag = id === master.leader ? 0 : (lagOf(master, id) ?? Infinity);
    return copyFaultOf({ ...replica, lag }) === null;
  };
  const source = master ?? [...replicas.values()][0];
  return {
    ...{ brokerName, preferredLeader, voters, learners, lostMembers },
    retiring: state === 'retiring',
    master: master?.leader ?? null,
    fixed: source !== undefined && source.mode !== 'raft',
    inSyncReplicas: source?.inSyncReplicas ?? 1,
    healthy: [...voters, ...learners].filter(isCopy),
  };
}
