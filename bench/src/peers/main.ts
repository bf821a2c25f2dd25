/** `npm run bench:peers`: LedgerMQ, RocketMQ and Kafka in turns, at equal durability. bench/peers/README.md has the method. */
import { Command, InvalidArgumentError } from 'commander';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inTemporaryDirectory, isolated } from '../java/isolation.ts';
import { downloadLibraries } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import { count, notNegative, positive } from '../options.ts';
import { machine, printVerdicts, writeReport } from '../report.ts';
import { rotated } from '../turns.ts';
import { JavaClient, ownClient, PEERS_PROJECT, type Client } from './clients.ts';
import { judge } from './goals.ts';
import { LOAD_NAMES, LOADS, type Load, type LoadName, type Timing } from './loads.ts';
import { plot } from './plot.ts';
import { rampAfterKill, rampAfterStart, type Ramp } from './ramps.ts';
import { printResults, summarize } from './results.ts';
import { Stage, type Cell, type Measurement } from './stage.ts';
import {
  startSystem,
  SYSTEM_NAMES,
  SYSTEMS,
  type Surroundings,
  type System,
  type SystemName,
} from './systems.ts';

interface Arguments {
  readonly systems: readonly SystemName[];
  readonly loads: readonly (LoadName | 'ramps')[];
  readonly clients?: readonly ('java' | 'own')[];
  readonly warmup: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly nodeArguments?: string;
  readonly json?: string;
  readonly svg?: string;
}

const HELP = `
Systems, each with three replicas; LedgerMQ with its gateway. A send is acknowledged when:
${SYSTEM_NAMES.map((name) => `  ${name.padEnd(17)}${SYSTEMS[name].durability}`).join('\n')}

Loads:
${LOAD_NAMES.map((name) => `  ${name.padEnd(17)}${LOADS[name].title}`).join('\n')}
  ramps            send-512 after a cold start of "default", and after "one-group" has lost its master

Needs a JDK, Maven, 12 GiB of memory, 30 GB of disk, and Linux with unshare and ip. Takes 18 minutes.
  --systems default,rocketmq                          7 minutes
  --systems default --loads send-512 --warmup 15      half a minute`;

function listOf(choices: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => choices.includes(name))) return names;
    throw new InvalidArgumentError(`expected some of ${choices.join(',')}.`);
  };
}

const ALL_LOADS = [...LOAD_NAMES, 'ramps'];
const WARMUP_SECONDS = 70;
const ROUNDS = 3;
const args = new Command('bench:peers')
  .description('compare LedgerMQ with RocketMQ and Kafka')
  .option('--systems <names>', 'separated by commas', listOf(SYSTEM_NAMES), [...SYSTEM_NAMES])
  .option('--loads <names>', 'separated by commas', listOf(ALL_LOADS), ALL_LOADS)
  .option(
    '--clients <names>',
    'of LedgerMQ: java, own (default: java, and both for one-group-async)',
    listOf(['java', 'own']),
  )
  .option(
    '--warmup <seconds>',
    'load on each system before the rounds, with its backlog',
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

const LEAD_IN_MS = 500;
/** Long loads that no goal needs. They run only if `--loads` names them. */
const SPARED: Partial<Record<SystemName, readonly Load['action'][]>> = {
  'one-group': ['latency'],
  'rocketmq-async': ['backlog', 'latency'],
};
/** Too few messages to get code compiled, so they are warmed up only once. */
const LIGHT: readonly LoadName[] = ['send-1', 'latency-1000'];
const loads = LOAD_NAMES.filter((name) => args.loads.includes(name));
const measurements: Measurement[] = [];
const ramps: Ramp[] = [];

function timingOf(load: LoadName): Timing {
  const factor = LOADS[load].action === 'latency' ? 2 : 1;
  return { leadInMs: factor * LEAD_IN_MS, ms: Math.round(factor * args.seconds * 1000) };
}

function cellsOf(system: System, java: JavaClient): Cell[] {
  const usual = system.name === 'one-group-async' ? ['java', 'own'] : ['java'];
  const names = SYSTEMS[system.name].product === 'LedgerMQ' ? (args.clients ?? usual) : ['java'];
  const clients = names.map((name): Client => (name === 'own' ? ownClient : java));
  const spared = args.loads === ALL_LOADS ? (SPARED[system.name] ?? []) : [];
  return loads.flatMap((load) =>
    clients.flatMap((client) =>
      spared.includes(LOADS[load].action)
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

/** Each system stores its backlog, and then they go through their loads in turns, each until it has had its time. */
async function warmUp(
  stage: Stage,
  cells: readonly Cell[],
  javaFor: (name: SystemName) => JavaClient,
): Promise<void> {
  const plans: { readonly own: readonly Cell[]; leftMs: number }[] = [];
  for (const system of new Set(cells.map((cell) => cell.system))) {
    const own = cells.filter((cell) => cell.system === system);
    const startedAt = performance.now();
    if (own.some(({ load }) => load === 'backlog')) {
      console.log(`${process.uptime().toFixed(0)} s, ${system.name} stores the backlog`);
      stage.give(system, javaFor(system.name));
      await javaFor(system.name).fillBacklog(system.address);
    }
    plans.push({ own, leftMs: args.warmup * 1000 - (performance.now() - startedAt) });
  }
  // However slow a system is, each of its loads is warmed up once.
  const unfinished = (step: number): typeof plans =>
    plans.filter(({ own, leftMs }) => leftMs > 0 || step < own.length);
  for (let step = 0; unfinished(step).length > 0; step++) {
    for (const plan of unfinished(step)) {
      const startedAt = performance.now();
      const heavy = plan.own.filter(({ load }) => !LIGHT.includes(load));
      const choice = step < plan.own.length || heavy.length === 0 ? plan.own : heavy;
      for (const cell of rotated(choice, step).slice(0, 1))
        await runTurn(stage, 'warm-up', cell, { leadInMs: 0, ms: 2000 });
      plan.leftMs -= performance.now() - startedAt;
    }
  }
}

async function runRamps(stage: Stage, system: System, surroundings: Surroundings): Promise<void> {
  const measure = {
    default: () => rampAfterStart(stage, 'default', surroundings),
    'one-group': () => rampAfterKill(stage, system, surroundings),
  };
  if (system.name !== 'default' && system.name !== 'one-group') return;
  for (let round = 0; round < args.rounds; round++) {
    const ramp = await measure[system.name]();
    console.log(`after ${ramp.event}, ${system.name}, msg/s in each second: ${ramp.bySecond.join(' ')}`);
    ramps.push(ramp);
  }
}

/** Measures systems that are compared with each other. */
async function runPart(
  directory: string,
  names: readonly SystemName[],
  javaFor: (name: SystemName) => JavaClient,
): Promise<void> {
  const nodeArguments = args.nodeArguments?.split(' ') ?? [];
  const surroundings = (name: SystemName): Surroundings => ({
    ...{ directory: join(directory, name), client: javaFor(name), nodeArguments },
  });
  const systems: System[] = [];
  try {
    for (const name of names) systems.push(await startSystem(name, surroundings(name)));
    for (const system of systems)
      console.log(`${system.name}: ${[...system.pids()].map(([name, pid]) => `${name} ${pid}`).join(', ')}`);
    using stage = new Stage(directory, systems, [...new Set(names.map(javaFor))]);
    const cells = systems.flatMap((system) => cellsOf(system, javaFor(system.name)));
    await warmUp(stage, cells, javaFor);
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
  await using stock = new JavaClient(directory, 'RocketMQ');
  for (const fsync of [true, false]) {
    const names = SYSTEM_NAMES.filter((name) => args.systems.includes(name) && SYSTEMS[name].fsync === fsync);
    if (names.length === 0) continue;
    await using kafka = names.includes('kafka') ? new JavaClient(directory, 'Kafka') : null;
    await runPart(join(directory, 'data'), names, (name) => (name === 'kafka' ? kafka : null) ?? stock);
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
  printVerdicts(verdicts);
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
    measurements,
  });
  if (args.svg === undefined) return;
  mkdirSync(dirname(args.svg), { recursive: true });
  writeFileSync(args.svg, plot(results));
}

function download(): void {
  downloadLibraries(ROCKETMQ_PROJECT);
  if (args.systems.includes('kafka')) downloadLibraries(PEERS_PROJECT);
}

// One cluster of LedgerMQ needs no namespaces, which would hide its processes from a profiler.
if (args.systems.length === 1 && args.systems.every((name) => SYSTEMS[name].product === 'LedgerMQ')) {
  download();
  await inTemporaryDirectory(run);
} else await isolated(download, run);
