/** `npm run bench:grpc`: RocketMQ's gRPC SDK for Java through the gateway, and through Apache's proxy in front of RocketMQ 5.3.3. */
import { cpuSeconds } from '@ledgermq/cluster';
import { Command } from 'commander';
import { TOPIC } from '../bench-cluster.ts';
import { isolated } from '../java/isolation.ts';
import { downloadLibraries } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import { count, positive } from '../options.ts';
import { machine, median, printCells, printVerdicts, sum, writeReport, type Verdict } from '../report.ts';
import { compilerSeconds } from './compiler-time.ts';
import { JavaClient, type Load, type Turn } from './java.ts';
import { compareRecovery } from './recovery.ts';
import { startLedgerMQ, startRocketMQ, type System } from './systems.ts';

const HELP = `
Needs Java, Maven, and Linux with unshare and ip. Takes seven minutes. Each system has one broker
group of three replicas that sync their disks. Each runs alone, because servers use CPU time while
they wait. RocketMQ warms up far more slowly, so it comes second, with the client already warm, and
LedgerMQ gets a quarter of its warm-up. The cores that the compilers of the JVMs use show whether
that was enough. Figures are medians over the rounds.

--recovery has no warm-up or rounds, takes five minutes, and gives LedgerMQ two broker groups. It fails
if LedgerMQ recovers later than RocketMQ, misses a message, or makes a wrong number of retries.`;

const args = new Command('bench:grpc')
  .description("compare the gRPC endpoint with Apache's proxy in front of RocketMQ")
  .option('--warmup <seconds>', 'time for rounds that do not count', positive, 220)
  .option('--rounds <n>', 'rounds that count', count, 5)
  .option('--seconds <n>', 'duration of a turn', positive, 2)
  .option('--recovery', 'compare outages, retries and filters of simple consumers instead of speed')
  .option('--json <file>', 'also write the report to this file')
  .addHelpText('after', HELP)
  .showHelpAfterError()
  .parse()
  .opts<{ warmup: number; rounds: number; seconds: number; recovery?: true; json?: string }>();

const BODY_BYTES = 1024;
/** In this order, so that there is something to receive. */
const LOADS: Readonly<Record<string, Load>> = {
  'sends, 256 in flight': { action: 'send', inFlight: 256 },
  'sends, one at a time': { action: 'send', inFlight: 1 },
  'receives of 32 with acknowledgements, 8 in flight': { action: 'receive', inFlight: 8 },
};

interface Measurement extends Turn {
  readonly load: string;
  readonly system: string;
  readonly messagesPerSecond: number;
  /** CPU time per message. */
  readonly endpointMicros: number;
  readonly serversMicros: number;
  readonly clientMicros: number;
  /** What the compilers of all JVMs used meanwhile. It is part of the times above. */
  readonly compilerCores: number;
}

function cpuOf(pids: readonly number[]): number {
  return sum(pids.map((pid) => cpuSeconds(pid) ?? Number.NaN));
}

async function runRound(client: JavaClient, system: System): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  const used = (): Record<'endpoint' | 'servers' | 'client' | 'compilers', number> => ({
    endpoint: cpuOf([system.endpointPid]),
    servers: cpuOf(system.pids),
    client: cpuOf([client.pid]),
    compilers: sum([client.pid, ...system.pids].map(compilerSeconds)),
  });
  for (const [name, load] of Object.entries(LOADS)) {
    const before = used();
    const turn = await client.turn(system.address, load, args.seconds * 1000);
    const after = used();
    const micros = (part: keyof typeof after): number => ((after[part] - before[part]) * 1e6) / turn.messages;
    measurements.push({
      ...{ load: name, system: system.name, ...turn },
      messagesPerSecond: turn.messages / turn.seconds,
      endpointMicros: micros('endpoint'),
      serversMicros: micros('servers'),
      clientMicros: micros('client'),
      compilerCores: (after.compilers - before.compilers) / turn.seconds,
    });
  }
  return measurements;
}

async function measureAlone(
  client: JavaClient,
  starting: Promise<System>,
  warmupSeconds: number,
): Promise<Measurement[]> {
  await using system = await starting;
  const round = async (title: string): Promise<Measurement[]> => {
    const all = await runRound(client, system);
    const rates = all.map(({ messagesPerSecond }) => messagesPerSecond.toFixed(0));
    console.log(`${system.name}, ${title}, msg/s: ${rates.join(' ')}`);
    return all;
  };
  for (const end = performance.now() + warmupSeconds * 1000; performance.now() < end;) await round('warm-up');
  const measurements: Measurement[] = [];
  for (let number = 1; number <= args.rounds; number++)
    measurements.push(...(await round(`round ${number}`)));
  await client.leave(system.address);
  return measurements;
}

async function measure(directory: string): Promise<Measurement[]> {
  await using client = new JavaClient(directory, TOPIC, BODY_BYTES);
  const topics = [{ name: TOPIC }];
  const ours = await measureAlone(client, startLedgerMQ(directory, topics), args.warmup / 4);
  return [...ours, ...(await measureAlone(client, startRocketMQ(directory, topics), args.warmup))];
}

function report(measurements: readonly Measurement[]): void {
  const rows = [
    [
      'load',
      'system',
      'msg/s',
      'p50 ms',
      'endpoint us',
      'all servers us',
      'client us',
      'compiler cores',
      'failed',
    ],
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
        cell('clientMicros'),
      ];
      rows.push([
        load,
        system,
        ...figures,
        cell('compilerCores', 2),
        String(sum(turns.map(({ failed }) => failed))),
      ]);
      return turns;
    });
    const ratesOf = (turns: readonly Measurement[]): number[] => turns.map((turn) => turn.messagesPerSecond);
    const ratios = ratesOf(ours).map((rate) => rate / median(ratesOf(theirs)));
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
  async (directory) =>
    args.recovery ? compareRecovery(directory, args.json) : report(await measure(directory)),
);
