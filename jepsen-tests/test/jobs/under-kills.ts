import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer } from '@ledgermq/client';
import {
  masterOf,
  PATIENT_FOLLOWERS,
  startCluster,
  waitForCatchUp,
  waitForRoutes,
} from '@ledgermq/harness/cluster';
import type { ExecutionContext } from 'ava';
import { RecordedJobs } from '../../src/history/recorded-jobs.ts';
import { deduplication, limits, outage, pipeline, priorities, schedules, type Size } from './workloads.ts';

/** Kills come at different moments of a round. */
const KILL_DELAYS_MS = [60, 10, 150, 30, 300];
const REQUIRED_CASES = [
  'concurrency reached',
  'duplicate heard the first place',
  'output',
  'planned time sent',
];

/** Runs all workloads side by side in one broker group, and kills its master in each round. At the end all nodes are killed. */
export async function runUnderKills(t: ExecutionContext, size: Size): Promise<void> {
  const cluster = await startCluster(
    { nodes: 3, groups: 2, preferredLeaders: false, broker: PATIENT_FOLLOWERS },
    t,
  );
  await waitForRoutes(cluster);
  const options = { namesrvAddr: cluster.namesrvAddr, logger: false } as const;
  await using admin = new Admin(options);
  await using producer = new Producer('shop', options);
  const { topic, queues } = await admin.ensureTopic('home', { oneBrokerGroup: true });
  const jobs = new RecordedJobs();
  const scene = { t, jobs, size, cluster, options, admin, producer, colocateWith: topic };
  const workloads = await Promise.all(
    [priorities, deduplication, pipeline, limits, schedules].map((start) => start(scene)),
  );

  for (let round = 0; round < size.kills; round += 1) {
    const master = await masterOf(cluster, queues[0]?.brokerName ?? '');
    const killAndRestart = async (): Promise<void> => {
      await delay(KILL_DELAYS_MS[round % KILL_DELAYS_MS.length]);
      await cluster.killNode(master);
      await cluster.startNode(master);
    };
    await Promise.all([killAndRestart(), ...workloads.map((workload) => workload.round(round))]);
    await waitForCatchUp(cluster);
  }
  await Promise.all(workloads.map((workload) => workload.finish()));
  await outage(scene);
  const { anomalies, cases } = jobs.judge();
  t.deepEqual(anomalies, []);
  for (const name of REQUIRED_CASES) t.true(cases.has(name), name);
}
