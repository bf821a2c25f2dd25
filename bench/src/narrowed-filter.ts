/*
 * Measures how fast a Worker drains the backlog of one key, before and after a deploy has narrowed its filter:
 *
 *   node bench/dist/src/narrowed-filter.js [CHECKOUT]
 *
 * With a built checkout of another commit, it then measures that with its own client and servers. Each takes about two minutes.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer, Worker } from '@ledgermq/client';
import { cpuSeconds, fetchClusterStatus, findLeader, type LocalCluster } from '@ledgermq/cluster';
import { startBenchCluster } from './bench-cluster.ts';
import { placeProgram } from './compare/checkout.ts';
import { median } from './report.ts';

const TOPIC = 'Events';
const QUEUES = 4;
const KEYS = 100;
const VIEWED_PER_QUEUE = 10_000;
const JOBS = 20_000;
const ROUNDS = 3;
/** A slow round ends after this time, and is the last. */
const ROUND_MS_MAX = 20_000;
const SET_ASIDE_MS = 70_000;
const SENDERS = 256;

interface Figures {
  readonly jobsPerSecond: number;
  /** CPU time of the master per job, in microseconds. */
  readonly masterMicros: number;
}

async function send(producer: Producer, tags: string, count: number, keys: number): Promise<void> {
  let sent = 0;
  const sender = async (): Promise<void> => {
    while (sent < count)
      await producer.send({ topic: TOPIC, tags, body: tags, shardingKey: `key${sent++ % keys}` });
  };
  await Promise.all(Array.from({ length: SENDERS }, sender));
}

/** @param prepare runs when the worker has started */
async function measure(
  cluster: LocalCluster,
  producer: Producer,
  selector: string,
  prepare: () => Promise<void>,
): Promise<Figures> {
  const { layout, namesrvAddr } = cluster;
  let handled = 0;
  let gate = Promise.resolve();
  await using worker = new Worker('bench_filter', { namesrvAddr, instanceName: selector, logger: false });
  worker.subscribe(TOPIC, { selector, order: 'key' }, async () => {
    await gate;
    handled += 1;
  });
  await worker.start();
  await prepare();
  const rounds: Figures[] = [];
  do {
    let open = (): void => undefined;
    gate = new Promise((done) => (open = done));
    await send(producer, 'paid', JOBS, 1);
    const master = findLeader(await fetchClusterStatus(layout), layout.groups[0]?.brokerName ?? '');
    const pid = cluster.node(master ?? '').pid ?? 0;
    const [startedAt, cpuBefore] = [performance.now(), cpuSeconds(pid) ?? Number.NaN];
    handled = 0;
    open();
    while (handled < JOBS && performance.now() - startedAt < ROUND_MS_MAX) await delay(5);
    rounds.push({
      jobsPerSecond: (handled * 1_000) / (performance.now() - startedAt),
      masterMicros: (((cpuSeconds(pid) ?? Number.NaN) - cpuBefore) * 1e6) / handled,
    });
  } while (rounds.length < ROUNDS && handled >= JOBS);
  return {
    jobsPerSecond: median(rounds.map(({ jobsPerSecond }) => jobsPerSecond)),
    masterMicros: median(rounds.map(({ masterMicros }) => masterMicros)),
  };
}

async function run(directory: string): Promise<void> {
  const cluster = await startBenchCluster(directory, 'SYNC_FLUSH', 1);
  const { namesrvAddr } = cluster;
  try {
    await using admin = new Admin({ namesrvAddr });
    await using producer = new Producer('bench_filter', { namesrvAddr });
    await admin.ensureTopic(TOPIC, { queues: QUEUES });
    const before = await measure(cluster, producer, 'paid || viewed', () => delay(1_000));
    const after = await measure(cluster, producer, 'paid', async () => {
      await send(producer, 'viewed', QUEUES * VIEWED_PER_QUEUE, KEYS);
      await send(producer, 'paid', KEYS, KEYS);
      await delay(SET_ASIDE_MS);
    });
    for (const [name, { jobsPerSecond, masterMicros }] of Object.entries({ before, after }))
      console.log(
        `${name} the deploy: ${jobsPerSecond.toFixed(0)} jobs/s, ${masterMicros.toFixed(0)} us of the master's CPU per job`,
      );
    console.log(`after / before: ${(after.jobsPerSecond / before.jobsPerSecond).toFixed(3)} of the rate`);
  } finally {
    await cluster.stop();
  }
}

const [checkout] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), 'ledgermq-'));
try {
  await run(directory);
  if (checkout !== undefined) {
    console.log(`${checkout}:`);
    const program = placeProgram(resolve(checkout), directory, join('dist', 'src', 'narrowed-filter.js'));
    execFileSync(process.execPath, [program], { stdio: 'inherit' });
  }
} finally {
  rmSync(directory, { recursive: true });
}
