import { startCluster } from '@ledgermq/harness/cluster';
import { join } from 'node:path';
import { QUEUES_PER_BROKER, TOPIC } from '../bench-cluster.ts';
import { createTopicAndGroup, HOST, NAMESRV, RocketMQServers } from '../java/rocketmq.ts';

/** Apache's proxy refuses sends to a topic without a type. */
const TOPIC_ATTRIBUTES = { 'message.type': 'NORMAL' };

/** One broker group with three replicas, a name server, and a gRPC endpoint in a process of its own. */
export interface System extends AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly endpointPid: number;
  /** Of all its processes. */
  readonly pids: readonly number[];
}

/** A send is acknowledged when two replicas have synced it. */
export async function startLedgerMQ(directory: string): Promise<System> {
  const dataDir = join(directory, 'ledgermq');
  const cluster = await startCluster({
    nodes: 3,
    groups: 1,
    dataDir,
    gateway: true,
    grpc: true,
    logLevel: 'warn',
  });
  const { layout } = cluster;
  await createTopicAndGroup(cluster.namesrvAddr, TOPIC, QUEUES_PER_BROKER, undefined, TOPIC_ATTRIBUTES);
  const servers = [cluster.gateway, cluster.namesrv(0), ...layout.nodes.map(({ id }) => cluster.node(id))];
  return {
    name: 'LedgerMQ',
    address: layout.grpcAddress ?? '',
    endpointPid: cluster.gateway?.pid ?? 0,
    pids: servers.flatMap((server) => server?.pid ?? []),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

const PROXY = { namesrvAddr: NAMESRV, grpcServerPort: 8081, useEndpointPortFromRequest: true };

/**
 * A send is acknowledged when the master has synced it and a slave has received it. That is RocketMQ's strongest setting for two of three
 * replicas: its slaves, like the members of a DLedger group, answer before they sync.
 */
export async function startRocketMQ(directory: string): Promise<System> {
  const servers = new RocketMQServers(directory);
  const startBroker = (brokerId: number): Promise<void> => {
    const brokerRole = brokerId === 0 ? 'SYNC_MASTER' : 'SLAVE';
    return servers.startBroker(brokerId, { brokerId, brokerRole, flushDiskType: 'SYNC_FLUSH' });
  };
  await servers.startNamesrv({});
  // A slave that registers after its master learns the master's address at once.
  await startBroker(0);
  await Promise.all([1, 2].map(startBroker));
  await createTopicAndGroup(NAMESRV, TOPIC, QUEUES_PER_BROKER, undefined, TOPIC_ATTRIBUTES);
  await servers.startProxy({ ...PROXY, rocketMQClusterName: 'DefaultCluster' });
  return {
    name: 'RocketMQ',
    address: `${HOST}:${PROXY.grpcServerPort}`,
    endpointPid: servers.pids.get('proxy') ?? 0,
    pids: [...servers.pids.values()],
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}
