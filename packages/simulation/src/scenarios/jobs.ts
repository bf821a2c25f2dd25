import { createAdmin } from '@ledgermq/client/ports';
import type { Relaxations } from '../checks/relaxations.ts';
import { Archive } from '../jobs/archive.ts';
import { FAULTS, JobEpisodes, type JobEpisode } from '../jobs/episodes.ts';
import { checkKeys } from '../jobs/key-check.ts';
import { JOB_TOPICS, ORDERS, TIMETABLES } from '../jobs/names.ts';
import { Pipeline } from '../jobs/pipeline.ts';
import { checkSchedule } from '../jobs/schedule-check.ts';
import { Shops } from '../jobs/shops.ts';
import { StepCheck } from '../jobs/step-check.ts';
import { TakeCheck } from '../jobs/take-check.ts';
import { topicCreation } from '../operator/data-errands.ts';
import { TOPICS } from '../operator/names.ts';
import { Operators } from '../operator/operators.ts';
import { Site } from '../operator/site.ts';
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
  readonly #episodes: JobEpisodes;
  readonly #archive: Archive;
  readonly #steps: StepCheck;
  readonly #takes: TakeCheck;
  /** From the order to pause the schedules until its success. */
  #pausing = { from: Infinity, to: Infinity };

  constructor(run: Run, schedule: readonly Step[]) {
    const site = new Site(run);
    this.#schedule = schedule;
    this.#site = site;
    this.#operators = new Operators(site);
    this.#shops = new Shops(run.world);
    this.#pipeline = new Pipeline(run.world);
    this.#episodes = new JobEpisodes(site, this.#operators, this.#shops, this.#pipeline);
    this.#archive = new Archive(site);
    this.#steps = new StepCheck(this.#archive, this.#pipeline, run.world);
    this.#takes = new TakeCheck(site);
  }

  get acked(): number {
    const orders = [...this.#shops.sends.values()].filter(({ answer }) => answer !== null);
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
    await run.eventually(() => traffic.isFinished && this.#steps.isFinished, FINISH_MS, 1_000);
  }

  check(): void {
    const { world, traffic } = this.#site;
    const { outages, courierOutages } = this.#episodes;
    traffic.check(world);
    checkKeys(this.#shops.sends, this.#archive.of(ORDERS), outages, world);
    this.#steps.finish();
    this.#takes.finish(courierOutages);
    for (const timetable of TIMETABLES) {
      const active = { from: this.#shops.declaredAt.get(timetable.name) ?? 0, to: this.#pausing.from };
      const times = { active, pausedAt: this.#pausing.to, outages };
      checkSchedule(timetable, this.#archive.of(timetable.topic), times, world);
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
    site.traffic.start();
    this.#shops.open();
    await run.pass(1_000);
    this.#episodes.crashApplications(world.random('crashes'));
  }

  async #pauseSchedules(): Promise<void> {
    const { run, world } = this.#site;
    const from = world.now;
    new Terminal(world, 'closing').serve(async ({ options, client }) => {
      await using admin = createAdmin(options, client);
      for (const { topic, name } of TIMETABLES) await admin.pauseSchedule(topic, name);
      this.#pausing = { from, to: world.now };
    });
    await run.until('the schedules are paused', () => this.#pausing.from === from);
  }
}
