import {
  askReplicas,
  brokerStateOf,
  refusalBy,
  type BrokerState,
  type Cluster,
} from '@ledgermq/client/internal';
import { decodeClusterView, RequestCode, ResponseCode, type ClusterView } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';

/** The nodes and groups that the members of some brokers know, whether or not they run. */
export type KnownCluster = Pick<ClusterView, 'nodes' | 'groups'>;

type OnFailure = (address: string, error: Error) => void;

/**
 * Empty if no node can tell, as in a cluster of RocketMQ.
 *
 * @param onFailure called for a node that should be able to tell, but does not
 */
export async function knownCluster(
  cluster: Cluster,
  states: readonly BrokerState[],
  onFailure?: OnFailure,
): Promise<KnownCluster> {
  const sources = states.flatMap(({ replicas }) => {
    const members = replicas.filter(({ role }) => role !== null && role !== 'none');
    return (members.find(({ role }) => role === 'master') ?? members[0])?.address ?? [];
  });
  const views = (await Promise.all(sources.map((address) => viewAt(cluster, address, onFailure))))
    .flat()
    .sort((a, b) => a.version - b.version);
  // One name server may serve brokers whose nodes do not know each other.
  return {
    nodes: [...new Map(views.flatMap(({ nodes }) => nodes.map((node) => [node.id, node]))).values()],
    groups: [...new Map(views.flatMap(({ groups }) => groups.map((one) => [one.brokerName, one]))).values()],
  };
}

/** The brokers that belong to the cluster, but that the name server has forgotten because no replica registers. */
export function unregisteredBrokers(
  cluster: Cluster,
  known: KnownCluster,
  registered: readonly string[],
): Promise<BrokerState[]> {
  const missing = known.groups.filter(({ brokerName }) => !registered.includes(brokerName));
  return Promise.all(
    missing.map(async (group) => brokerStateOf(await askReplicas(cluster, group.brokerName, group))),
  );
}

async function viewAt(cluster: Cluster, address: string, onFailure?: OnFailure): Promise<ClusterView[]> {
  try {
    const response = await cluster.askServer(address, RequestCode.LEDGERMQ_GET_CLUSTER);
    const { code, body } = response;
    if (code !== ResponseCode.SUCCESS && code !== ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
      onFailure?.(address, refusalBy(address, response));
    const view = code === ResponseCode.SUCCESS ? decodeClusterView(body) : null;
    return view === null ? [] : [view];
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    onFailure?.(address, error);
    return [];
  }
}
