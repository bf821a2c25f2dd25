import type { GroupReplica } from '@ledgermq/broker';
import type { Period } from '@ledgermq/checker';
import { cutOff } from '../faults/master-loss.ts';
import type { ProgramHost } from '../machines/program-host.ts';
import { retiring } from '../operator/broker-errands.ts';
import type { Operators } from '../operator/operators.ts';
import type { Site } from '../operator/site.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { Instance } from './instance.ts';
import { BILLING, COURIERS, LEASE_MS, LIMITS, ORDERS } from './names.ts';
import type { Pipeline } from './pipeline.ts';
import type { Shops } from './shops.ts';

/** With their weights. */
export const FAULTS = {
  'master killed': 3,
  'master paused': 2,
  'master cut off': 2,
  'node restarted': 1,
  'power cut': 2,
  'disks stalled': 3,
  'clock wrong': 1,
  'couriers killed': 2,
  'workers frozen': 3,
} as const;
export type JobEpisode = keyof typeof FAULTS | 'retirement';

/** Mean time between two crashes of applications, ms. */
const CRASH_MS = 3_000;
const RESTART_MS = 300;
/** After an outage, clients find the master and its routes within this time. */
const RECONNECT_MS = 3_000;

/** The faults of a run with jobs. Each episode begins and ends with a whole cluster, while applications crash all the time. */
export class JobEpisodes {
  /** When a broker group may not have worked. */
  readonly outages: Period[] = [];
  /** When the couriers may have had no master, or their places may have been held by leases that had to run out. */
  readonly courierOutages: Period[] = [];
  /** When keys moved to another broker group, until all routes showed it. */
  readonly moves: Period[] = [];
  readonly #site: Site;
  readonly #operators: Operators;
  readonly #shops: Shops;
  readonly #pipeline: Pipeline;

  constructor(site: Site, operators: Operators, shops: Shops, pipeline: Pipeline) {
    this.#site = site;
    this.#operators = operators;
    this.#shops = shops;
    this.#pipeline = pipeline;
  }

  /** Until the shops close. */
  crashApplications(random: SeededRandom): void {
    this.#site.world.after(random.exponential(CRASH_MS), () => {
      if (this.#shops.isClosed) return;
      random.pick(this.#applications).crash(RESTART_MS);
      this.crashApplications(random);
    });
  }

  async play(episode: JobEpisode, random: SeededRandom): Promise<void> {
    const { run, world } = this.#site;
    this.#shops.rush = random.pick([0, 6, 12]);
    await run.pass(random.between(500, 2_500));
    if (episode === 'clock wrong') return this.#setClockWrong(random);
    if (episode === 'couriers killed') return this.#killCouriers(random);
    if (episode === 'workers frozen') return this.#freezeWorkers(random);
    const from = world.now;
    await this.#disturb(episode, world.node((await run.awaitMaster(this.#home)).memberId), random);
    world.heal();
    await this.#site.settle();
    this.outages.push({ from, to: world.now });
    if (episode === 'retirement') this.moves.push({ from, to: world.now + RECONNECT_MS });
    // Nobody may have seen the end of a worker that has crashed meanwhile.
    this.courierOutages.push({ from, to: world.now + RECONNECT_MS + LEASE_MS });
    await run.pass(RECONNECT_MS);
  }

  get #applications(): Instance[] {
    return [...this.#shops.instances, ...this.#pipeline.instances];
  }

  /** The broker group of the pipeline. */
  get #home(): string {
    const { replicas } = this.#site.chronicle;
    return replicas.find(({ topics }) => topics.get(ORDERS) !== undefined)?.brokerName ?? '';
  }

  async #disturb(episode: JobEpisode, master: ProgramHost, random: SeededRandom): Promise<void> {
    const site = this.#site;
    if (episode === 'retirement') return this.#retire(random);
    if (episode === 'node restarted') return site.restart(random, random.chance(0.5));
    if (episode === 'power cut') return site.powerCut(random, false);
    if (episode === 'disks stalled') return this.#stallDisks(random);
    // The master has entries whose outcome its clients will not hear.
    const hasEntryInFlight = (): boolean =>
      site.run.replicas(this.#home).some((one) => one.status().lastIndex > one.status().commitIndex);
    await site.run.pass(1_000, hasEntryInFlight);
    await site.run.pass(random.real() * 3 * site.world.parameters.latencyMs);
    if (episode === 'master killed') master.kill(random.pick(['kill', 'lose']));
    else if (episode === 'master paused') master.pause();
    else cutOff(site.world, master.id);
    await site.run.pass(random.between(1_000, 7_000));
  }

  /** Waits until a handler has outputs that are not stored yet, and returns its machine. */
  async #awaitOutputs(): Promise<string | undefined> {
    const { lastWorker } = this.#pipeline;
    lastWorker.delete(BILLING);
    await this.#site.run.pass(2_000, () => lastWorker.has(BILLING));
    return lastWorker.get(BILLING);
  }

  async #retire(random: SeededRandom): Promise<void> {
    const site = this.#site;
    const name = random.chance(0.8) ? this.#home : random.pick(site.world.groups);
    await this.#operators.perform([retiring(site, name)], random, random.chance(0.7) ? 'killed' : undefined);
  }

  /** Nothing is committed, and clients whose connections break repeat requests that are still pending. */
  async #stallDisks(random: SeededRandom): Promise<void> {
    const { run, world } = this.#site;
    await this.#awaitOutputs();
    for (const node of world.nodes) node.setDiskStalled(true);
    for (let round = random.between(1, 3); round > 0; round -= 1) {
      await run.pass(random.between(300, 1_200));
      for (const { terminal } of this.#applications)
        for (const { id } of world.nodes) world.network.reset(terminal.host.id, id);
    }
    await run.pass(random.between(100, 1_000));
  }

  /** One clock of three that is ahead moves no planned time. While that of the master is behind, schedules wait. */
  async #setClockWrong(random: SeededRandom): Promise<void> {
    const { run, world } = this.#site;
    const node = world.node((await run.awaitMaster(this.#home)).memberId);
    for (const ms of [random.pick([20_000, 3_600_000]), -20_000]) {
      const from = world.now;
      node.jumpWallClock(ms);
      await run.pass(random.between(2_000, 4_000));
      node.jumpWallClock(-ms);
      if (ms < 0) this.outages.push({ from, to: world.now });
    }
  }

  /** All die while their leases fill the limit, and one comes back at once. After a loss of power those leases have to run out. */
  async #killCouriers(random: SeededRandom): Promise<void> {
    const { run, world, chronicle } = this.#site;
    const heldIn = ({ tables }: GroupReplica): number =>
      [...tables.leases.queuesOf(COURIERS.group)].reduce((sum, { heldCount }) => sum + heldCount, 0);
    await run.pass(3_000, () => chronicle.replicas.some((one) => heldIn(one) === LIMITS.concurrency));
    const mode = random.pick(['kill', 'lose'] as const);
    const expiryMs = mode === 'lose' ? LEASE_MS : 0;
    this.courierOutages.push({ from: world.now, to: world.now + expiryMs });
    for (const [at, courier] of (this.#pipeline.workers.get(COURIERS) ?? []).entries())
      courier.crash(at === 0 ? RESTART_MS : expiryMs + LEASE_MS, mode);
    await run.pass(expiryMs + LEASE_MS);
  }

  /** Handlers outlive their leases, their machines vanish, or their steps arrive after another worker has taken over. */
  async #freezeWorkers(random: SeededRandom): Promise<void> {
    const { run, world } = this.#site;
    const emitter = await this.#awaitOutputs();
    const from = world.now;
    const frozenMs = LEASE_MS + random.between(-500, 3_000);
    const frozen = [...this.#pipeline.workers].flatMap(([stage, workers]) =>
      stage === BILLING ? [] : random.pick(workers),
    );
    for (const worker of frozen) {
      if (random.chance(0.2)) worker.crash(frozenMs, 'lose');
      else worker.terminal.host.pause();
    }
    if (emitter !== undefined) world.network.separate([emitter], this.#site.nodes);
    await run.pass(frozenMs);
    world.network.heal();
    for (const { terminal } of frozen) terminal.host.resume();
    this.courierOutages.push({ from, to: world.now + LEASE_MS });
  }
}
