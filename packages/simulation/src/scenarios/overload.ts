import { createWorker } from '@ledgermq/client/ports';
import type { Relaxations } from '../checks/relaxations.ts';
import { DiskRate } from '../machines/disk-rate.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import { LOOK_MS, type Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawOverloadParameters } from '../seed/parameter-drawing.ts';
import type { ClientPorts } from '../workload/client-ports.ts';
import { clientPortsOf } from '../workload/client-process.ts';
import {
  productionSender,
  stockSender,
  type LoadOutcome,
  type LoadSender,
} from '../workload/load-senders.ts';
import { idOfText } from '../workload/message-text.ts';
import type { QueuePlace } from '../workload/topology.ts';
import { GATEWAY } from '../world/layout.ts';
import { drawImport, LoadScript } from './send-loads.ts';

/** Variations of the one burst of a run. With `import`, senders that wait for their responses take its place. */
type Step = EpisodeStep<'stock-clients' | 'kill-master' | 'import' | 'slow-follower'>;

/** On a slower disk, the smallest window of a master would take longer than its target of 500 ms. */
const DISK_BYTES_PER_SECOND = 2 * 1024 * 1024;
const BODY_BYTES = 16_000;
/** Messages per second. */
const CAPACITY = DISK_BYTES_PER_SECOND / (BODY_BYTES + 200);
const PRODUCERS = 20;
const KEYS_PER_PRODUCER = 3;
/** The time that the disk needs for the burst, which is well above the timeout of an attempt. */
const BURST_MS = 5_000;
const LOAD_SHARE = 0.7;
/** The time in which the rest of the capacity stores the burst, and ten seconds. */
const RECOVERY_MS_MAX = BURST_MS / (1 - LOAD_SHARE) + 10_000;
/** The group has recovered when all sends have been quick for this time. */
const RECOVERED_MS = 2_000;
const RECOVERED_SEND_MS_MAX = 1_000;
const UNKNOWN_SHARE_MAX = 0.01;
/**
 * The pending sends of RocketMQ's clients may time out when their master is killed in a burst. The next master works them off, or refuses
 * them, within this time.
 */
const DRAINING_MS_MAX = 6_000;
/** The load goes on for this long after that, so that one percent of it is several sends. */
const DRAINED_LOAD_MS = 4_000;
const JOB_BYTES = 64;
const JOB_MS_MAX = 5_000;

interface Sent {
  readonly at: number;
  readonly ms: number;
  readonly outcome: LoadOutcome;
}

/** Starts a send in the process of an application. */
type Application = () => void;

const overload: Scenario<Step> = {
  parameters: drawOverloadParameters,
  schedule(random, { masters, gateway }) {
    const isStock = random.chance(0.3);
    // Only a gateway repeats the asynchronous sends that a killed master leaves unanswered.
    const kills = masters === 'elected' && (gateway === true || !isStock) && random.chance(0.4);
    if (!isStock && random.chance(0.4)) {
      if (kills && gateway === true) return episodeSteps(['import', 'kill-master']);
      // A SYNC_MASTER is as slow as its slave.
      return episodeSteps(
        masters === 'elected' && random.chance(0.3) ? ['import', 'slow-follower'] : ['import'],
      );
    }
    return episodeSteps([
      ...(isStock ? ['stock-clients' as const] : []),
      ...(kills ? ['kill-master' as const] : []),
    ]);
  },
  script(run, schedule) {
    const episodes = schedule.map(({ episode }) => episode);
    if (!episodes.includes('import')) return new OverloadScript(run, schedule);
    const fault =
      episodes.find((episode) => episode === 'kill-master' || episode === 'slow-follower') ?? null;
    return new LoadScript(run, drawImport(run.world.random('import'), fault));
  },
};

/** Runs one seed in which many producers send a burst to slow disks, and then go on below their capacity, or in which importers do. */
export function runSeed(seed: number, options: RunOptions<Step> = {}): Promise<RunResult<Step>> {
  return runScenario(overload, seed, options);
}

class OverloadScript implements Script {
  readonly relaxes: Relaxations = {};
  readonly faults: number;
  readonly #run: Run;
  readonly #isStock: boolean;
  readonly #kill: Step | undefined;
  /** The sends that have ended: those of the producers, and those of the bystander. */
  readonly #load: Sent[] = [];
  readonly #jobs: Sent[] = [];
  /** The start times of the others, by id. */
  readonly #pending: Map<string, number> = new Map();
  readonly #handled: Set<string | null> = new Set();
  /** The time from which the share of unknown outcomes counts. */
  #countsFrom = 0;

  constructor(run: Run, schedule: readonly Step[]) {
    this.#run = run;
    this.#isStock = schedule.some(({ episode }) => episode === 'stock-clients');
    this.#kill = schedule.find(({ episode }) => episode === 'kill-master');
    this.faults = this.#kill === undefined ? 1 : 2;
  }

  async play(): Promise<void> {
    const run = this.#run;
    const { world } = run;
    await run.settle('the start');
    const { producers, bystander } = await this.#startApplications();
    const term = this.#term();
    for (const { disk } of world.nodes)
      disk.setSyncCost(new DiskRate(DISK_BYTES_PER_SECOND, () => world.now));

    const recoveredBy = world.now + RECOVERY_MS_MAX;
    const random = world.random('load');
    for (let sent = 0; sent < (CAPACITY * BURST_MS) / 1_000; sent += 1) random.pick(producers)();
    this.#repeat(1_000 / (LOAD_SHARE * CAPACITY), () => random.pick(producers)());
    this.#repeat(1_000, bystander);
    if (this.#kill !== undefined) {
      const master = world.node((await run.awaitMaster()).memberId);
      world.after(run.begin(this.#kill).nextInt(BURST_MS), () => {
        if (this.#isStock) this.#countsFrom = world.now + DRAINING_MS_MAX;
        master.kill('kill');
      });
    }
    await run.pass(BURST_MS);
    if (this.#countsFrom > 0) await run.pass(this.#countsFrom + DRAINED_LOAD_MS - world.now);
    if (!(await run.eventually(() => this.#hasRecovered(), recoveredBy - world.now, LOOK_MS)))
      world.report('overload-lasts', `sends still fail or are slow, and ${this.#pending.size} are pending`);

    if (this.#kill === undefined && this.#term() !== term)
      world.report('overload-election', `the term went from ${term} to ${this.#term()} without a fault`);
    for (const { disk } of world.nodes) disk.setSyncCost(null);
    world.heal();
    await run.pass(JOB_MS_MAX + LOOK_MS);
  }

  check(): void {
    const { world } = this.#run;
    const counted = this.#load.filter(({ at }) => at >= this.#countsFrom);
    const unknown = counted.filter(({ outcome }) => outcome === 'unknown').length;
    if (unknown >= UNKNOWN_SHARE_MAX * counted.length)
      world.report('overload-unknown', `${unknown} of ${counted.length} sends have an unknown outcome`);
    const failed = this.#jobs.filter(({ outcome }) => outcome !== 'stored').length;
    if (failed > 0) world.report('overload-bystander', `${failed} of its sends have failed`);
  }

  #expectHandled(id: string): void {
    const { world } = this.#run;
    world.after(JOB_MS_MAX, () => {
      if (!this.#handled.has(id)) world.report('overload-bystander', `${id} has waited for ${JOB_MS_MAX} ms`);
    });
  }

  #repeat(everyMs: number, action: () => void): void {
    const { world } = this.#run;
    world.after(everyMs, () => {
      if (world.healing) return;
      action();
      this.#repeat(everyMs, action);
    });
  }

  #hasRecovered(): boolean {
    const { now } = this.#run.world;
    const recent = this.#load.filter(({ at, ms }) => at + ms >= now - RECOVERED_MS);
    return (
      recent.every(({ outcome, ms }) => outcome === 'stored' && ms <= RECOVERED_SEND_MS_MAX) &&
      [...this.#pending.values()].every((at) => now - at <= RECOVERED_SEND_MS_MAX)
    );
  }

  #term(): number {
    return Math.max(...this.#run.replicas().map((replica) => replica.status().term));
  }

  /** Resolves when each has sent a message, and the worker of the bystander has handled its job. */
  async #startApplications(): Promise<{
    readonly producers: readonly Application[];
    readonly bystander: Application;
  }> {
    const run = this.#run;
    const {
      layout,
      groups: [brokerName = ''],
      gateway,
      nodes,
    } = run.world;
    const [load, jobs] = layout.topology().topics.map((topic) => ({ topic, brokerName, queueId: 0 })) as [
      QueuePlace,
      QueuePlace,
    ];
    const route = (): string =>
      layout.listenAddress(
        brokerName,
        gateway === null ? (run.master()?.memberId ?? nodes[0]?.id ?? '') : GATEWAY,
      );
    const bystander = this.#startSender('bystander', JOB_BYTES, this.#jobs, (ports) =>
      productionSender(ports, jobs, 0),
    );
    await run.until('the topic of the jobs exists', () => this.#jobs.length > 0);
    this.#startWorker(jobs.topic);
    const producers = Array.from({ length: PRODUCERS }, (_, at) =>
      this.#startSender(`load${at + 1}`, BODY_BYTES, this.#load, (ports) =>
        this.#isStock
          ? stockSender(ports, load, route)
          : productionSender(ports, load, at % 4 === 0 ? KEYS_PER_PRODUCER : 0),
      ),
    );
    await run.until('all applications work', () => this.#load.length === PRODUCERS && this.#handled.size > 0);
    return { producers, bystander };
  }

  /** It sends its first message by itself. */
  #startSender(
    name: string,
    bytes: number,
    ended: Sent[],
    create: (ports: ClientPorts) => LoadSender,
  ): Application {
    const { world } = this.#run;
    let sendLater: Application | null = null;
    const host = world.addApplication(name, (ports) => {
      const sender = create(ports);
      let count = 0;
      const send = async (): Promise<void> => {
        const [id, at] = [`${name}-${(count += 1)}`, world.now];
        this.#pending.set(id, at);
        if (ended === this.#jobs) this.#expectHandled(id);
        const outcome = await sender(id, bytes);
        this.#pending.delete(id);
        world.count(`overload: send ${outcome}`);
        ended.push({ at, outcome, ms: world.now - at });
      };
      sendLater = () => ports.clock.immediate(() => void send());
      return { start: send, stop: () => Promise.resolve() };
    });
    host.start();
    return () => sendLater?.();
  }

  #startWorker(topic: string): void {
    const { world } = this.#run;
    const host = world.addApplication('worker', (ports) => {
      const options = { namesrvAddr: ports.topology.namesrvAddresses, logger: false } as const;
      const worker = createWorker('bystander', options, clientPortsOf(ports));
      worker.subscribe(topic, ({ body }) => void this.#handled.add(idOfText(body)));
      return { start: async () => void (await worker.start()), stop: () => worker.shutdown() };
    });
    host.start();
  }
}
