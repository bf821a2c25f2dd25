import { cpuSeconds } from '@ledgermq/cluster';
import { join } from 'node:path';
import { startBenchCluster } from './bench-cluster.ts';
import { masterPort } from './bench-master.ts';
import { CostMeter } from './cost-meter.ts';
import { FloorCluster } from './floor/floor-cluster.ts';
import { runStockLoad } from './stock-client.ts';
import { inTurns } from './turns.ts';

/** Fixed, so that the figures of different runs can be compared. */
const WORKLOAD = { inFlight: 512, bodyBytes: 1024 };
const TIMING = { warmupMs: 2_000, durationMs: 2_000 };

export interface RelativeCost {
  /** CPU time of the servers per message. */
  readonly clusterMicros: number;
  readonly baselineMicros: number;
  readonly ratio: number;
}

/** The CPU time of a send in one broker group, relative to the baseline. The ratio depends little on the machine and its load. */
export async function benchCost(directory: string): Promise<RelativeCost> {
  const floor = new FloorCluster(join(directory, 'floor'));
  const cluster = await startBenchCluster(directory, 'SYNC_FLUSH', 1);
  try {
    const subjects = [
      { port: await floor.start('SYNC_FLUSH'), servers: floor.pids },
      { port: await masterPort(cluster), servers: cluster },
    ];
    const costs = await inTurns(subjects, TIMING, async ({ port, servers }, timing) => {
      const window = new CostMeter(servers, cpuSeconds);
      return window.costOf(await runStockLoad({ port, window, ...WORKLOAD, ...timing }));
    });
    const [baselineMicros = Number.NaN, clusterMicros = Number.NaN] = costs.map((cost) => cost.clusterMicros);
    const ratio = clusterMicros / baselineMicros;
    console.log(
      `CPU time per message: ${ratio.toFixed(2)}x the baseline (${clusterMicros.toFixed(1)} against ${baselineMicros.toFixed(1)} us; ` +
        `one group, SYNC_FLUSH, ${WORKLOAD.inFlight} stock sends in flight)`,
    );
    return { clusterMicros, baselineMicros, ratio };
  } finally {
    await Promise.all([floor.stop(), cluster.stop()]);
  }
}
