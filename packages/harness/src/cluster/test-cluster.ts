import { Admin, type ClientOptions } from '@ledgermq/client';
import {
  layoutOnFreePorts,
  LocalCluster,
  type ClusterLayout,
  type LocalClusterOptions,
} from '@ledgermq/cluster';
import { runCli, scratchFolder, until, type Owner, type RunResult } from '@ledgermq/harness';
import type { RunOptions } from '../program.ts';
import { waitForMasters } from './cluster-state.ts';

type Shape = Omit<Parameters<typeof layoutOnFreePorts>[0], 'dataDir'>;

/** The options of `layoutOnFreePorts` and of `LocalCluster`, with their defaults. */
export interface ClusterOptions extends Shape, Omit<LocalClusterOptions, 'layout' | 'dataDir'> {
  /** Default: a scratch folder, which `stop` deletes. A given one stays, unless `ephemeral` is set. */
  readonly dataDir?: string;
  /** The default of both `tls` and `accessControl`. */
  readonly secured?: boolean;
  /** Whether a restarted node gets its master role back after some seconds; default: true. Fixed masters need it. */
  readonly preferredLeaders?: boolean;
  /** Whether elected masters get `PATIENT_FOLLOWERS`. Default: true if a test owns the cluster. Tests of election timeouts need false. */
  readonly patientFollowers?: boolean;
  /** Changes the layout, for example its names or the members of a broker group. */
  readonly arrange?: (layout: ClusterLayout) => ClusterLayout;
}

/** Settings with which a master that stalls for less than 10 s stays master. A killed one is still replaced at once. */
export const PATIENT_FOLLOWERS = { raft: { electionTimeoutTicks: 200 } } as const;

/** A node may have a long log to replay while other programs use the processors. */
const READY_TIMEOUT_MS = 120_000;

export class TestCluster extends LocalCluster implements AsyncDisposable {
  readonly dataDir: string;

  constructor(options: LocalClusterOptions) {
    super(options);
    this.dataDir = options.dataDir;
  }

  /** Runs `ledgermq` with the address of the name servers. Keys and certificates are up to the caller. */
  run(args: readonly string[], { env, ...options }: RunOptions = {}): Promise<RunResult> {
    return runCli(args, { ...options, env: { NAMESRV_ADDR: this.namesrvAddr, ...env } });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** A cluster of real processes on free ports that has not started yet. It stops when its owner ends. */
export async function createCluster(options: ClusterOptions, owner?: Owner): Promise<TestCluster> {
  const { dataDir = scratchFolder(), secured = false, arrange = (same) => same } = options;
  const layout = arrange(await layoutOnFreePorts({ ...options, dataDir }));
  const unpreferred = { groups: layout.groups.map((group) => ({ ...group, preferredLeader: null })) };
  const { patientFollowers = owner !== undefined, mode = 'raft' } = options;
  const isPatient = patientFollowers && mode === 'raft' && layout.nodes.length > 1;
  const cluster = new TestCluster({
    ephemeral: options.dataDir === undefined,
    readyTimeoutMs: READY_TIMEOUT_MS,
    ...options,
    layout,
    dataDir,
    tls: options.tls ?? secured,
    accessControl: options.accessControl ?? secured,
    broker: {
      ...(isPatient && PATIENT_FOLLOWERS),
      ...(options.preferredLeaders === false && unpreferred),
      ...options.broker,
    },
  });
  owner?.teardown(() => cluster.stop());
  return cluster;
}

/** Creates and starts a cluster. Resolves when every broker group has a master, and every server knows the users. */
export async function startCluster(options: ClusterOptions, owner?: Owner): Promise<TestCluster> {
  const cluster = await createCluster(options, owner);
  try {
    await cluster.start();
    await waitForMasters(cluster);
    await until(() => cluster.knowsUsers(), 'every server knows the users');
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

/** Options for a client that may do everything. */
export function clientOptions({ namesrvAddr, clientTls, credentials }: LocalCluster): ClientOptions {
  return { namesrvAddr, tls: clientTls, credentials };
}

/** Creates a topic with this number of queues in the whole cluster. */
export async function ensureTopic(namesrvAddr: string, topic: string, queues: number): Promise<void> {
  await using admin = new Admin({ namesrvAddr });
  await admin.ensureTopic(topic, { queues });
}
