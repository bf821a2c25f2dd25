import { DefaultMQAdmin, type ClientOptions } from '@ledgermq/client';
import {
  fetchClusterStatus,
  findLeader,
  layoutOnFreePorts,
  LocalCluster,
  type GroupMode,
  type LocalClusterOptions,
} from '@ledgermq/cluster';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

export interface TestClusterOptions {
  readonly nodes?: number;
  readonly groups?: number;
  readonly namesrvs?: number;
  readonly namesrvMetrics?: boolean;
  readonly gateway?: boolean;
  /** Whether the gateway also serves gRPC clients. */
  readonly grpc?: boolean;
  readonly mode?: GroupMode;
  /** Whether a restarted node gets its master role back after some seconds; default: true. Fixed masters need it. */
  readonly preferredLeaders?: boolean;
  readonly flushDiskType?: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
  /** Whether TLS and access control are enforced. */
  readonly secured?: boolean;
  /** Default: `secured`. */
  readonly tls?: LocalClusterOptions['tls'];
  /** Default: `secured`. */
  readonly accessControl?: boolean;
  readonly broker?: Readonly<Record<string, unknown>>;
  readonly nodeModulePath?: NonNullable<LocalClusterOptions['nodeModulePath']>;
}

/** Settings with which a master that stalls for less than 10 s stays master. A killed one is still replaced at once. */
export const PATIENT_FOLLOWERS = { raft: { electionTimeoutTicks: 200 } } as const;

const HEALTHY_TIMEOUT_MS = 30_000;
/** A node may have a long log to replay while other programs use the processors. */
const READY_TIMEOUT_MS = 120_000;

/** Starts a cluster of real processes on free ports in a temporary folder, and waits until every group has a master. */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<LocalCluster> {
  const { nodes = 3, groups = 3, namesrvs = 1, gateway = false, grpc = false, mode = 'raft' } = options;
  const { flushDiskType = 'SYNC_FLUSH', broker = {}, secured = false, namesrvMetrics = false } = options;
  const dataDir = mkdtempSync(join(tmpdir(), 'ledgermq-test-'));
  const layout = await layoutOnFreePorts({
    nodes,
    groups,
    namesrvs,
    namesrvMetrics,
    gateway,
    grpc,
    mode,
    dataDir,
  });
  const unpreferred = { groups: layout.groups.map((group) => ({ ...group, preferredLeader: null })) };
  const cluster = new LocalCluster({
    ...{ layout, dataDir, flushDiskType },
    broker: options.preferredLeaders === false ? { ...unpreferred, ...broker } : broker,
    ...(options.nodeModulePath && { nodeModulePath: options.nodeModulePath }),
    ephemeral: true,
    tls: options.tls ?? secured,
    accessControl: options.accessControl ?? secured,
    readyTimeoutMs: READY_TIMEOUT_MS,
  });
  await cluster.start();
  await waitForMasters(cluster);
  return cluster;
}

/** Options for a client that may do everything. */
export function clientOptions({ namesrvAddr, clientTls, credentials }: LocalCluster): ClientOptions {
  return { namesrvAddr, tls: clientTls, credentials };
}

function statusOf({ layout, clientTls }: LocalCluster): ReturnType<typeof fetchClusterStatus> {
  return fetchClusterStatus(layout, undefined, clientTls);
}

/** Resolves when every group has a master. */
export async function waitForMasters(cluster: LocalCluster): Promise<void> {
  await waitUntil(async () => {
    const statuses = await statusOf(cluster);
    return cluster.layout.groups.every(({ brokerName }) => findLeader(statuses, brokerName) !== null);
  }, 'every group has a master');
}

/** Resolves when every node responds and has applied all committed entries. */
export async function waitForCatchUp(cluster: LocalCluster): Promise<void> {
  await waitUntil(async () => {
    const statuses = [...(await statusOf(cluster)).values()];
    return cluster.layout.groups.every(({ brokerName }) => {
      const replicas = statuses.map((status) =>
        status?.groups.find((group) => group.brokerName === brokerName),
      );
      const commit = Math.max(...replicas.map((replica) => replica?.commitIndex ?? 0));
      return replicas.every((replica) => replica !== undefined && replica.appliedIndex >= commit);
    });
  }, 'every replica has caught up');
}

/** The master of a group, as soon as there is one that responds. */
export async function masterOf(cluster: LocalCluster, brokerName: string): Promise<string> {
  let master = '';
  await waitUntil(async () => {
    master = findLeader(await statusOf(cluster), brokerName) ?? '';
    return master !== '';
  }, `${brokerName} has a master`);
  return master;
}

/** Polls a condition in real time, because it depends on other processes. */
export async function waitUntil(
  condition: () => boolean | Promise<boolean>,
  what: string,
  timeoutMs: number = HEALTHY_TIMEOUT_MS,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms: ${what}`);
    await delay(25);
  }
}

/** Creates a topic with this number of queues in the whole cluster. */
export async function ensureTopic(namesrvAddr: string, topic: string, queues: number): Promise<void> {
  await using admin = new DefaultMQAdmin({ namesrvAddr });
  await admin.ensureTopic(topic, { queues });
}
