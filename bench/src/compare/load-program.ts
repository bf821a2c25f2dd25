/**
 * `load-program.js DIRECTORY OWN_CLUSTER_URL`: runs a cluster and its client with the `@ledgermq/*` packages found from here. Executes one
 * load at a time for its parent process and returns the cost.
 */
import type * as Cluster from '@ledgermq/cluster';
import { readBacklog } from '../backlog-reader.ts';
import { QUEUES_PER_BROKER, startBenchCluster, TOPIC } from '../bench-cluster.ts';
import { masterPort } from '../bench-master.ts';
import { runSendLoad } from '../cluster-load.ts';
import { CostMeter, type LoadCost } from '../cost-meter.ts';
import { runStockLoad } from '../stock-client.ts';

// The packages found from here may be those of an old revision, which lack this function.
const { cpuSeconds } = (await import(process.argv[3] ?? '')) as typeof Cluster;

/** The default of RocketMQ's consumers. */
const PULL_MESSAGES = 32;

export interface ComparedLoad {
  readonly client: 'own' | 'own, batched' | 'own, sharding key' | 'stock' | 'pulls';
  readonly inFlight: number;
  readonly bodyBytes: number;
  readonly warmupMs: number;
  readonly durationMs: number;
}

export type LoadAnswer =
  | { readonly type: 'ready' | 'cost'; readonly cost?: LoadCost }
  | { readonly type: 'failed'; readonly why: string };

async function measure(cluster: Cluster.LocalCluster, load: ComparedLoad): Promise<LoadCost> {
  const window = new CostMeter(cluster, cpuSeconds);
  if (load.client === 'pulls') return measurePulls(cluster, window, load);
  const result =
    load.client === 'stock'
      ? await runStockLoad({ ...load, window, port: await masterPort(cluster) })
      : await runSendLoad({
          ...load,
          window,
          namesrvAddr: cluster.namesrvAddr,
          topic: TOPIC,
          batch: load.client !== 'own',
          sharded: load.client === 'own, sharding key',
        });
  return window.costOf(result);
}

/** Reads what the loads before it have sent, with one pull in flight for each queue. */
async function measurePulls(
  cluster: Cluster.LocalCluster,
  window: CostMeter,
  { inFlight, durationMs }: ComparedLoad,
): Promise<LoadCost> {
  const port = await masterPort(cluster);
  const queueIds = Array.from({ length: Math.min(inFlight, QUEUES_PER_BROKER) }, (_, queueId) => queueId);
  const read = { host: cluster.layout.host, port, topic: TOPIC, queueIds, maxMsgNums: PULL_MESSAGES };
  window.open();
  const { messages, seconds } = await readBacklog(
    { ...read, bytesPerSecond: null },
    AbortSignal.timeout(durationMs),
  );
  window.close();
  return window.costOf({ messagesPerSecond: messages / seconds, acknowledged: messages, failed: 0 });
}

function answer(message: LoadAnswer): void {
  if (process.connected) process.send?.(message);
}

function refuse(error: unknown): void {
  answer({ type: 'failed', why: error instanceof Error ? (error.stack ?? error.message) : String(error) });
}

// Ctrl-C signals every process of the terminal; this one ends with its parent, after stopping its cluster.
process.on('SIGINT', () => undefined);
const ended = new Promise<void>((resolve) => process.once('disconnect', resolve));
try {
  const cluster = await startBenchCluster(process.argv[2] ?? '', 'SYNC_FLUSH', 1);
  process.on('message', (load: ComparedLoad) => {
    measure(cluster, load).then((cost) => answer({ type: 'cost', cost }), refuse);
  });
  answer({ type: 'ready' });
  await ended;
  await cluster.stop();
} catch (error) {
  refuse(error);
}
process.exit();
