import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Admin, Producer, type ScheduleOptions, type SendResult } from '@ledgermq/client';
import { mapConcurrently } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { retryUntil } from '@ledgermq/harness';
import { startBenchCluster, TOPIC } from '../bench-cluster.ts';
import { preload } from '../cluster-load.ts';
import type { Verdict } from '../report.ts';
import { residentMiB } from '../resident-memory.ts';

const [KEYED, TICKS] = ['BenchKeyed', 'BenchTicks'];
const MIB = 2 ** 20;
/** Enough for a million keys in one broker group. */
const BUDGET_MIB = 768;
const SNAPSHOT_BYTES = 64 * MIB;
const KEYS_PER_SCHEDULE = 100;
const KEYS_IN_FLIGHT = 1_000;
const DUE_MS = 5_000;
const ZONES = ['Europe/Berlin', 'America/New_York', 'Asia/Kolkata', 'Australia/Lord_Howe'];
const TURN_MS_MAX = 50;

/** The longest turn and the peak memory of one node, while it gets and keeps many keys and schedules. Needs Linux. */
export async function watchFullTables(directory: string, keys: number): Promise<Verdict[]> {
  const turnFile = join(directory, 'turns');
  const reporter = new URL('turn-reporter.js', import.meta.url);
  reporter.searchParams.set('file', turnFile);
  writeFileSync(turnFile, '');
  const store = { snapshots: { intervalBytes: SNAPSHOT_BYTES } };
  const settings = { memoryBudgetBytes: BUDGET_MIB * MIB, groupThreads: 1, store, logLevel: 'info' };
  const cluster = await startBenchCluster(directory, 'SYNC_FLUSH', 1, settings, 1, [
    '--import',
    reporter.href,
  ]);
  const verdicts: Verdict[] = [];
  const phase = async (figure: string, work: () => Promise<unknown>): Promise<void> => {
    const from = Date.now();
    await work();
    const turnMs = longestTurnMs(turnFile, from);
    const peakMiB = residentMiB(cluster.node('n1').pid, 'VmHWM');
    verdicts.push({
      figure,
      asked: `<= ${TURN_MS_MAX} ms, <= ${BUDGET_MIB} MiB`,
      reached: `longest turn ${turnMs.toFixed(0)} ms, peak ${peakMiB} MiB, in ${((Date.now() - from) / 1_000).toFixed(1)} s`,
      met: turnMs <= TURN_MS_MAX && peakMiB <= BUDGET_MIB,
    });
  };
  try {
    await runPhases(cluster, keys, phase);
    return verdicts;
  } finally {
    await cluster.stop();
  }
}

async function runPhases(
  cluster: LocalCluster,
  keys: number,
  phase: (figure: string, work: () => Promise<unknown>) => Promise<void>,
): Promise<void> {
  const { namesrvAddr } = cluster;
  await using admin = new Admin({ namesrvAddr });
  await using producer = new Producer('bench_jobs', { namesrvAddr });
  await admin.ensureTopic(KEYED, { deduplicationWindow: 86_400_000 });
  await admin.ensureTopic(TICKS, { colocateWith: KEYED });
  const numbers = Array.from({ length: Math.ceil(keys / KEYS_PER_SCHEDULE) }, (_, at) => at);
  const send = (key: number): Promise<SendResult> =>
    producer.send({ topic: KEYED, body: 'x', deduplicationKey: `order-${key}` });
  /** Throws unless the oldest key is remembered, and each schedule has sent in this time. */
  const keepRunning = async (): Promise<void> => {
    const from = Date.now();
    await delay(2 * DUE_MS);
    if ((await send(0)).duplicate !== true) throw new Error('the oldest key is forgotten');
    const current = (await admin.schedules(TICKS)).filter(({ lastAt }) => (lastAt ?? 0) > from).length;
    if (current < numbers.length) throw new Error(`only ${current} schedules keep up`);
  };

  await phase(`storing ${keys} keys`, async () => {
    for (let from = 0; from < keys; from += KEYS_IN_FLIGHT)
      await Promise.all(
        Array.from({ length: Math.min(KEYS_IN_FLIGHT, keys - from) }, (_, at) => send(from + at)),
      );
  });
  await phase(`declaring ${numbers.length} schedules`, () =>
    mapConcurrently(numbers, 64, (at) => admin.ensureSchedule(TICKS, `schedule-${at}`, scheduleOf(at))),
  );
  await phase('all schedules due together, and listed', keepRunning);
  await phase('a checkpoint with these tables', async () => {
    const before = snapshotsOf(cluster);
    while (snapshotsOf(cluster) === before) await preload(namesrvAddr, TOPIC, 4_096, 1_024);
  });
  await cluster.killNode('n1');
  // Nobody waits for the turns of a node before it listens.
  const startedAt = performance.now();
  await cluster.startNode('n1');
  await phase(
    `after a kill and a start of ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`,
    async () => {
      await retryUntil(() => send(0), 'the node accepts sends');
      await keepRunning();
    },
  );
}

/** Every other one is a pattern in a time zone. */
function scheduleOf(at: number): ScheduleOptions {
  const message = { body: `run ${at}` };
  const timeZone = ZONES[(at >> 1) % ZONES.length];
  return at % 2 === 0
    ? { every: DUE_MS, message }
    : { cron: `*/${DUE_MS / 1_000} * * * * *`, timeZone, message };
}

function snapshotsOf({ layout }: LocalCluster): number {
  const log = readFileSync(join(layout.nodes[0]?.dataDir ?? '', '..', 'logs', 'n1.log'), 'utf8');
  return log.split('snapshot taken').length - 1;
}

/** Of the turns that began after `from`. */
function longestTurnMs(file: string, from: number): number {
  return readFileSync(file, 'utf8')
    .split('\n')
    .map((line) => line.split(' ').map(Number))
    .reduce((longest, [endedAt = 0, ms = 0]) => (endedAt - ms >= from ? Math.max(longest, ms) : longest), 0);
}
