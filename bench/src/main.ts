/**
 * `npm run bench`; `--help` lists the options.
 *
 * Measures clusters of real processes on this machine, alternating with the baseline (bench/src/floor): a pipeline with the
 * same frames, copies and fsyncs, and nothing else. Results are medians over the rounds. Ratios compare adjacent runs,
 * because absolute values on a shared machine drift.
 */
import { GROUP_MODES, type GroupMode, type LocalCluster } from '@ledgermq/cluster';
import { Command, Option } from 'commander';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBenchCluster, TOPIC } from './bench-cluster.ts';
import { masterPort } from './bench-master.ts';
import { preload, runEndToEnd, runSendLoad, runTailRead } from './cluster-load.ts';
import { COLD_CASES } from './cold/cases.ts';
import { benchCold } from './cold/cold-bench.ts';
import {
  COMPARED_CLIENTS,
  compareWithRevision,
  judgeComparison,
  printComparison,
} from './compare/comparison.ts';
import { benchConsole } from './console-bench.ts';
import { benchTimeline } from './timeline-bench.ts';
import { benchCost } from './cost-bench.ts';
import { DEFAULT_GROUPS, measureKills, startDefaultCluster } from './default-cluster.ts';
import { FLEET_CASES } from './fleet/cases.ts';
import { benchFleet } from './fleet/fleet-bench.ts';
import { FloorCluster } from './floor/floor-cluster.ts';
import { benchHeadline } from './headline/headline-bench.ts';
import { watchHeap } from './heap-watch.ts';
import { benchIdle } from './idle-bench.ts';
import { benchJobs } from './jobs/jobs-bench.ts';
import { benchKeys } from './key-bench.ts';
import { benchLeases } from './lease-bench.ts';
import type { LoadResult } from './load.ts';
import { builtCheckout, count, notNegative, positive } from './options.ts';
import { OVERLOAD_CASES } from './overload/cases.ts';
import { benchOverload } from './overload/overload-bench.ts';
import { machine, median, printTable, printVerdicts, type Report, type Row, writeReport } from './report.ts';
import { benchSecurity } from './security-bench.ts';
import { runStockLoad } from './stock-client.ts';
import { benchThreads } from './threads-bench.ts';
import { benchTimers } from './timers/timers-bench.ts';
import { benchKept } from './turnover/kept-bench.ts';
import { benchTurnover } from './turnover/turnover-bench.ts';
import { benchWorker } from './worker-bench.ts';

interface Arguments {
  readonly only?: string;
  readonly rounds: number;
  readonly seconds: number;
  readonly waiting: number;
  readonly remembered: number;
  readonly heapMinutes: number;
  readonly cases?: readonly string[];
  readonly overloadSeconds: number;
  readonly coldCases?: readonly string[];
  readonly backlogGibibytes: number;
  readonly realDisk?: boolean;
  readonly messages: number;
  readonly diskGibibytes: number;
  readonly busyRate: number;
  readonly keptMessages: number;
  readonly timelineMessages: number;
  readonly fleetCases?: readonly string[];
  readonly clients: number;
  readonly brokerGroups: number;
  readonly checkout?: string;
  readonly compare?: string;
  readonly compareClients?: readonly string[];
  readonly json?: string;
}

const PARTS = {
  default:
    'the cluster of `ledgermq up --groups 3`: sends through its gateway, and the pause after a master is killed',
  send: 'sends without a gateway, alternating with a baseline that only replicates and syncs',
  cost: 'CPU time of a send relative to the baseline, for a fixed workload; takes 15 seconds',
  threads: 'three groups in one thread and in three, and the CPU time of each thread; needs Linux',
  overload: 'bursts and lasting overload of slowed nodes, with each kind of client; takes twelve minutes',
  modes: 'sends to elected and to fixed masters',
  security: 'sends without access control, signed, and signed with TLS',
  read: 'one consumer reads stored messages',
  cold: 'a backlog larger than memory on a modelled cloud volume; needs Linux and a C compiler, and takes seven minutes',
  headline:
    '100 million waiting messages on three replicas; runs only with --only, and needs Linux and 60 GiB of disk',
  turnover: 'what a backlog of a quarter of a small disk costs a busy topic; takes six minutes',
  kept: 'memory with ten million relocated messages; runs only with --only, and needs 6 GiB of disk',
  fleet:
    'thousands of clients, groups and topics, also through a failover; needs Linux, and takes half an hour',
  keys: 'order by key: a worker against a consumer that pulls, and a million messages behind one key',
  timeline:
    'the timeline of a key among ten million messages; runs only with --only, and needs 3 GiB of disk',
  leases: 'leases against pulling, 200 workers on one queue, and a worker that hangs',
  worker: 'rate and latency of a worker with three broker groups, relative to one',
  jobs: 'steps against a send and an acknowledgement; turns and memory with many schedules and keys',
  latency: 'time from a send to its listener',
  idle: 'CPU time of `ledgermq up --groups 3`, and of 30 broker groups, without clients; takes two minutes',
  console: 'the screens of the console with 10,000 topics, and sends while it is open; takes six minutes',
  timers: 'lateness, memory and cost of delayed messages; takes eight minutes',
};

const HELP = `
Parts:
${Object.entries(PARTS)
  .map(([name, text]) => `  ${name.padEnd(10)}${text}`)
  .join('\n')}

--compare builds the revision in a temporary git worktree, and measures a cluster of each tree in
the order revision, working tree, working tree, revision. Its ratios are working tree / revision:
  msg/s       send rate; depends on other load on the machine
  cluster us  CPU time of all servers per message (Linux only); above 1.03 is reported as missed
  client us   the same for the client. The stock client is the same program on both sides, so its
              ratio shows the measurement error
On a shared machine use at least eight rounds. Use an even number: the side that starts second
needs more CPU time, and the sides take turns.`;

const args = new Command('bench')
  .description('measure clusters of real processes on this machine')
  .addOption(new Option('--only <part>', 'run one part').choices(Object.keys(PARTS)))
  .option('--rounds <n>', 'repetitions of each measurement', count, 3)
  .option('--seconds <n>', 'duration of a round', positive, 4)
  .option('--waiting <n>', 'delayed messages in the part timers', positive, 1_000_000)
  .option('--remembered <n>', 'keys in the part jobs, with a schedule for every 100', count, 1_000_000)
  .option('--heap-minutes <n>', 'also watch the heap of the brokers under load for this long', notNegative, 0)
  // Of the options that imply a part, the one that is declared last decides, so this one comes first.
  .addOption(
    new Option(
      '--checkout <directory>',
      'run the part overload, cold or fleet with the servers and client of another built checkout',
    )
      .argParser(builtCheckout)
      .implies({ only: 'overload' }),
  )
  .addOption(
    new Option('--cases <names...>', 'run these cases of the part overload')
      .choices(Object.keys(OVERLOAD_CASES))
      .implies({ only: 'overload' }),
  )
  .option('--overload-seconds <n>', 'duration of the load in the part overload', positive, 30)
  .addOption(
    new Option('--cold-cases <names...>', 'run these cases of the part cold')
      .choices(Object.keys(COLD_CASES))
      .implies({ only: 'cold' }),
  )
  .option('--backlog-gibibytes <n>', 'size of the backlog in the part cold', positive, 2.5)
  .addOption(
    new Option(
      '--real-disk',
      'run readers of the part cold on the disk of this machine, without the model',
    ).implies({ only: 'cold' }),
  )
  .option('--messages <n>', 'waiting messages in the part headline', count, 100_000_000)
  .option('--disk-gibibytes <n>', 'disk of each node in the part turnover', positive, 0.5)
  .option('--busy-rate <n>', 'sends of 16 KiB per second in the part turnover', positive, 300)
  .option('--kept-messages <n>', 'relocated messages in the part kept', count, 10_000_000)
  .addOption(
    new Option('--fleet-cases <names...>', 'run these cases of the part fleet')
      .choices(Object.keys(FLEET_CASES))
      .implies({ only: 'fleet' }),
  )
  .option('--timeline-messages <n>', 'messages in the part timeline', count, 10_000_000)
  .option('--clients <n>', 'clients in the part fleet', count, 2_000)
  .option('--broker-groups <n>', 'broker groups in the part fleet', count, DEFAULT_GROUPS)
  .option(
    '--compare <revision>',
    'instead of the parts, compare sends with those of a git revision or a built checkout',
  )
  .addOption(new Option('--compare-clients <names...>', 'compare only these rows').choices(COMPARED_CLIENTS))
  .option('--json <file>', 'also write the report to this file')
  .addHelpText('after', HELP)
  .showHelpAfterError()
  .parse()
  .opts<Arguments>();
const { rounds } = args;
const durationMs = args.seconds * 1000;
const WARMUP_MS = 1500;
const BODY_BYTES = 1024;
const TAIL_MESSAGES = 300_000;
const KILLS_PER_ROUND = 5;
/** The exit code that shells use after Ctrl-C. */
const EXIT_INTERRUPTED = 130;
type Flush = 'SYNC_FLUSH' | 'ASYNC_FLUSH';

const report: Report = {
  method:
    `${BODY_BYTES}-byte bodies, three copies on one machine over loopback, one client process; each of \`rows\` is the median ` +
    `of ${rounds} rounds of ${args.seconds} s after ${WARMUP_MS} ms of warm-up; baseline and cluster run alternately`,
  machine: machine(),
  rows: [],
  verdicts: [],
  extra: {},
};

function wanted(part: string): boolean {
  return args.only === undefined || args.only === part;
}

function addRow(
  name: string,
  flush: Flush,
  groups: number,
  inFlight: number,
  results: readonly LoadResult[],
): Row {
  const row: Row = {
    name,
    flush,
    groups,
    inFlight,
    messagesPerSecond: median(results.map((result) => result.messagesPerSecond)),
    p50Ms: median(results.map((result) => result.latency.p50Ms)),
    p99Ms: median(results.map((result) => result.latency.p99Ms)),
    failed: results.reduce((sum, result) => sum + result.failed, 0),
  };
  report.rows.push(row);
  printTable([row]);
  return row;
}

async function floorOnce(dir: string, flush: Flush, inFlight: number): Promise<LoadResult> {
  const floor = new FloorCluster(join(dir, 'floor'));
  const port = await floor.start(flush);
  try {
    return await stockOnce(port, inFlight);
  } finally {
    await floor.stop();
  }
}

function stockOnce(port: number, inFlight: number): Promise<LoadResult> {
  return runStockLoad({ port, inFlight, bodyBytes: BODY_BYTES, warmupMs: WARMUP_MS, durationMs });
}

function sendOnce(cluster: LocalCluster, inFlight: number, batch: boolean): Promise<LoadResult> {
  const { namesrvAddr } = cluster;
  return runSendLoad({
    namesrvAddr,
    topic: TOPIC,
    inFlight,
    bodyBytes: BODY_BYTES,
    warmupMs: WARMUP_MS,
    durationMs,
    batch,
  });
}

async function withCluster(
  dir: string,
  flush: Flush,
  groups: number,
  use: (cluster: LocalCluster) => Promise<void>,
): Promise<void> {
  const cluster = await startBenchCluster(dir, flush, groups);
  try {
    await use(cluster);
  } finally {
    await cluster.stop();
  }
}

async function benchDefault(dir: string): Promise<void> {
  const { cluster, queues } = await startDefaultCluster(dir);
  try {
    for (const [inFlight, batch] of [
      [1, true],
      [512, true],
      [512, false],
    ] as const) {
      const results: LoadResult[] = [];
      for (let round = 0; round < rounds; round++) results.push(await sendOnce(cluster, inFlight, batch));
      const name = batch ? 'gateway, default client' : 'gateway, one message per frame';
      addRow(name, 'SYNC_FLUSH', DEFAULT_GROUPS, inFlight, results);
    }
    const pauses = await measureKills(cluster, queues, rounds * KILLS_PER_ROUND, BODY_BYTES);
    report.extra['pauseAfterKill'] = pauses;
    console.log(
      `pause after ${pauses.count} killed masters: p50 ${pauses.p50Ms.toFixed(0)} ms, maximum ${pauses.maxMs.toFixed(0)} ms`,
    );
  } finally {
    await cluster.stop();
  }
}

async function benchSends(dir: string): Promise<void> {
  for (const flush of ['SYNC_FLUSH', 'ASYNC_FLUSH'] as const) {
    await withCluster(dir, flush, 1, async (cluster) => {
      for (const inFlight of [1, 64, 512]) {
        const floors: LoadResult[] = [];
        const singles: LoadResult[] = [];
        const stock: LoadResult[] = [];
        const batched: LoadResult[] = [];
        for (let round = 0; round < rounds; round++) {
          floors.push(await floorOnce(dir, flush, inFlight));
          singles.push(await sendOnce(cluster, inFlight, false));
          stock.push(await stockOnce(await masterPort(cluster), inFlight));
          if (inFlight > 1) batched.push(await sendOnce(cluster, inFlight, true));
        }
        const floor = addRow('floor', flush, 1, inFlight, floors);
        const single = addRow('send, one message per frame', flush, 1, inFlight, singles);
        if (flush === 'SYNC_FLUSH') judgeAgainstFloor(inFlight, floor, single);
        addRow('send, as stock clients do', flush, 1, inFlight, stock);
        if (batched.length === 0) continue;
        const batch = addRow('send, batched by the client', flush, 1, inFlight, batched);
        if (flush === 'SYNC_FLUSH' && inFlight === 512) judgeBatching(single, batch);
      }
    });
    await withCluster(dir, flush, 3, async (cluster) => {
      for (const batch of [false, true]) {
        const results: LoadResult[] = [];
        for (let round = 0; round < rounds; round++) results.push(await sendOnce(cluster, 512, batch));
        addRow(batch ? 'send, batched by the client' : 'send, one message per frame', flush, 3, 512, results);
      }
    });
  }
}

function judgeAgainstFloor(inFlight: number, floor: Row, single: Row): void {
  if (inFlight === 1) {
    const ratio = single.p50Ms / floor.p50Ms;
    report.verdicts.push({
      figure: 'p50 of one send at a time, relative to the baseline',
      asked: '<= 2.00x',
      reached: `${ratio.toFixed(2)}x`,
      met: ratio <= 2,
    });
    return;
  }
  const asked = inFlight === 512 ? 0.6 : 0.5;
  const ratio = single.messagesPerSecond / floor.messagesPerSecond;
  report.verdicts.push({
    figure: `throughput relative to the baseline, ${inFlight} in flight`,
    asked: `>= ${asked * 100} %`,
    reached: `${(ratio * 100).toFixed(0)} %`,
    met: ratio >= asked,
  });
}

function judgeBatching(single: Row, batch: Row): void {
  const ratio = batch.messagesPerSecond / single.messagesPerSecond;
  report.verdicts.push({
    figure: 'client batching relative to one message per frame, 512 in flight',
    asked: '>= 2.50x',
    reached: `${ratio.toFixed(2)}x`,
    met: ratio >= 2.5,
  });
}

/** Elected and fixed masters, in turn, because the speed of a shared machine drifts. */
async function benchModes(dir: string): Promise<void> {
  const clusters = new Map<GroupMode, LocalCluster>();
  try {
    for (const mode of GROUP_MODES)
      clusters.set(mode, await startBenchCluster(dir, 'SYNC_FLUSH', 1, {}, 3, [], mode));
    for (const inFlight of [1, 512]) {
      const results = new Map<GroupMode, LoadResult[]>(GROUP_MODES.map((mode) => [mode, []]));
      for (let round = 0; round < rounds; round++) {
        for (const [mode, cluster] of clusters)
          results.get(mode)?.push(await sendOnce(cluster, inFlight, false));
      }
      for (const [mode, loads] of results) addRow(`send, ${mode}`, 'SYNC_FLUSH', 1, inFlight, loads);
    }
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
}

async function benchOverloaded(directory: string): Promise<void> {
  const { cases, checkout, overloadSeconds } = args;
  report.verdicts.push(
    ...(await benchOverload({ directory, cases, checkout, durationMs: overloadSeconds * 1000 })),
  );
}

async function benchBacklog(directory: string): Promise<void> {
  const { coldCases: cases, checkout, backlogGibibytes, realDisk = false } = args;
  report.verdicts.push(
    ...(await benchCold({ directory, cases, checkout, realDisk, backlogBytes: backlogGibibytes * 2 ** 30 })),
  );
}

async function benchSmallDisk(directory: string): Promise<void> {
  const diskBytes = Math.round(args.diskGibibytes * 2 ** 30);
  report.verdicts.push(...(await benchTurnover({ directory, diskBytes, sendsPerSecond: args.busyRate })));
}

async function benchManyClients(directory: string): Promise<void> {
  const { fleetCases: cases, checkout, clients, brokerGroups } = args;
  report.verdicts.push(...(await benchFleet({ directory, cases, checkout, clients, brokerGroups })));
}

async function benchSecured(directory: string): Promise<void> {
  const options = { directory, rounds, warmupMs: WARMUP_MS, durationMs, bodyBytes: BODY_BYTES };
  const { verdicts, rows } = await benchSecurity(options);
  report.extra['security'] = rows;
  report.verdicts.push(...verdicts);
}

async function benchTailRead(dir: string): Promise<void> {
  await withCluster(dir, 'SYNC_FLUSH', 1, async ({ namesrvAddr }) => {
    await preload(namesrvAddr, TOPIC, TAIL_MESSAGES, BODY_BYTES);
    const rates: number[] = [];
    for (let round = 0; round < rounds; round++)
      rates.push(await runTailRead(namesrvAddr, TOPIC, TAIL_MESSAGES));
    const rate = median(rates);
    report.extra['tailReadMessagesPerSecond'] = rates;
    report.verdicts.push({
      figure: 'tail read by one consumer',
      asked: '>= 80000 msg/s',
      reached: `${rate.toFixed(0)} msg/s`,
      met: rate >= 80_000,
    });
  });
}

async function benchLeased(directory: string): Promise<void> {
  const { verdicts, rates } = await benchLeases({ directory, rounds, durationMs, bodyBytes: BODY_BYTES });
  report.extra['leaseMessagesPerSecond'] = rates;
  report.verdicts.push(...verdicts);
}

async function benchKeyed(directory: string): Promise<void> {
  const { verdicts, rates } = await benchKeys({ directory, rounds, bodyBytes: BODY_BYTES });
  report.extra['keyedMessagesPerSecond'] = rates;
  report.verdicts.push(...verdicts);
}

async function benchLatency(dir: string): Promise<void> {
  await withCluster(dir, 'SYNC_FLUSH', 1, async ({ namesrvAddr }) => {
    const summaries = [];
    for (let round = 0; round < rounds; round++) {
      summaries.push(await runEndToEnd(namesrvAddr, TOPIC, 1000, durationMs * 2));
    }
    const p99 = median(summaries.map((summary) => summary.p99Ms));
    report.extra['endToEndLatency'] = summaries;
    report.verdicts.push({
      figure: 'send to listener at 1,000 msg/s, p99',
      asked: '<= 10 ms',
      reached: `${p99.toFixed(2)} ms`,
      met: p99 <= 10,
    });
  });
}

async function benchDelayed(directory: string): Promise<void> {
  const { verdicts, details } = await benchTimers({
    directory,
    waiting: args.waiting,
    rounds,
    warmupMs: WARMUP_MS,
    durationMs,
    bodyBytes: BODY_BYTES,
  });
  report.extra['timers'] = details;
  report.verdicts.push(...verdicts);
}

async function benchHeap(dir: string, minutes: number): Promise<void> {
  await withCluster(dir, 'SYNC_FLUSH', 3, async (cluster) => {
    const result = await watchHeap(cluster, TOPIC, minutes);
    report.extra['heap'] = result.samples;
    report.verdicts.push({
      figure: `heap of the brokers over ${minutes} minutes of load`,
      asked: 'flat: last fifth at most 1.25x the second',
      reached: `${result.growth.toFixed(2)}x maximum`,
      met: result.growth <= 1.25,
    });
  });
}

async function benchAll(): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'ledgermq-bench-'));
  try {
    if (wanted('default')) await benchDefault(dir);
    if (wanted('send')) await benchSends(dir);
    if (wanted('cost')) report.extra['cost'] = await benchCost(dir);
    if (wanted('threads')) report.extra['threads'] = await benchThreads(dir, rounds * durationMs);
    if (wanted('overload')) await benchOverloaded(dir);
    if (wanted('modes')) await benchModes(dir);
    if (wanted('security')) await benchSecured(dir);
    if (wanted('read')) await benchTailRead(dir);
    if (wanted('cold')) await benchBacklog(dir);
    if (args.only === 'headline') report.verdicts.push(...(await benchHeadline(dir, args.messages)));
    if (wanted('turnover')) await benchSmallDisk(dir);
    if (args.only === 'kept') report.verdicts.push(...(await benchKept(dir, args.keptMessages)));
    if (wanted('fleet')) await benchManyClients(dir);
    if (wanted('keys')) await benchKeyed(dir);
    if (args.only === 'timeline') report.verdicts.push(...(await benchTimeline(dir, args.timelineMessages)));
    if (wanted('leases')) await benchLeased(dir);
    if (wanted('worker'))
      report.verdicts.push(
        ...(await benchWorker({ directory: dir, rounds, durationMs, bodyBytes: BODY_BYTES })),
      );
    if (wanted('jobs'))
      report.verdicts.push(
        ...(await benchJobs({
          directory: dir,
          rounds,
          durationMs,
          bodyBytes: BODY_BYTES,
          keys: args.remembered,
        })),
      );
    if (wanted('latency')) await benchLatency(dir);
    if (wanted('idle')) report.verdicts.push(...(await benchIdle(dir)));
    if (wanted('console')) report.verdicts.push(...(await benchConsole(dir, rounds, BODY_BYTES)));
    if (wanted('timers')) await benchDelayed(dir);
    if (args.heapMinutes > 0) await benchHeap(dir, args.heapMinutes);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
  console.log('');
  if (report.rows.length > 0) printTable(report.rows);
}

/** Compares this tree with another revision. On a shared machine CPU time is more reliable than the rate. */
async function compare(revision: string): Promise<void> {
  const rows = await compareWithRevision({
    revision,
    clients: args.compareClients ?? COMPARED_CLIENTS,
    rounds,
    durationMs,
    warmupMs: WARMUP_MS,
    bodyBytes: BODY_BYTES,
  });
  if (rows === null) process.exit(EXIT_INTERRUPTED);
  printComparison(rows);
  report.extra['comparison'] = { revision, rows };
  report.verdicts.push(...judgeComparison(rows));
}

await (args.compare === undefined ? benchAll() : compare(args.compare));
printVerdicts(report.verdicts);
console.log(JSON.stringify(report));
writeReport(args.json, report);
