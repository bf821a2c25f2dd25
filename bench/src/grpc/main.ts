/** `npm run bench:grpc`: RocketMQ's gRPC SDK for Java through the gateway, and through Apache's proxy in front of RocketMQ 5.3.3. */
import { cpuSeconds } from '@ledgermq/cluster';
import { Command } from 'commander';
import { setTimeout as delay } from 'node:timers/promises';
import { TOPIC } from '../bench-cluster.ts';
import { isolated } from '../java/isolation.ts';
import { downloadLibraries } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import { positive } from '../options.ts';
import { machine, median, printCells, printVerdicts, sum, writeReport, type Verdict } from '../report.ts';
import { rotated } from '../turns.ts';
import { JavaClient, type Load, type Turn } from './java.ts';
import { startLedgerMQ, startRocketMQ, type System } from './systems.ts';

const HELP = `
Needs Java, Maven, and Linux with unshare and ip. Takes five minutes. Both systems run all the time,
with one broker group of three replicas that sync their disks, and take turns. Figures are medians
over the rounds; a ratio compares the turns of one round.`;

const args = new Command('bench:grpc')
  .description("compare the gRPC endpoint with Apache's proxy in front of RocketMQ")
  .option('--warmup <seconds>', 'time for rounds that do not count', positive, 150)
  .option('--rounds <n>', 'rounds that count', positive, 7)
  .option('--seconds <n>', 'duration of a turn', positive, 2)
  .option('--json <file>', 'also write the report to this file')
  .addHelpText('after', HELP)
  .showHelpAfterError()
  .parse()
  .opts<{ warmup: number; rounds: number; seconds: number; json?: string }>();

const BODY_BYTES = 1024;
/** In this order, so that there is something to receive. */
const LOADS: Readonly<Record<string, Load>> = {
  'sends, 256 in flight': { action: 'send', inFlight: 256 },
  'sends, one at a time': { action: 'send', inFlight: 1 },
  'receives of 32 with acknowledgements, 8 in flight': { action: 'receive', inFlight: 8 },
};
/** A turn begins when the servers use less than this share of a core, or after the longer time. */
const QUIET = { share: 0.3, lookMs: 100, waitMsMax: 1_000 };

interface Measurement extends Turn {
  readonly load: string;
  readonly system: string;
  readonly messagesPerSecond: number;
  /** CPU time per message. */
  readonly endpointMicros: number;
  readonly serversMicros: number;
  /** What the system that had no turn used meanwhile. */
  readonly otherCores: number;
}

function cpuOf(pids: readonly number[]): number {
  return sum(pids.map((pid) => cpuSeconds(pid) ?? Number.NaN));
}

/** Compilers and background work of one turn must not slow the next one down. */
async function quiet(systems: readonly System[]): Promise<void> {
  const pids = systems.flatMap((system) => system.pids);
  for (let waitedMs = 0; waitedMs < QUIET.waitMsMax; waitedMs += QUIET.lookMs) {
    const before = cpuOf(pids);
    await delay(QUIET.lookMs);
    if ((cpuOf(pids) - before) * 1000 < QUIET.share * QUIET.lookMs) return;
  }
}

async function runRound(client: JavaClient, systems: readonly System[]): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  for (const [name, load] of Object.entries(LOADS)) {
    for (const system of systems) {
      await quiet(systems);
      const [endpoint, servers] = [cpuOf([system.endpointPid]), cpuOf(system.pids)];
      const others = systems.flatMap((one) => (one === system ? [] : one.pids));
      const idle = cpuOf(others);
      const turn = await client.turn(system.address, load, args.seconds * 1000);
      measurements.push({
        ...{ load: name, system: system.name, ...turn },
        messagesPerSecond: turn.messages / turn.seconds,
        otherCores: (cpuOf(others) - idle) / turn.seconds,
        endpointMicros: ((cpuOf([system.endpointPid]) - endpoint) * 1e6) / turn.messages,
        serversMicros: ((cpuOf(system.pids) - servers) * 1e6) / turn.messages,
      });
    }
  }
  return measurements;
}

async function measure(directory: string): Promise<Measurement[]> {
  await using theirs = await startRocketMQ(directory);
  await using ours = await startLedgerMQ(directory);
  await using client = new JavaClient(directory, TOPIC, BODY_BYTES);
  const systems = [ours, theirs];
  const round = async (title: string, number: number): Promise<Measurement[]> => {
    const all = await runRound(client, rotated(systems, number));
    const ratesOf = ({ name }: System): string[] =>
      all.flatMap(({ system, messagesPerSecond }) => (system === name ? messagesPerSecond.toFixed(0) : []));
    console.log(
      `${title}, msg/s: ${systems.map((one) => `${one.name} ${ratesOf(one).join(' ')}`).join(', ')}`,
    );
    return all;
  };
  for (const end = performance.now() + args.warmup * 1000; performance.now() < end;)
    await round('warm-up', 0);
  const measurements: Measurement[] = [];
  for (let number = 1; number <= args.rounds; number++)
    measurements.push(...(await round(`round ${number}`, number)));
  return measurements;
}

function report(measurements: readonly Measurement[]): void {
  const rows = [
    ['load', 'system', 'msg/s', 'p50 ms', 'endpoint us', 'all servers us', 'cores of the other', 'failed'],
  ];
  const verdicts: Verdict[] = [];
  for (const load of Object.keys(LOADS)) {
    const [ours = [], theirs = []] = ['LedgerMQ', 'RocketMQ'].map((system) => {
      const turns = measurements.filter((one) => one.load === load && one.system === system);
      const cell = (name: keyof Omit<Measurement, 'load' | 'system'>, digits = 0): string =>
        median(turns.map((turn) => turn[name])).toFixed(digits);
      const figures = [
        cell('messagesPerSecond'),
        cell('p50Ms', 2),
        cell('endpointMicros'),
        cell('serversMicros'),
      ];
      rows.push([
        load,
        system,
        ...figures,
        cell('otherCores', 2),
        String(sum(turns.map(({ failed }) => failed))),
      ]);
      return turns;
    });
    const ratios = ours.map(
      (turn, i) => turn.messagesPerSecond / (theirs[i]?.messagesPerSecond ?? Number.NaN),
    );
    const [ratio, least, most] = [median(ratios), Math.min(...ratios), Math.max(...ratios)];
    verdicts.push({
      figure: `${load}, relative to RocketMQ`,
      asked: '>= 1.00x',
      reached: `${ratio.toFixed(2)}x (${least.toFixed(2)} to ${most.toFixed(2)})`,
      met: ratio >= 1 && Number.isFinite(ratio) && ours.every(({ failed }) => failed === 0),
    });
  }
  printCells(rows, 2);
  printVerdicts(verdicts);
  writeReport(args.json, { machine: machine(), measurements, verdicts });
}

await isolated(
  () => downloadLibraries(ROCKETMQ_PROJECT),
  async (directory) => report(await measure(directory)),
);
