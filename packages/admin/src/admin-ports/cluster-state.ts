import type { NodeStatus } from '@ledgermq/cluster';
import type { ClusterView } from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import { HANDOVER_MS_MAX, type AdminPorts, type ReportedView } from './admin-ports.ts';
import { refusalOf } from './refusals.ts';

export interface ClusterReading {
  /** The latest state that any node knows. */
  readonly state: ClusterView;
  /** Of the nodes that respond. */
  readonly statuses: readonly (NodeStatus & { readonly address: string })[];
  /** The admin ports of all nodes, also of those without a replica. */
  readonly ports: AdminPorts;
}

/** @throws CommandError if no node knows the state. */
export async function readClusterState(known: AdminPorts): Promise<ClusterReading> {
  const [views, answered] = await Promise.all([known.views(), known.statuses()]);
  const { view: state } = latest(views);
  const others = state.nodes
    .filter(({ id }) => !answered.some(({ nodeId }) => nodeId === id))
    .flatMap(({ adminAddress }) => adminAddress ?? [])
    .filter((address) => !known.addresses.includes(address));
  const statuses = [...answered, ...(await known.at(others).statuses())];
  return { state, statuses, ports: known.at([...known.addresses, ...others]) };
}

/** Like `readClusterState`, but waits for the end of a handover, during which a healthy broker seems to have no quorum. */
export function readSettledState(known: AdminPorts): Promise<ClusterReading> {
  return known.poll(HANDOVER_MS_MAX, async (last) => {
    const reading = await readClusterState(known);
    return last || !isHandingOver(reading.statuses) ? reading : null;
  });
}

/** Whether a voter that responds has no master, or one that has not yet heard from it. */
function isHandingOver(statuses: readonly NodeStatus[]): boolean {
  const replicas = statuses.flatMap(({ groups }) => groups);
  const masters = replicas.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term);
  const isLed = (id: string, name: string): boolean => {
    const { leader, followers = [] } = masters.find(({ brokerName }) => brokerName === name) ?? {};
    return leader === id || followers.some((follower) => follower.id === id && follower.state !== 'probe');
  };
  return statuses.some(({ nodeId, groups }) =>
    groups.some(
      ({ brokerName, mode, voters }) =>
        mode === 'raft' && voters.includes(nodeId) && !isLed(nodeId, brokerName),
    ),
  );
}

/**
 * Changes the cluster's state through the node that knows the latest one. The others learn of it from there.
 *
 * @throws CommandError if the node refuses.
 */
export async function changeCluster(
  ports: AdminPorts,
  method: 'POST' | 'DELETE',
  path: string,
  body?: object,
): Promise<void> {
  const { address } = latest(await ports.views());
  const { accepted, reason } = await ports.request(address, method, path, body);
  if (!accepted) throw refusalOf(`the node at ${address} refused`, reason);
}

/** Changes the `preferredLeader` of a broker. */
export async function preferLeader(ports: AdminPorts, brokerName: string, node: string): Promise<void> {
  await changeCluster(ports, 'POST', `/groups/${encodeURIComponent(brokerName)}/state`, {
    preferredLeader: node,
  });
}

function latest(views: readonly ReportedView[]): ReportedView {
  const [first] = [...views].sort((a, b) => b.view.version - a.view.version);
  if (first !== undefined) return first;
  throw new CommandError("no node reports the cluster's state; name the admin ports with --admin");
}
