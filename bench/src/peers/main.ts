/** `npm run bench:peers`: LedgerMQ, RocketMQ, Kafka and BullMQ in turns. bench/peers/README.md has the method. */
import { Command, InvalidArgumentError } from 'commander';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { inTemporaryDirectory, isolated } from '../java/isolation.ts';
import { downloadLibraries } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import { count, notNegative, positive } from '../options.ts';
import { machine, printVerdicts, writeReport } from '../report.ts';
import { rotated } from '../turns.ts';
import { JavaClient, PEERS_PROJECT, type Client } from './clients.ts';
import { judge } from './goals.ts';
import { LOAD_NAMES, LOADS, type Load, type LoadName, type Timing, TOPICS } from './loads.ts';
import { bullClient, downloadBullMQ, ownClient } from './node-clients.ts';
import { plot } from './plot.ts';
import { rampAfterKill, rampAfterStart, type Ramp } from './ramps.ts';
import { printRatios, printResults, summarize } from './results.ts';
import { SlowDisk } from './slow-disk.ts';
import { Stage, type Cell, type Measurement } from './stage.ts';
import {
  startSystem,
  SYSTEM_NAMES,
  SYSTEMS,
  type Surroundings,
  type System,
  type SystemName,
} from './systems.ts';
import { warmUp } from './warm-up.ts';

interface Arguments {
  readonly systems: readonly SystemName[];
  readonly loads: readonly (LoadName | 'ramps')[];
  readonly clients: readonly ('java' | 'own')[];
  readonly warmup: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly compare?: string;
  readonly nodeArguments?: string;
  readonly json?: string;
  readonly svg?: string;
}

const HELP = `
Systems, each with three replicas except Redis; LedgerMQ with its gateway. A send is acknowledged when:
${SYSTEM_NAMES.map((name) => `  ${name.padEnd(17)}${SYSTEMS[name].durability}`).join('\n')}

Loads:
${LOAD_NAMES.map((name) => `  ${name.padEnd(17)}${LOADS[name].title}`).join('\n')}
  ramps            send-512 after a cold start of "default", and after "one-group" has lost its master;
                   1,500 sends at once after a cold start

Needs a JDK, Maven, cc, redis-server, 16 GiB of memory, 50 GB of disk, and Linux with unshare and ip. Takes more than half an hour.
  --systems default,rocketmq                          10 minutes
  --systems default --loads send-512 --warmup 15      2 minutes`;

function listOf(choices: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => choices.includes(name))) return names;
    throw new InvalidArgumentError(`expected some of ${choices.join(',')}.`);
  };
}

function builtCheckout(path: string): string {
  if (existsSync(join(path, 'packages', 'harness', 'dist'))) return resolve(path);
  throw new InvalidArgumentError('expected the directory of a checkout in which npm run setup has run.');
}

const ALL_LOADS = [...LOAD_NAMES, 'ramps'];
const WARMUP_SECONDS = 60;
const ROUNDS = 3;
const OFFERED = SYSTEM_NAMES.filter((name) => name !== 'revision');
const given = new Command('bench:peers')
  .description('compare LedgerMQ with RocketMQ, Kafka and BullMQ')
  .option('--systems <names>', 'separated by commas', listOf(OFFERED), OFFERED)
  .option(
    '--compare <checkout>',
    'adds the system "revision": a checkout of 0.2.0 or later after npm run setup',
    builtCheckout,
  )
  .option('--loads <names>', 'separated by commas', listOf(ALL_LOADS), ALL_LOADS)
  .option('--clients <names>', 'of LedgerMQ', listOf(['java', 'own']), ['java', 'own'])
  .option(
    '--warmup <seconds>',
    'least load on each system before the rounds; up to four times as much while its rate rises',
    notNegative,
    WARMUP_SECONDS,
  )
  .option('--rounds <n>', 'rounds that count', count, ROUNDS)
  .option('--seconds <n>', 'duration of a turn; twice as long for latencies', positive, 2)
  .option('--node-arguments <text>', 'options of Node.js for the nodes of LedgerMQ, such as --cpu-prof')
  .option('--json <file>', 'also write the report to this file')
  .option('--svg <file>', 'also write a plot to this file')
  .addHelpText('after', HELP)
  .showHelpAfterError()
  .parse()
  .opts<Arguments>();
const args: Arguments =
  given.compare === undefined ? given : { ...given, systems: [...given.systems, 'revision'] };

const LEAD_IN_MS = 500;
const WARM_UP: Timing = { leadInMs: 0, ms: 1_500 };
/** Long loads that no goal needs. They run only if `--loads` names them. */
const SPARED: Partial<Record<SystemName, readonly Load['action'][]>> = {
  revision: ['jobs'],
  'one-group': ['jobs'],
  'one-group-async': ['jobs'],
  'rocketmq-async': ['backlog', 'latency'],
};
const loads = LOAD_NAMES.filter((name) => args.loads.includes(name));
const measurements: Measurement[] = [];
const ramps: Ramp[] = [];
/** The systems whose rates still rose at the end of their warm-up. */
const unlevel: SystemName[] = [];

function timingOf(load: LoadName): Timing {
  const factor = LOADS[load].action === 'latency' ? 2 : 1;
  return { leadInMs: factor * LEAD_IN_MS, ms: Math.round(factor * args.seconds * 1000) };
}

function cellsOf(system: System, java: JavaClient): Cell[] {
  const { product, fsync } = SYSTEMS[system.name];
  const names = product === 'LedgerMQ' ? args.clients : ['java'];
  const clients =
    product === 'Redis' ? [bullClient] : names.map((name): Client => (name === 'own' ? ownClient : java));
  const spared = args.loads === ALL_LOADS ? (SPARED[system.name] ?? []) : [];
  return loads.flatMap((load) =>
    clients.flatMap((client) =>
      spared.includes(LOADS[load].action) || (!fsync && LOADS[load].syncMs !== undefined)
        ? []
        : client.variants(LOADS[load]).map((variant) => ({ system, client, load, variant })),
    ),
  );
}

async function runTurn(stage: Stage, title: string, cell: Cell, timing: Timing): Promise<Measurement> {
  const turn = await stage.measure(cell, timing);
  const micros = Object.entries(turn.micros).map(([name, used]) => `${name} ${used.toFixed(1)}`);
  const latency = turn.p99Ms === undefined ? '' : `, p99 ${turn.p99Ms.toFixed(1)} ms`;
  console.log(
    `${process.uptime().toFixed(0)} s, ${title}, ${turn.load}, ${turn.system}, ${turn.client} (${turn.variant}): ` +
      `${turn.messagesPerSecond.toFixed(0)} msg/s${latency}; us: ${micros.join(', ')}`,
  );
  return turn;
}

/** Stores the backlog of a system, and warms it up. */
async function prepare(
  stage: Stage,
  system: System,
  cells: readonly Cell[],
  java: JavaClient,
): Promise<void> {
  if (cells.length === 0) return;
  if (system.name !== 'redis' && cells.some(({ load }) => TOPICS[LOADS[load].action] === TOPICS.backlog)) {
    console.log(`${process.uptime().toFixed(0)} s, ${system.name} stores the backlog`);
    await stage.give(system, java);
    await java.fillBacklog(system.address);
  }
  const isLevel = await warmUp(cells, args.warmup, (cell) => runTurn(stage, 'warm-up', cell, WARM_UP));
  if (!isLevel) unlevel.push(system.name);
}

async function runRamps(stage: Stage, system: System, surroundings: Surroundings): Promise<void> {
  const measures: Partial<Record<SystemName, (() => Promise<Ramp>)[]>> = {
    default: (['a cold start', 'a burst'] as const).map(
      (event) => () => rampAfterStart(stage, event, surroundings),
    ),
    'one-group': [() => rampAfterKill(stage, system, surroundings)],
  };
  for (const measure of measures[system.name] ?? []) {
    for (let round = 0; round < args.rounds; round++) {
      const ramp = await measure();
      console.log(`after ${ramp.event}, ${system.name}, msg/s in each second: ${ramp.bySecond.join(' ')}`);
      ramps.push(ramp);
    }
  }
}

/** Measures systems that are compared with each other. */
async function runPart(
  directory: string,
  names: readonly SystemName[],
  javaFor: (name: SystemName) => JavaClient,
  disk: SlowDisk | null,
): Promise<void> {
  const nodeArguments = args.nodeArguments?.split(' ') ?? [];
  const surroundings = (name: SystemName): Surroundings => ({
    ...{ directory: join(directory, name), client: javaFor(name), nodeArguments },
    checkout: name === 'revision' ? args.compare : undefined,
  });
  const systems: System[] = [];
  try {
    for (const name of names) systems.push(await startSystem(name, surroundings(name)));
    for (const system of systems)
      console.log(`${system.name}: ${[...system.pids()].map(([name, pid]) => `${name} ${pid}`).join(', ')}`);
    using stage = new Stage(directory, systems, [...new Set(names.map(javaFor))], disk);
    const cells = systems.flatMap((system) => cellsOf(system, javaFor(system.name)));
    for (const system of systems)
      await prepare(
        stage,
        system,
        cells.filter((cell) => cell.system === system),
        javaFor(system.name),
      );
    for (let round = 0; round < args.rounds; round++) {
      for (const load of loads) {
        for (const cell of rotated(
          cells.filter((one) => one.load === load),
          round,
        ))
          measurements.push(await runTurn(stage, `round ${round + 1}`, cell, timingOf(load)));
      }
    }
    for (const system of args.loads.includes('ramps') ? systems : [])
      await runRamps(stage, system, surroundings(system.name));
  } finally {
    for (const system of systems) await system[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function runParts(directory: string): Promise<void> {
  const disk = loads.some((load) => LOADS[load].syncMs !== undefined) ? new SlowDisk(directory) : null;
  await using stock = new JavaClient(directory, 'RocketMQ');
  for (const fsync of [true, false]) {
    const names = SYSTEM_NAMES.filter((name) => args.systems.includes(name) && SYSTEMS[name].fsync === fsync);
    if (names.length === 0) continue;
    await using kafka = names.some(isKafka) ? new JavaClient(directory, 'Kafka') : null;
    await runPart(join(directory, 'data'), names, (name) => (isKafka(name) ? kafka : null) ?? stock, disk);
  }
}

/** If a part fails, what was measured before is still reported. */
function run(directory: string): Promise<void> {
  return runParts(directory).finally(report);
}

function report(): void {
  const results = summarize(measurements);
  const verdicts = judge(results, ramps);
  console.log('');
  printResults(results);
  printRatios(measurements);
  printVerdicts(verdicts);
  if (unlevel.length > 0) console.log(`not level at the end of the warm-up: ${unlevel.join(', ')}`);
  if (args.rounds < ROUNDS || args.warmup < WARMUP_SECONDS)
    console.log(
      `These verdicts are unreliable: they need ${ROUNDS} rounds and a warm-up of ${WARMUP_SECONDS} s.`,
    );
  const systems = Object.fromEntries(args.systems.map((name) => [name, SYSTEMS[name]]));
  writeReport(args.json, {
    machine: machine(),
    options: args,
    systems,
    results,
    verdicts,
    ramps,
    unlevel,
    measurements,
  });
  if (args.svg === undefined) return;
  mkdirSync(dirname(args.svg), { recursive: true });
  writeFileSync(args.svg, plot(results));
}

function download(): void {
  downloadLibraries(ROCKETMQ_PROJECT);
  if (args.systems.some(isKafka)) downloadLibraries(PEERS_PROJECT);
  if (args.systems.includes('redis')) downloadBullMQ();
}

function isKafka(name: SystemName): boolean {
  return SYSTEMS[name].product === 'Kafka';
}

// One cluster of LedgerMQ needs no namespaces, which would hide its processes from a profiler.
if (args.systems.length === 1 && args.systems.every((name) => SYSTEMS[name].product === 'LedgerMQ')) {
  download();
  await inTemporaryDirectory(run);
} else await isolated(download, run);
