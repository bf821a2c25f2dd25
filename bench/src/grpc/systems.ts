import { Administration, Cluster } from '@ledgermq/client/internal';
import { layoutOnFreePorts, LocalCluster } from '@ledgermq/cluster';
import { defaultSubscriptionGroup, plainTopic, TopicPerm } from '@ledgermq/protocol';
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { QUEUES_PER_BROKER, TOPIC } from '../bench-cluster.ts';
import { kill, PROJECT } from './java.ts';

/** One broker group with three replicas, a name server, and a gRPC endpoint in a process of its own. */
export interface System extends AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly endpointPid: number;
  /** Of all its processes. */
  readonly pids: readonly number[];
}

const BROKER_NAME = 'broker-a';
const READY_MS_MAX = 60_000;

/** A send is acknowledged when two replicas have synced it. */
export async function startLedgerMQ(directory: string): Promise<System> {
  const dataDir = join(directory, 'ledgermq');
  const layout = await layoutOnFreePorts({ nodes: 3, groups: 1, dataDir, gateway: true, grpc: true });
  const cluster = new LocalCluster({ layout, dataDir, flushDiskType: 'SYNC_FLUSH', logLevel: 'warn' });
  await cluster.start();
  await createTopicAndGroup(cluster.namesrvAddr);
  const servers = [cluster.gateway, cluster.namesrv(0), ...layout.nodes.map(({ id }) => cluster.node(id))];
  return {
    name: 'LedgerMQ',
    address: layout.grpcAddress ?? '',
    endpointPid: cluster.gateway?.pid ?? 0,
    pids: servers.flatMap((server) => server?.pid ?? []),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

const HOST = '127.0.0.1';
/** The ports are fixed, because the benchmark has a network of its own. */
const NAMESRV = `${HOST}:9876`;
const PROXY = { namesrvAddr: NAMESRV, grpcServerPort: 8081, useEndpointPortFromRequest: true };
const JVM_OPTIONS = [
  // The collector with the least overhead, and a heap that need not grow.
  ...['-XX:+UseParallelGC', '-Xms1g', '-Xmx1g', '-cp', 'target/lib/*'],
  ...['java.nio', 'sun.nio.ch', 'jdk.internal.ref'].map(
    (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
  ),
];
const BROKER = {
  ...{ brokerName: BROKER_NAME, namesrvAddr: NAMESRV, brokerIP1: HOST, brokerIP2: HOST },
  ...{ flushDiskType: 'SYNC_FLUSH', totalReplicas: 3, inSyncReplicas: 2 },
  // A busy machine or a full disk must slow it down, not make it refuse.
  ...{ brokerFastFailureEnable: false, osPageCacheBusyTimeOutMills: 10_000, diskMaxUsedSpaceRatio: 95 },
};

/**
 * A send is acknowledged when the master has synced it and a slave has received it. That is RocketMQ's strongest setting for two of three
 * replicas: its slaves, like the members of a DLedger group, answer before they sync.
 */
export async function startRocketMQ(directory: string): Promise<System> {
  const children: ChildProcess[] = [];
  const start = async (name: string, mainClass: string, file: string, text: string): Promise<void> => {
    const home = join(directory, name);
    const path = join(home, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    const args = [`-Duser.home=${home}`, `org.apache.rocketmq.${mainClass}`, name === 'proxy' ? '-pc' : '-c'];
    const child = spawn('java', [...JVM_OPTIONS, ...args, path], {
      cwd: PROJECT,
      env: { ...process.env, ROCKETMQ_HOME: home, RMQ_PROXY_HOME: home },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    for await (const line of createInterface({ input: child.stdout }))
      if (/boot success|startup successfully/.test(line)) return void child.stdout.resume();
    throw new Error(`the ${name} of RocketMQ did not start`);
  };
  const startBroker = (brokerId: number): Promise<void> => {
    const own = { brokerId, brokerRole: brokerId === 0 ? 'SYNC_MASTER' : 'SLAVE' };
    const lines = Object.entries({ ...BROKER, ...own, listenPort: 10_911 + 10 * brokerId }).map(
      ([key, value]) => `${key}=${value}\n`,
    );
    return start(`broker-${brokerId}`, 'broker.BrokerStartup', 'broker.properties', lines.join(''));
  };
  await start('namesrv', 'namesrv.NamesrvStartup', 'namesrv.properties', '');
  // A slave that registers after its master learns the master's address at once.
  await startBroker(0);
  await Promise.all([1, 2].map(startBroker));
  await createTopicAndGroup(NAMESRV);
  const settings = { ...PROXY, rocketMQClusterName: 'DefaultCluster' };
  await start('proxy', 'proxy.ProxyStartup', 'conf/rmq-proxy.json', JSON.stringify(settings));
  return {
    name: 'RocketMQ',
    address: `${HOST}:${PROXY.grpcServerPort}`,
    endpointPid: children.at(-1)?.pid ?? 0,
    pids: children.flatMap(({ pid }) => pid ?? []),
    [Symbol.asyncDispose]: async () => void (await Promise.all(children.map(kill))),
  };
}

/** Both have the same name. Waits for the broker group to register. */
async function createTopicAndGroup(namesrvAddr: string): Promise<void> {
  const { cluster, topics, groups } = new Administration(new Cluster(namesrvAddr.split(';')));
  const plain = plainTopic(TOPIC, QUEUES_PER_BROKER, TopicPerm.read | TopicPerm.write);
  const config = { ...plain, attributes: { 'message.type': 'NORMAL' } };
  const deadline = performance.now() + READY_MS_MAX;
  try {
    for (; ; await delay(200)) {
      try {
        await topics.put([{ brokerName: BROKER_NAME, config }], ['message.type']);
        await groups.replace({ brokerName: BROKER_NAME, config: defaultSubscriptionGroup(TOPIC) });
        return;
      } catch (error) {
        if (performance.now() > deadline) throw error;
      }
    }
  } finally {
    cluster.close();
  }
}
