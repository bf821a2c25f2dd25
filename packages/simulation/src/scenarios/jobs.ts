import { checkJobs, collectHistory, markJob, type HistoryRecorder } from '@ledgermq/checker';
import { createAdmin } from '@ledgermq/client/ports';
import type { Relaxations } from '../checks/relaxations.ts';
import { Archive } from '../jobs/archive.ts';
import { FAULTS, JobEpisodes, type JobEpisode } from '../jobs/episodes.ts';
import { Itemiser } from '../jobs/itemiser.ts';
import {
  COURIERS,
  ITEMISERS,
  ITEMS,
  JOB_TOPICS,
  LIMITS,
  ORDERS,
  PARCELS,
  STAGES,
  TIMETABLES,
  WINDOW_MS,
} from '../jobs/names.ts';
import { Pipeline } from '../jobs/pipeline.ts';
import { Shops } from '../jobs/shops.ts';
import { TakeCheck } from '../jobs/take-check.ts';
import { WALL_START_MS } from '../machines/machine-clock.ts';
import { topicCreation } from '../operator/data-errands.ts';
import { TOPICS } from '../operator/names.ts';
import { Operators } from '../operator/operators.ts';
import { Site } from '../operator/site.ts';
import { recorderOf } from '../record/history.ts';
import { reportAnomalies } from '../record/reporter.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawJobParameters } from '../seed/parameter-drawing.ts';
import { Terminal } from '../world/terminal.ts';

type Step = EpisodeStep<JobEpisode>;

const FAULTS_PER_RUN = 3;
/** Of the runs with two broker groups. */
const RETIREMENT_CHANCE = 0.7;
const FINISH_MS = 180_000;
/** How far the time of a broker group may be off after a change of its master. */
const SLACK_MS = 500;
/** How far the wall clock of a machine is off. */
const SKEW_MS = 60;
const LATE_MS = 1_500;
/** The longest handler, the release of the leases of a closed connection, and the start of a worker. */
const STALL_MS = 3_000;

const jobs: Scenario<Step> = {
  parameters: drawJobParameters,
  schedule(random, { groups }) {
    const episodes: JobEpisode[] = Array.from({ length: FAULTS_PER_RUN }, () => random.weighted(FAULTS));
    if (groups > 1 && random.chance(RETIREMENT_CHANCE)) episodes[random.nextInt(2)] = 'retirement';
    return episodeSteps(episodes);
  },
  script: (run, schedule) => new JobScript(run, schedule),
};

/** Runs one seed with priorities, deduplication keys, steps, schedules and limits, beside the traffic of `administered`. */
export function runSeed(seed: number, options: RunOptions<Step> = {}): Promise<RunResult<Step>> {
  return runScenario(jobs, seed, options);
}

class JobScript implements Script {
  readonly relaxes: Relaxations = { historyOfTopics: [...TOPICS, ...JOB_TOPICS] };
  faults = 0;
  readonly #schedule: readonly Step[];
  readonly #site: Site;
  readonly #operators: Operators;
  readonly #shops: Shops;
  readonly #pipeline: Pipeline;
  readonly #itemiser: Itemiser;
  readonly #episodes: JobEpisodes;
  readonly #archive: Archive;
  readonly #history: HistoryRecorder;
  readonly #takes: TakeCheck;
  /** From the order to pause the schedules until its success. */
  #pausing = { from: Infinity, to: Infinity };

  constructor(run: Run, schedule: readonly Step[]) {
    const site = new Site(run);
    this.#schedule = schedule;
    this.#site = site;
    this.#operators = new Operators(site);
    this.#history = recorderOf(() => run.world.now);
    this.#shops = new Shops(run.world, this.#history);
    this.#pipeline = new Pipeline(run.world, this.#history);
    this.#itemiser = new Itemiser(run.world, this.#history);
    this.#episodes = new JobEpisodes(site, this.#operators, this.#shops, this.#pipeline);
    this.#archive = new Archive(site, this.#history);
    this.#takes = new TakeCheck(site, this.#archive);
  }

  get acked(): number {
    const orders = this.#history.records.filter(({ type }) => type === 'ok');
    return this.#site.traffic.acked + orders.length;
  }

  async play(): Promise<void> {
    const { run, traffic } = this.#site;
    await this.#start();
    for (const step of this.#schedule) {
      this.faults += 1;
      await this.#episodes.play(step.episode, run.begin(step));
    }
    traffic.senders.isPaused = true;
    this.#shops.isClosed = true;
    await run.until('all orders have a result', () => this.#shops.isFinished, { checker: 'send-failed' });
    await this.#pauseSchedules();
    await run.eventually(
      () =>
        traffic.isFinished &&
        this.#pipeline.hasFinished(this.#archive) &&
        this.#itemiser.hasFinished(this.#archive, this.#site.chronicle.replicas),
      FINISH_MS,
      1_000,
    );
  }

  check(): void {
    const { world, traffic } = this.#site;
    traffic.check(world);
    for (const lease of this.#takes.leases) markJob(this.#history, 'leased', lease);
    this.#recordPromises();
    for (const { anomalies, cases } of checkJobs(
      collectHistory(this.#history.records),
      this.#episodes.outages,
    )) {
      reportAnomalies(world, anomalies);
      for (const [name, times] of cases) for (let at = 0; at < times; at += 1) world.count(name);
    }
  }

  #recordPromises(): void {
    const history = this.#history;
    history.mark('checker', 'caught-up', { workload: 'jobs' });
    markJob(history, 'key-promise', { topic: ORDERS, windowMs: WINDOW_MS, slackMs: SLACK_MS });
    for (const { group, input, outputs } of STAGES)
      markJob(history, 'step-promise', { group, topic: input, outputs, slackMs: SLACK_MS });
    markJob(history, 'step-promise', { group: ITEMISERS, topic: ORDERS, outputs: [], slackMs: 0 });
    const atomic = this.#site.world.parameters.groups === 1;
    markJob(history, 'varied-promise', { topic: ITEMS, atomic, moves: this.#episodes.moves });
    markJob(history, 'limit-promise', {
      ...LIMITS,
      group: COURIERS.group,
      topic: PARCELS,
      stallMs: STALL_MS,
      outages: this.#episodes.courierOutages,
    });
    for (const { topic, name, everyMs, options } of TIMETABLES) {
      markJob(history, 'schedule-promise', {
        topic,
        name,
        everyMs,
        catchUpMs: options.catchUp,
        afterOutage: options.afterOutage ?? 'one',
        startedAt: WALL_START_MS,
        due: { from: this.#shops.declaredAt.get(name) ?? 0, to: this.#pausing.from - LATE_MS },
        pausedAt: this.#pausing.to,
        skewMs: SKEW_MS,
        lateMs: LATE_MS,
      });
    }
  }

  async #start(): Promise<void> {
    const site = this.#site;
    const { run, world } = site;
    await site.rest();
    for (const topic of TOPICS)
      await this.#operators.perform([topicCreation(site, topic)], world.random('topics'), 'none');
    for (const shop of this.#shops.instances) shop.start();
    await run.until('the jobs are declared', () => this.#shops.isDeclared);
    for (const worker of this.#pipeline.instances) worker.start();
    this.#itemiser.instance.start();
    site.traffic.start();
    this.#shops.open();
    await run.pass(1_000);
    this.#episodes.crashApplications(world.random('crashes'));
  }

  async #pauseSchedules(): Promise<void> {
    const { run, world } = this.#site;
    // A paused schedule sends nothing, so it must first have the promised time to make up for the last outage.
    const owedMs = (this.#episodes.outages.at(-1)?.to ?? 0) + LATE_MS - world.now;
    if (owedMs > 0) await run.pass(owedMs);
    const from = world.now;
    new Terminal(world, 'closing').serve(async ({ options, client }) => {
      await using admin = createAdmin(options, client);
      for (const { topic, name } of TIMETABLES) await admin.pauseSchedule(topic, name);
      this.#pausing = { from, to: world.now };
    });
    await run.until('the schedules are paused', () => this.#pausing.from === from);
  }
}
