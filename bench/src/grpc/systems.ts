import { startCluster } from '@ledgermq/harness/cluster';
import type { SubscriptionGroupConfig } from '@ledgermq/protocol';
import { join } from 'node:path';
import { QUEUES_PER_BROKER } from '../bench-cluster.ts';
import { createTopicAndGroup, HOST, NAMESRV, RocketMQServers } from '../java/rocketmq.ts';

/** Apache's proxy refuses sends to a topic without a type. */
const TOPIC_ATTRIBUTES = { 'message.type': 'NORMAL' };

/** It gets a consumer group of the same name. */
export interface Topic {
  readonly name: string;
  readonly group?: Partial<SubscriptionGroupConfig>;
}

async function createTopics(
  namesrvAddr: string,
  topics: readonly Topic[],
  brokerNames?: readonly string[],
): Promise<void> {
  for (const { name, group } of topics)
    await createTopicAndGroup(namesrvAddr, name, QUEUES_PER_BROKER, brokerNames, TOPIC_ATTRIBUTES, group);
}

/** Broker groups with three replicas, a name server, and a gRPC endpoint in a process of its own. */
export interface System extends AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly endpointPid: number;
  /** Of all its processes. */
  readonly pids: readonly number[];
}

/** A send is acknowledged when two replicas have synced it. */
export async function startLedgerMQ(
  directory: string,
  topics: readonly Topic[],
  groups = 1,
): Promise<System> {
  const dataDir = join(directory, 'ledgermq');
  const cluster = await startCluster({
    nodes: 3,
    groups,
    dataDir,
    gateway: true,
    grpc: true,
    logLevel: 'warn',
  });
  const { layout } = cluster;
  const brokerNames = layout.groups.map(({ brokerName }) => brokerName);
  await createTopics(cluster.namesrvAddr, topics, brokerNames);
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
export async function startRocketMQ(directory: string, topics: readonly Topic[]): Promise<System> {
  const servers = new RocketMQServers(directory);
  const startBroker = (brokerId: number): Promise<void> => {
    const brokerRole = brokerId === 0 ? 'SYNC_MASTER' : 'SLAVE';
    return servers.startBroker(brokerId, { brokerId, brokerRole, flushDiskType: 'SYNC_FLUSH' });
  };
  await servers.startNamesrv({});
  // A slave that registers after its master learns the master's address at once.
  await startBroker(0);
  await Promise.all([1, 2].map(startBroker));
  await createTopics(NAMESRV, topics);
  await servers.startProxy({ ...PROXY, rocketMQClusterName: 'DefaultCluster' });
  return {
    name: 'RocketMQ',
    address: `${HOST}:${PROXY.grpcServerPort}`,
    endpointPid: servers.pids.get('proxy') ?? 0,
    pids: [...servers.pids.values()],
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}
