import { readdirSync, readFileSync } from 'node:fs';
import { cpuSeconds, type LocalCluster } from '@ledgermq/cluster';
import { startBenchCluster } from './bench-cluster.ts';
import { masterPort } from './bench-master.ts';
import { CostMeter } from './cost-meter.ts';
import type { LoadResult, LoadWindow } from './load.ts';
import { runStockLoad } from './stock-client.ts';
import { inTurns, type Timing } from './turns.ts';

const GROUPS = 3;
const NODES = 3;
const LOAD = { inFlight: 512, bodyBytes: 1024 };
/** Nine threads compile the code on a few cores. */
const WARMUP_MS = 15_000;
const OTHER = 'pool, compiler, collector';

export interface ThreadCosts {
  /** With a thread for each group, relative to one thread. */
  readonly rate: number;
  readonly cpu: number;
  /** CPU time in one node for each message of the cluster, by the name of the thread. */
  readonly micros: Readonly<Record<string, number>>;
}

/** Sums the CPU time of the nodes by thread. Needs Linux. */
class ThreadMeter implements LoadWindow {
  readonly seconds = new Map<string, number>();
  readonly #pids: readonly number[];

  constructor(cluster: LocalCluster) {
    this.#pids = cluster.layout.nodes.flatMap(({ id }) => cluster.node(id).pid ?? []);
  }

  open(): void {
    this.#add(-1);
  }

  close(): void {
    this.#add(1);
  }

  #add(sign: number): void {
    for (const pid of this.#pids) {
      for (const tid of readdirSync(`/proc/${pid}/task`)) {
        const read = (file: string): string =>
          readFileSync(`/proc/${pid}/task/${tid}/${file}`, 'utf8').trim();
        const comm = read('comm');
        const name = Number(tid) === pid ? 'main' : comm.startsWith('groups-') ? comm : OTHER;
        const seconds = Number(read('schedstat').split(' ')[0]) / 1e9;
        this.seconds.set(name, (this.seconds.get(name) ?? 0) + sign * seconds);
      }
    }
  }
}

/** Three groups in one thread and in three, and what each thread costs. */
export async function benchThreads(directory: string, durationMs: number): Promise<ThreadCosts> {
  const start = (groupThreads: number): Promise<LocalCluster> =>
    startBenchCluster(
      directory,
      'SYNC_FLUSH',
      GROUPS,
      { groupThreads, memoryBudgetBytes: GROUPS * 2 ** 30 },
      NODES,
    );
  const clusters: LocalCluster[] = [];
  try {
    const plain = await start(1);
    clusters.push(plain);
    const threaded = await start(GROUPS);
    clusters.push(threaded);
    const [one, several] = await inTurns(
      clusters,
      { warmupMs: WARMUP_MS, durationMs },
      async (cluster, timing) => {
        const window = new CostMeter(cluster, cpuSeconds);
        return window.costOf(await loadAll(cluster, timing, window));
      },
    );
    const meter = new ThreadMeter(threaded);
    const { acknowledged } = await loadAll(threaded, { warmupMs: 500, durationMs }, meter);
    const costs = {
      rate: (several?.messagesPerSecond ?? Number.NaN) / (one?.messagesPerSecond ?? Number.NaN),
      cpu: (several?.clusterMicros ?? Number.NaN) / (one?.clusterMicros ?? Number.NaN),
      micros: Object.fromEntries(
        [...meter.seconds].map(([name, seconds]) => [name, (seconds * 1e6) / acknowledged / NODES]),
      ),
    };
    print(costs);
    return costs;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

/** Stock sends to the master of each group. The first load opens and closes the window. */
async function loadAll(cluster: LocalCluster, timing: Timing, window: LoadWindow): Promise<LoadResult> {
  const ports = await Promise.all(cluster.layout.groups.map((_, at) => masterPort(cluster, at)));
  const results = await Promise.all(
    ports.map((port, at) => runStockLoad({ port, ...LOAD, ...timing, ...(at === 0 && { window }) })),
  );
  return results.reduce((sum, one) => ({
    ...sum,
    messagesPerSecond: sum.messagesPerSecond + one.messagesPerSecond,
    acknowledged: sum.acknowledged + one.acknowledged,
    failed: sum.failed + one.failed,
  }));
}

function print({ rate, cpu, micros }: ThreadCosts): void {
  console.log(
    `${GROUPS} threads relative to one: ${rate.toFixed(2)}x the rate, ${cpu.toFixed(2)}x the CPU time per message`,
  );
  console.log('CPU time in one node per message of the cluster:');
  for (const [name, value] of Object.entries(micros))
    console.log(`  ${name.padEnd(28)}${value.toFixed(2)} us`);
  const total = Object.values(micros).reduce((sum, value) => sum + value, 0);
  const main = micros['main'] ?? Number.NaN;
  const ofGroups = total - main - (micros[OTHER] ?? 0);
  console.log(
    `ceiling: ${Math.round(1e6 / total)} msg/s per core of a node; the main thread is full at ` +
      `${Math.round(1e6 / main)} msg/s, with ${(ofGroups / main).toFixed(1)} busy group threads`,
  );
}
