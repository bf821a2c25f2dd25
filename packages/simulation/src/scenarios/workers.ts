import type { Period } from '@ledgermq/checker';
import { recordsFrom } from '../checks/queue-records.ts';
import type { Relaxations } from '../checks/relaxations.ts';
import type { ProgramHost } from '../machines/program-host.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawWorkerParameters } from '../seed/parameter-drawing.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { LEASE_MS, RELEASE_MS, WorkerTeam, type TeamOptions } from '../world/worker-team.ts';
import { absentWorker, blockedLoop, failingHandlers, killedDeploy } from './everyday-work.ts';
import { narrowedFilter } from './narrowed-filter.ts';

const EPISODES = ['poison', 'hot key', 'deploy', 'reset', 'pauses'] as const;
/** Each run has one of these. */
const EVERYDAY = ['killed deploy', 'blocked loop', 'failing handlers', 'absent worker'] as const;
const OUTAGES = ['master killed', 'master paused', 'all killed', 'gateway paused'] as const;
const EPISODES_PER_RUN = 3;
/** `flooded key` is a hot key with more messages than a queue may have leases in order. */
export type WorkerStep = EpisodeStep<
  (typeof EPISODES | typeof EVERYDAY)[number] | 'flooded key' | 'misspelt topic' | 'narrowed filter'
>;

/** Far below the lease time, and below the time for which a key is blocked. */
const BOUND_MS = 3_000;
const BLOCKED_MS = 9_000;
const FINISH_MS = 2 * LEASE_MS;
const FLOOD_CHANCE = 0.1;
const MISSPELT_CHANCE = 0.25;
/** One run in this many ends with the long episode `narrowed filter`. */
const NARROWED_ONE_IN = 4;
const FLOOD_JOBS = 10_500;

const TEAMS = {
  once: { name: 'once', retries: 0, workers: 3, hasKeys: false, subscription: {} },
  retrying: { name: 'retrying', retries: 2, workers: 1, hasKeys: false, subscription: {} },
  keyed: { name: 'keyed', retries: 1, workers: 2, hasKeys: true, subscription: { order: 'key' } },
  deployed: { name: 'deployed', retries: 1, workers: 2, hasKeys: true, subscription: { selector: 'a' } },
  /** Only in runs with the episode `narrowed filter`. */
  narrowed: {
    name: 'narrowed',
    retries: 1,
    workers: 2,
    hasKeys: true,
    subscription: { selector: 'a' },
    isOrderedByTag: true,
  },
} as const satisfies Record<string, TeamOptions>;

const workers: Scenario<WorkerStep> = {
  parameters: drawWorkerParameters,
  schedule: (random) =>
    episodeSteps([
      ...random
        .shuffle([...EPISODES])
        .slice(0, EPISODES_PER_RUN)
        .map((name) => (name === 'hot key' && random.chance(FLOOD_CHANCE) ? 'flooded key' : name)),
      random.pick(EVERYDAY),
      ...(random.chance(MISSPELT_CHANCE) ? (['misspelt topic'] as const) : []),
      ...(random.nextInt(NARROWED_ONE_IN) === NARROWED_ONE_IN - 1 ? (['narrowed filter'] as const) : []),
    ]),
  script: (run, schedule) => new WorkerScript(run, schedule),
};

/** Runs one seed with groups of production workers, in which no message, key or member may harm the others. */
export function runSeed(seed: number, options: RunOptions<WorkerStep> = {}): Promise<RunResult<WorkerStep>> {
  return runScenario(workers, seed, options);
}

class WorkerScript implements Script {
  readonly relaxes: Relaxations = { historyOfTopics: Object.keys(TEAMS) };
  faults = 0;
  readonly #run: Run;
  readonly #schedule: readonly WorkerStep[];
  readonly #teams: readonly WorkerTeam[];
  /** When the master or the gateway did not work. */
  readonly #outages: Period[] = [];
  /** By team, the offset up to which its dead letters were read. */
  readonly #lettersRead = new Map<WorkerTeam, number>();
  #isFinished = false;

  constructor(run: Run, schedule: readonly WorkerStep[]) {
    this.#run = run;
    this.#schedule = schedule;
    const narrows = schedule.some(({ episode }) => episode === 'narrowed filter');
    this.#teams = Object.values(TEAMS)
      .filter((options) => narrows || options !== TEAMS.narrowed)
      .map((options) => new WorkerTeam(run.world, options));
    run.world.onStep(({ id, state }) => state === 'up' && this.#readDeadLetters(id));
  }

  get acked(): number {
    return this.#teams.reduce((sum, { ledger }) => sum + ledger.jobs.size, 0);
  }

  async play(): Promise<void> {
    const run = this.#run;
    await run.settle('the start');
    await run.pass(1_000);
    await this.#start(this.#teams.map(({ application }) => application));
    await this.#start(this.#teams.flatMap((team) => team.workers));
    for (const team of this.#teams)
      team.traffic = { tags: ['a'], ordered: team.subscription.order === 'key' };
    for (const step of this.#schedule) {
      await run.pass(2_000);
      this.faults += 1;
      await this.#playEpisode(step.episode, run.begin(step));
    }
    run.world.drain();
    const isDone = (): boolean =>
      run.master()?.tables.leases.count === 0 && this.#teams.every(({ ledger }) => ledger.isFinished);
    this.#isFinished = await run.eventually(isDone, FINISH_MS, 500);
  }

  check(): void {
    const { world } = this.#run;
    if (!this.#isFinished) world.report('lease-forgotten', 'the workers do not finish all jobs');
    for (const { ledger, crashes, blocks, options } of this.#teams) {
      // A master that fails, or a gateway that hangs, cannot tell that a worker has ended. Its leases then last their time.
      const unnoticed = this.#outages
        .filter(({ from, to }) => crashes.some((crash) => crash.from <= to && from <= crash.to))
        .map(({ from, to }) => ({ from, to: to + LEASE_MS }));
      const attempts = options.retries + 1;
      const outages = [...this.#outages, ...crashes, ...blocks, ...unnoticed];
      for (const { type, text } of ledger.check({ attempts, boundMs: BOUND_MS, outages, endedAt: world.now }))
        world.report(type, text);
    }
  }

  async #playEpisode(episode: WorkerStep['episode'], random: SeededRandom): Promise<void> {
    switch (episode) {
      case 'poison':
        return this.#poison(random);
      case 'misspelt topic':
        return this.#misspeltTopic(random);
      case 'hot key':
        return this.#hotKey(random, random.pick([20, 300]));
      case 'flooded key':
        return this.#hotKey(random, FLOOD_JOBS);
      case 'deploy':
        return this.#deploy(random);
      case 'reset':
        return this.#reset(random);
      case 'pauses':
        return this.#pauses(random);
      case 'killed deploy':
        return killedDeploy(this.#run, this.#team('retrying'), random);
      case 'blocked loop':
        return blockedLoop(
          this.#run,
          this.#team(random.pick(['once', 'retrying', 'keyed'] as const)),
          random,
        );
      case 'failing handlers':
        return failingHandlers(this.#run, this.#team('once'), random);
      case 'absent worker':
        return absentWorker(this.#run, this.#team('deployed'), random, () => this.#outage(random));
      case 'narrowed filter':
        // The episode takes minutes, in which the steady jobs of the other teams would only cost time.
        for (const team of this.#teams) team.traffic = { ...team.traffic, tags: [] };
        return narrowedFilter(this.#run, this.#team('narrowed'), random, () => this.#outage(random));
    }
  }

  /** A job ends each process that runs it, among healthy ones that are read ahead, run, or have just ended. */
  async #poison(random: SeededRandom): Promise<void> {
    for (const team of [this.#team('once'), this.#team('retrying'), this.#team('keyed')]) {
      const place = random.nextInt(8);
      for (let at = 0; at < 12; at += 1) {
        const job = {
          key: team.options.hasKeys ? `near-${random.nextInt(3)}` : null,
          workMs: random.pick([0, 0, 20]),
        };
        team.send(at === place ? { ...job, failures: Infinity, crashes: true } : job);
      }
    }
    await this.#run.pass(random.between(100, 4 * RELEASE_MS));
    if (random.chance(0.25)) await this.#outage(random);
    await this.#awaitDeadLetters();
  }

  /** The failure of a job looks transient but never ends, and no worker lives for a minute. Its key must go on. */
  async #misspeltTopic(random: SeededRandom): Promise<void> {
    const run = this.#run;
    const team = this.#team('keyed');
    for (const one of this.#teams) if (one !== team) one.traffic = { ...one.traffic, tags: [] };
    await run.eventually(() => team.blocks.every(({ to }) => to + BOUND_MS < run.world.now), FINISH_MS, 500);
    team.send({ key: 'misspelt', failures: Infinity, misspells: true });
    team.send({ key: 'misspelt' }, 3);
    await run.pass(random.between(25_000, 50_000));
    for (const host of team.workers) void team.crash(host);
    await this.#awaitDeadLetters();
  }

  /** Jobs pile up behind one that fails. Some of them fail too, in the middle of a run. */
  async #hotKey(random: SeededRandom, count: number): Promise<void> {
    const team = this.#team('keyed');
    const waves = 10;
    team.send({ key: 'hot', failures: random.pick([1, Infinity]), retryMs: BLOCKED_MS });
    for (let wave = 0; wave < waves; wave += 1) {
      await this.#run.pass(150);
      team.send({ key: 'hot' }, count / waves);
      team.send({ key: 'hot', failures: random.pick([0, 0, 1, Infinity]), retryMs: 100 });
    }
    await this.#run.pass(random.between(1_000, BLOCKED_MS));
    if (random.chance(0.6)) await this.#outage(random);
    await this.#awaitDeadLetters();
  }

  /** One worker after the other gets a wider filter, and perhaps an order. */
  async #deploy(random: SeededRandom): Promise<void> {
    const team = this.#team('deployed');
    const ordered = random.chance(0.7);
    team.subscription = { selector: 'a || b', order: ordered ? 'key' : 'none' };
    for (const host of team.workers) {
      host.stop();
      await this.#run.until(`${host.id} has stopped`, () => host.state === 'down');
      await this.#start([host]);
      team.traffic = { tags: ['a', 'b'], ordered };
      for (let at = 0; at < 12; at += 1)
        team.send({ key: `mixed-${at % 2}`, tag: random.pick(['a', 'b']), workMs: 50 });
      await this.#run.pass(random.between(200, 3_000));
      if (host !== team.workers[0] || random.chance(0.3)) continue;
      // The next master hears from the old worker first.
      const from = this.#run.world.now;
      if (random.chance(0.7)) host.pause();
      await this.#outage(random, 'master killed');
      for (const tag of ['b', 'a']) {
        for (const key of [null, 'split']) team.send({ key, tag }, 2);
        await this.#run.pass(1_000);
      }
      host.resume();
      this.#outages.push({ from, to: this.#run.world.now });
      await this.#run.pass(2_000);
    }
  }

  /** The groups go back to a time after a job that still waits for its retry. */
  async #reset(random: SeededRandom): Promise<void> {
    const teams = [this.#team('retrying'), this.#team('keyed')];
    for (const team of teams)
      team.send({ key: team.options.hasKeys ? 'key-0' : null, failures: 1, retryMs: BLOCKED_MS });
    await this.#run.pass(4_000);
    for (const team of teams) team.rewind(random.between(0, 3_000));
    await this.#run.until('the groups are reset', () => teams.every(({ ledger }) => ledger.reset !== null));
    if (random.chance(0.5)) await this.#outage(random);
  }

  /** Busy workers send their next takes to a paused process and give them up. It finds them when it continues. */
  async #pauses(random: SeededRandom): Promise<void> {
    for (const fault of ['gateway paused', 'master paused'] as const) {
      for (const team of [this.#team('once'), this.#team('retrying')])
        team.send({ workMs: 200 }, 20 * team.workers.length);
      await this.#run.pass(random.between(20, 200));
      await this.#outage(random, fault, 3_000);
      await this.#run.pass(random.between(1_000, 3_000));
    }
  }

  async #outage(
    random: SeededRandom,
    wanted: (typeof OUTAGES)[number] = random.pick(OUTAGES),
    leastMs = 800,
  ): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const master = world.node((await run.awaitMaster()).memberId);
    const fault = wanted === 'gateway paused' && world.gateway === null ? 'master paused' : wanted;
    world.note({ node: null, kind: 'fault', text: fault });
    world.count(`outage: ${fault}`);
    const from = world.now;
    if (fault === 'gateway paused') world.gateway?.pause();
    else if (fault === 'master paused') master.pause();
    else for (const node of fault === 'all killed' ? world.nodes : [master]) node.kill('kill');
    await run.pass(random.between(leastMs, 5_000));
    world.gateway?.resume();
    world.heal();
    await run.settle(fault);
    this.#outages.push({ from, to: world.now });
  }

  async #start(hosts: readonly ProgramHost[]): Promise<void> {
    for (const host of hosts) host.start();
    await this.#run.until('the applications have started', () => hosts.every(({ state }) => state === 'up'));
  }

  async #awaitDeadLetters(): Promise<void> {
    const doomed = this.#teams
      .flatMap(({ ledger }) => [...ledger.jobs.values()])
      .filter(({ failures }) => failures === Infinity);
    await this.#run.eventually(() => doomed.every(({ deadAt }) => deadAt !== null), FINISH_MS, 500);
  }

  #readDeadLetters(node: string): void {
    const { world } = this.#run;
    const { replica } = world.member(node, world.groups[0] ?? '');
    if (replica === null) return;
    for (const team of this.#teams) {
      const place = { topic: team.deadLetterTopic, queueId: 0 };
      const end = replica.queues.bounds(place.topic, 0)?.maxOffset ?? 0;
      for (const { body, queueOffset } of recordsFrom(
        replica,
        place,
        this.#lettersRead.get(team) ?? 0,
        end,
      )) {
        const job = team.ledger.jobs.get(body.toString());
        if (job !== undefined) job.deadAt ??= world.now;
        world.count('dead letter');
        this.#lettersRead.set(team, queueOffset + 1);
      }
    }
  }

  #team(name: keyof typeof TEAMS): WorkerTeam {
    return this.#teams.find(({ options }) => options.name === name) as WorkerTeam;
  }
}
