import type { Relaxations } from '../checks/relaxations.ts';
import { DiskRate } from '../machines/disk-rate.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import { LOOK_MS, type Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import type { Script } from '../run/scenario.ts';
import { drawOverloadParameters } from '../seed/parameter-drawing.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { ClientPorts } from '../workload/client-ports.ts';
import { stockSender, type LoadOutcome, type StockHabits } from '../workload/load-senders.ts';
import { GATEWAY } from '../world/layout.ts';

const MIB = 1024 * 1024;
/** The header and the properties of a stored message. */
const RECORD_BYTES = 200;
const LOAD_MS_MAX = 600_000;
/** The attempts that RocketMQ's clients make for a synchronous send. */
const ATTEMPTS = 3;

/** Equal processes with a RocketMQ client each. All amounts are totals, in seconds of the disk's capacity. */
export interface Load extends StockHabits {
  readonly processes?: number;
  readonly startMs?: number;
  /** The work to send. */
  readonly seconds: number;
  /** The most that is in flight. Default: no limit. */
  readonly inFlightSeconds?: number;
  /** The part that is ready at the start. Default: all, or none with `factor`. */
  readonly burstSeconds?: number;
  /** The rate at which the rest becomes ready, as a multiple of the capacity. */
  readonly factor?: number;
  /** A failed attempt is followed by another. */
  readonly retries?: boolean;
  /** What must be true of its attempts: all are stored, under 1 % are unknown, or each gets a response before its timeout. */
  readonly expects?: 'stored' | 'known' | 'answered';
}

export interface LoadPlan {
  readonly mibPerSecond: number;
  readonly bodyBytes: number;
  readonly loads: readonly Load[];
  readonly fault?: {
    readonly kind: 'kill-master' | 'hand-over' | 'slow-follower' | 'stall-disks';
    readonly atMs: number;
  };
}

/** The attempts of one `Load`. */
export interface LoadFigures extends Record<LoadOutcome, number> {
  slowestMs: number;
  /** From the start of all loads to its last response. */
  endMs: number;
}

/** Runs a plan on a cluster of the scenario `overload`. */
export async function runLoads(
  seed: number,
  plan: LoadPlan,
  options: RunOptions<never> = {},
): Promise<RunResult<never> & { readonly figures: readonly LoadFigures[] }> {
  let figures: readonly LoadFigures[] = [];
  const script = (run: Run): Script => {
    const loads = new LoadScript(run, plan);
    figures = loads.figures;
    return loads;
  };
  const result = await runScenario(
    { parameters: drawOverloadParameters, schedule: () => [], script },
    seed,
    options,
  );
  return { ...result, figures };
}

/** Draws importers with a long timeout, which must have everything stored, and perhaps a neighbour with the default timeout. */
export function drawImport(random: SeededRandom, fault: 'kill-master' | 'slow-follower' | null): LoadPlan {
  const inFlightSeconds = random.pick([2, 3, 4, 6]);
  const processes = random.pick([1, 1, 2, 5]);
  const importer: Load = {
    processes,
    seconds: inFlightSeconds * random.pick([1.2, 2, 3]),
    inFlightSeconds,
    timeoutMs: 30_000,
    expects: 'stored',
    ...(random.chance(0.3) ? { factor: random.pick([5, 10]) } : {}),
  };
  const neighbour: Load = {
    seconds: 1,
    factor: 0.1,
    retries: true,
    expects: fault === 'kill-master' ? 'answered' : 'stored',
    ...(fault === 'kill-master' || random.chance(0.5) ? { language: 'GO' } : {}),
  };
  return {
    mibPerSecond: random.pick([2, 4]),
    bodyBytes: random.pick([8_000, 16_000, 64_000]),
    loads: random.chance(0.5) ? [importer, neighbour] : [importer],
    ...(fault === null ? {} : { fault: { kind: fault, atMs: random.nextInt(1_000 * importer.seconds) } }),
  };
}

/** Lets RocketMQ's clients send to slow disks as a plan says, and checks what each of them expects. */
export class LoadScript implements Script {
  readonly relaxes: Relaxations = {};
  readonly faults: number;
  readonly figures: readonly LoadFigures[];
  readonly #run: Run;
  readonly #plan: LoadPlan;
  /** Messages per second. */
  readonly #capacity: number;
  #startedAt = 0;
  #unfinished = 0;

  constructor(run: Run, plan: LoadPlan) {
    this.#run = run;
    this.#plan = plan;
    this.#capacity = (plan.mibPerSecond * MIB) / (plan.bodyBytes + RECORD_BYTES);
    this.faults = plan.fault === undefined ? 1 : 2;
    this.figures = plan.loads.map(() => ({ stored: 0, refused: 0, unknown: 0, slowestMs: 0, endMs: 0 }));
  }

  async play(): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const { loads, fault, mibPerSecond } = this.#plan;
    await run.settle('the start');
    const starts: (() => void)[] = [];
    for (const [at, load] of loads.entries()) {
      for (let process = 0; process < (load.processes ?? 1); process += 1) {
        const before = starts.length;
        this.#connect(`load${at + 1}p${process + 1}`, load, this.figures[at] as LoadFigures, starts);
        await run.exactlyUntil('an application has sent a message', () => starts.length > before);
      }
    }
    const rates = world.nodes.map(() => new DiskRate(mibPerSecond * MIB, () => world.now));
    for (const [at, { disk }] of world.nodes.entries()) disk.setSyncCost(rates[at] ?? null);
    this.#startedAt = world.now;
    for (const start of starts) start();
    if (fault !== undefined) world.after(fault.atMs, () => this.#strike(fault.kind, rates));
    if (!(await run.eventually(() => this.#unfinished === 0, LOAD_MS_MAX, LOOK_MS)))
      world.report('overload-lasts', `${this.#unfinished} messages are not sent`);
    for (const { disk } of world.nodes) disk.setSyncCost(null);
    world.heal();
  }

  check(): void {
    const { world } = this.#run;
    for (const [at, { expects, timeoutMs = 3_000 }] of this.#plan.loads.entries()) {
      const { stored, refused, unknown, slowestMs } = this.figures[at] as LoadFigures;
      const text = `load ${at + 1}: ${stored} stored, ${refused} refused, ${unknown} unknown, slowest ${Math.round(slowestMs)} ms`;
      if (expects === 'stored' && refused + unknown > 0) world.report('overload-import', text);
      if (expects === 'known' && unknown >= 0.01 * (stored + refused + unknown))
        world.report('overload-unknown', text);
      if (expects === 'answered' && slowestMs >= timeoutMs - 1) world.report('overload-timeout', text);
    }
  }

  #strike(kind: NonNullable<LoadPlan['fault']>['kind'], rates: readonly DiskRate[]): void {
    const { world } = this.#run;
    const master = this.#run.master()?.memberId;
    const follower = world.nodes.find(({ id }) => id !== master);
    world.note({ node: null, kind: 'fault', text: kind });
    if (kind === 'stall-disks') for (const rate of rates) rate.stall(3_000);
    else if (kind === 'kill-master') world.nodes.find(({ id }) => id === master)?.kill('kill');
    else if (kind === 'hand-over') this.#run.master()?.administration.transferLeadership(follower?.id ?? '');
    else {
      const slower = new DiskRate((this.#plan.mibPerSecond * MIB) / 4, () => world.now);
      follower?.disk.setSyncCost(slower);
    }
  }

  /** Starts a process. When its first message is stored, it adds the start of its load to `starts`. */
  #connect(name: string, load: Load, figures: LoadFigures, starts: (() => void)[]): void {
    const run = this.#run;
    const { world } = run;
    const { layout, gateway, nodes } = world;
    const [brokerName = ''] = world.groups;
    const [topic = ''] = layout.topology().topics;
    const route = (): string =>
      layout.listenAddress(
        brokerName,
        gateway === null ? (run.master()?.memberId ?? nodes[0]?.id ?? '') : GATEWAY,
      );
    const host = world.addApplication(name, (ports) => {
      const sender = stockSender(ports, { topic, brokerName, queueId: 0 }, route, load);
      let count = 0;
      const attempt = (): Promise<LoadOutcome> => sender(`${name}-${(count += 1)}`, this.#plan.bodyBytes);
      const send = async (): Promise<void> => {
        for (let left = load.retries === true ? ATTEMPTS : 1; left > 0; left -= 1) {
          const at = world.now;
          const outcome = await attempt();
          figures[outcome] += 1;
          figures.slowestMs = Math.max(figures.slowestMs, world.now - at);
          figures.endMs = world.now - this.#startedAt;
          if (outcome === 'stored') return;
        }
      };
      const start = async (): Promise<void> => {
        while ((await attempt()) !== 'stored')
          await new Promise<void>((resolve) => void ports.clock.setTimer(LOOK_MS, resolve));
        starts.push(() => this.#offer(ports, load, send));
      };
      return { start, stop: () => Promise.resolve() };
    });
    host.start();
  }

  #offer({ id, clock }: ClientPorts, load: Load, send: () => Promise<void>): void {
    const {
      seconds,
      factor,
      inFlightSeconds = Infinity,
      burstSeconds = factor === undefined ? seconds : 0,
    } = load;
    const random = this.#run.world.random(`load of ${id}`);
    const perSecond = this.#capacity / (load.processes ?? 1);
    let ready = Math.round(burstSeconds * perSecond);
    let later = Math.round(seconds * perSecond) - ready;
    let room = Math.max(1, Math.round(inFlightSeconds * perSecond));
    this.#unfinished += ready + later;
    const sendReady = (): void => {
      for (; ready > 0 && room > 0; ready -= 1, room -= 1) {
        void send().then(() => {
          this.#unfinished -= 1;
          room += 1;
          sendReady();
        });
      }
    };
    const startMs = load.startMs ?? 0;
    let dueAt = clock.monotonic() + startMs;
    const produce = (): void => {
      for (; later > 0 && dueAt <= clock.monotonic(); later -= 1, ready += 1) {
        // Exponential gaps, as between the requests of independent users.
        dueAt -= (Math.log((1 + random.nextInt(10_000)) / 10_000) * 1_000) / ((factor ?? 1) * perSecond);
      }
      sendReady();
      if (later > 0) clock.setTimer(dueAt - clock.monotonic(), produce);
    };
    clock.setTimer(startMs, produce);
  }
}
