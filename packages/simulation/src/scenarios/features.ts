import type { GroupReplica } from '@ledgermq/broker';
import { PromiseCheck, unreadableCount } from '../checks/promise-check.ts';
import type { Relaxations } from '../checks/relaxations.ts';
import { episodesFor, type Stage } from '../faults/episodes.ts';
import type { Program, ProgramHost } from '../machines/program-host.ts';
import { reportAnomalies } from '../record/reporter.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import { LOOK_MS, type Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawFeatureParameters } from '../seed/parameter-drawing.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { ClientPorts } from '../workload/client-ports.ts';
import { FeatureClient, type Order } from '../workload/feature-client.ts';
import type { LeaseLedger } from '../workload/lease-ledger.ts';
import { BEYOND_RUN_MS, FLEETING_TOPIC, GROWING_TOPIC, Promises } from '../workload/promises.ts';

const EPISODES = 4;
/** Longer than every delay that ends within a run. */
const DUE_MS = 90_000;
/** A member that has caught up with the log gets the waiting messages that it lacks within this time. */
const COMPLETE_MS = 6_000;
/** A group is idle if its log grows by less than a message within this time. */
const IDLE_MS = 12_000;
const IDLE_BYTES_MAX = 400;
const RETENTION_RUNS = 4;
const IDLE_TRIES = 6;
/** The topic of the producers that use the production client. */
const OTHER_TOPICS = ['topic-1'];

export const features: Scenario<EpisodeStep> = {
  parameters: drawFeatureParameters,
  schedule(random, { masters }) {
    const names = [...episodesFor(masters === 'elected').keys()];
    return episodeSteps(Array.from({ length: EPISODES }, () => random.pick(names)));
  },
  script: (run, schedule) => new FeatureScript(run, schedule),
};

/**
 * Runs one seed in which all features of a group are used together, with a short log, while episodes of faults follow each
 * other: promotions or elections, damaged snapshots, wrong clocks.
 */
export function runSeed(
  seed: number,
  options: RunOptions<EpisodeStep> = {},
): Promise<RunResult<EpisodeStep>> {
  return runScenario(features, seed, options);
}

export class FeatureScript implements Script {
  readonly relaxes: Relaxations = {
    commitsAcrossPromotions: true,
    nothingPendingAtEnd: true,
    historyOfTopics: [GROWING_TOPIC, FLEETING_TOPIC],
  };
  faults = 0;
  readonly #run: Run;
  readonly #schedule: readonly EpisodeStep[];
  readonly #promises: Promises;
  readonly #orders: Order[] = [];
  readonly #check: PromiseCheck;
  readonly #leases: LeaseLedger | null;

  /** @param leases null if nobody consumes by leases */
  constructor(run: Run, schedule: readonly EpisodeStep[], leases: LeaseLedger | null = null) {
    this.#run = run;
    this.#schedule = schedule;
    this.#leases = leases;
    this.#promises = new Promises(() => run.world.now);
    this.#check = new PromiseCheck(this.#promises, OTHER_TOPICS, run.world);
    this.onStep((replica) =>
      this.#check.saw(replica, (run.fixedMaster() ?? replica.memberId) === replica.memberId),
    );
  }

  get acked(): number {
    return this.#promises.recorder.records.filter(({ type }) => type === 'ok').length;
  }

  client(ports: ClientPorts): Program {
    return new FeatureClient(ports, this.#promises, this.#orders, this.#leases);
  }

  async play(): Promise<void> {
    await this.#settle('the start');
    for (const step of this.#schedule) await this.playEpisode(step);
    await this.drain();
    await this.#rest();
    await this.#settle('the end');
    this.#check.finish(await this.#run.awaitMaster());
    const { world } = this.#run;
    reportAnomalies(world, world.transactions.anomalies(this.#check.idsIn(OTHER_TOPICS), true, 'the group'));
  }

  /** Calls `look` after each step of a node that is up. */
  protected onStep(look: (replica: GroupReplica) => void): void {
    const { world } = this.#run;
    world.onStep(({ id, state }) => {
      const { replica } = world.member(id, world.groups[0] ?? '');
      if (replica !== null && state === 'up') look(replica);
    });
  }

  protected async playEpisode(step: EpisodeStep): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const episode = episodesFor(run.fixedMaster() === null).get(step.episode);
    if (episode === undefined) throw new Error(`this group has no episode ${step.episode}`);
    await run.pass(world.random(`before ${step.stream}`).between(2_000, 8_000));
    const master = await this.#master();
    this.faults += 1;
    const beganAt = world.now;
    await episode(this.#stage(master, run.begin(step)));
    world.heal();
    await this.#settle(step.episode);
    // Such a master may act alone, and only the response to a send can say that no slave has it (decision 19).
    if (world.parameters.minInSyncReplicas === 1 && run.fixedMaster() !== master.id)
      this.doubtChanges(beganAt);
  }

  /** A promotion may have discarded the changes that were acknowledged from this time on. */
  protected doubtChanges(from: number): void {
    this.#promises.doubtChanges(from);
  }

  /** Ends the workload, and waits for everything that it has started. */
  protected async drain(): Promise<void> {
    const run = this.#run;
    // The log moves on once more, past whatever the last episode has left.
    await this.#bulk(await this.#master(), 3, false);
    run.world.drain();
    const done = (): boolean => this.#promises.open + this.#orders.length + run.world.openOperations === 0;
    await run.until('all operations have ended', done, { withinMs: DUE_MS });
    await this.#settle('the last operation');
    this.#orders.push({ type: 'repeat-decisions' });
    await run.until('all decisions were repeated', done);
    await run.until(
      'all that is due has come',
      () => run.replicas().every(({ timers }) => timers.nextDue > timers.now() + BEYOND_RUN_MS / 2),
      { checker: 'delay-forgotten', withinMs: DUE_MS },
    );
  }

  #stage(master: ProgramHost, random: SeededRandom): Stage {
    const run = this.#run;
    const { world } = run;
    const [one = master, other = master] = random.shuffle(world.nodes.filter((node) => node !== master));
    return {
      world,
      random,
      master,
      others: [one, other],
      pass: async (fromMs, toMs) => void (await run.pass(random.between(fromMs, toMs))),
      bulk: (node, times, delayed = false) => this.#bulk(node, times, delayed),
      replace: async () => {
        if (run.fixedMaster() !== null) this.#check.promoted(await run.promote());
        return this.#master(master);
      },
    };
  }

  async #bulk({ id }: ProgramHost, times: number, delayed: boolean): Promise<void> {
    const { nodes, parameters } = this.#run.world;
    const count = Math.ceil((times * parameters.logBytesMax) / 2_048);
    this.#orders.push({ type: 'bulk', node: nodes.findIndex((node) => node.id === id), count, delayed });
    await this.#run.pass(count * 12 + LOOK_MS);
  }

  async #master(except?: ProgramHost): Promise<ProgramHost> {
    const { world } = this.#run;
    return world.node((await this.#run.awaitMaster(world.groups[0], except?.id)).memberId);
  }

  /** Waits until the group is whole, and all members can read every message that waits. */
  async #settle(after: string): Promise<void> {
    const run = this.#run;
    await run.settle(after);
    await run.until(
      `all members have the waiting messages after ${after}`,
      () => run.replicas().every((replica) => unreadableCount(replica) === 0),
      { checker: 'waiting-unreadable', withinMs: COMPLETE_MS },
    );
  }

  /** idle-writes: without requests, the group soon writes no more than the time. */
  async #rest(): Promise<void> {
    const end = (): number => Math.max(...this.#run.replicas().map((replica) => replica.logRange().end));
    let written = 0;
    for (let tries = 0; tries < IDLE_TRIES; tries += 1) {
      const before = end();
      // Retention runs only a minute after a start, unless an operator asks for it.
      for (let run = 0; run < RETENTION_RUNS; run += 1) {
        for (const replica of this.#run.replicas()) void replica.deleteExpiredLog();
        await this.#run.pass(IDLE_MS / RETENTION_RUNS);
      }
      written = end() - before;
      if (written <= IDLE_BYTES_MAX) return;
    }
    this.#run.world.report('idle-writes', `an idle group still writes ${written} bytes in ${IDLE_MS} ms`);
  }
}
