import process from 'node:process';
import type { GroupReplica } from '@ledgermq/broker';
import { LeaseCheck } from '../checks/lease-check.ts';
import { PromiseCheck, unreadableCount } from '../checks/promise-check.ts';
import { ViolationList } from '../checks/reporter.ts';
import { episodesFor, type Stage } from '../faults/episodes.ts';
import { EventLimitError } from '../machines/scheduler.ts';
import type { WorldNode } from '../machines/world-node.ts';
import { drawFeatureParameters } from '../seed/parameter-drawing.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { FeatureClient, type Order } from '../workload/feature-client.ts';
import { LeaseLedger } from '../workload/lease-ledger.ts';
import { BEYOND_RUN_MS, Promises } from '../workload/promises.ts';
import { SimWorld } from '../world/sim-world.ts';
import { summaryOf, type RunOptions, type RunResult } from './run-result.ts';
import { StrayRejections } from './stray-rejections.ts';
import { Turns } from './turns.ts';

const EPISODES = 4;
const SETTLE_MS = 90_000;
/** A member that has caught up with the log gets the waiting messages that it lacks within this time. */
const COMPLETE_MS = 6_000;
/** Interval at which the run checks what it waits for. */
const LOOK_MS = 250;
/** A group is idle if its log grows by less than a message within this time. */
const IDLE_MS = 12_000;
const IDLE_BYTES_MAX = 400;
const RETENTION_RUNS = 4;
const IDLE_TRIES = 6;
/** The topic of the producers that use the production client. */
const OTHER_TOPICS = ['topic-1'];

/** A violation after which the run cannot go on. */
class Stuck extends Error {}

const turns = new Turns();

/**
 * Runs one seed in which all features of a group are used together, with a short log, while episodes of faults follow each
 * other: promotions or elections, damaged snapshots, wrong clocks. The interface is that of the other runs.
 */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return runFeatures(seed, options, false);
}

/** @param leasing whether consumers take the messages by leases */
export function runFeatures(seed: number, options: RunOptions, leasing: boolean): Promise<RunResult> {
  return turns.take(() => new FeatureRun(seed, options, leasing).run());
}

class FeatureRun {
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #promises: Promises;
  readonly #orders: Order[] = [];
  readonly #violations: ViolationList;
  readonly #check: PromiseCheck;
  readonly #leases: { readonly ledger: LeaseLedger; readonly check: LeaseCheck } | null;
  /** The node that the operator has made the master; null in a group that elects it. */
  #fixedMaster: string | null;
  #episodes = 0;

  constructor(seed: number, { parameters, onEvent }: RunOptions, leasing: boolean) {
    const root = new SeededRandom(seed);
    this.#random = root.stream('episodes');
    this.#promises = new Promises(() => this.#world.now);
    const ledger = leasing ? new LeaseLedger(() => this.#world.now) : null;
    const world = new SimWorld(
      seed,
      { ...drawFeatureParameters(root), ...parameters },
      onEvent ?? null,
      (ports) => new FeatureClient(ports, this.#promises, this.#orders, ledger),
    );
    this.#world = world;
    this.#fixedMaster = world.parameters.masters === 'elected' ? null : (world.nodes[0]?.id ?? null);
    this.#violations = new ViolationList(
      () => world.now,
      ({ checker, message }) => world.note({ node: null, kind: 'violation', text: `${checker}: ${message}` }),
    );
    this.#check = new PromiseCheck(this.#promises, OTHER_TOPICS, this.#violations);
    this.#leases = ledger === null ? null : { ledger, check: new LeaseCheck(ledger, this.#violations) };
    world.onStep(({ id, state }) => {
      const replica = this.#replicaOf(id);
      if (replica === null || state !== 'up') return;
      this.#check.saw(replica, (this.#fixedMaster ?? id) === id);
      this.#leases?.check.saw(replica);
    });
  }

  async run(): Promise<RunResult> {
    const startedAt = process.hrtime.bigint();
    const world = this.#world;
    const rejections = new StrayRejections((error) => world.thrown(world.scheduler.current, error));
    try {
      world.start();
      await this.#settle('the start');
      while (this.#episodes < EPISODES) {
        await this.#play();
        this.#leases?.check.report();
      }
      await this.#finish();
    } catch (error) {
      if (error instanceof EventLimitError) world.report('liveness', error.message);
      else if (!(error instanceof Stuck)) throw error;
    } finally {
      this.#leases?.check.report();
      world.end();
      await rejections.end();
    }
    return {
      ...summaryOf(world),
      schedule: [],
      realMs: Number(process.hrtime.bigint() - startedAt) / 1e6,
      violations: [...world.violations, ...this.#violations.violations],
      acked: [...this.#promises.all()].filter(({ ackedAt }) => ackedAt !== null).length,
      faults: this.#episodes,
    };
  }

  async #play(): Promise<void> {
    const world = this.#world;
    const [name, episode] = this.#random.pick(episodesFor(this.#fixedMaster === null));
    await this.#pass(this.#random.between(2_000, 8_000));
    const master = await this.#master();
    this.#episodes += 1;
    world.note({ node: master.id, kind: 'fault', text: `episode ${name}` });
    world.count(`episode: ${name}`);
    const beganAt = world.now;
    await episode(this.#stage(master));
    world.heal();
    await this.#settle(name);
    // Such a master may act alone, and only the response to a send can say that no slave has it (decision 19).
    if (world.parameters.minInSyncReplicas !== 1 || this.#fixedMaster === master.id) return;
    this.#promises.doubtChanges(beganAt);
    if (this.#fixedMaster !== null) this.#leases?.ledger.doubtChanges(beganAt);
  }

  #stage(master: WorldNode): Stage {
    const world = this.#world;
    const random = this.#random;
    const [one = master, other = master] = random.shuffle(world.nodes.filter((node) => node !== master));
    return {
      world,
      random,
      master,
      others: [one, other],
      pass: (fromMs, toMs) => this.#pass(random.between(fromMs, toMs)),
      bulk: (node, times, delayed = false) => this.#bulk(node, times, delayed),
      replace: () => this.#replace(master),
    };
  }

  async #bulk({ id }: WorldNode, times: number, delayed: boolean): Promise<void> {
    const { nodes, parameters } = this.#world;
    const count = Math.ceil((times * parameters.logBytesMax) / 2_048);
    this.#orders.push({ type: 'bulk', node: nodes.findIndex((node) => node.id === id), count, delayed });
    await this.#pass(count * 12 + LOOK_MS);
  }

  async #replace(lost: WorldNode): Promise<WorldNode> {
    if (this.#fixedMaster !== null)
      await this.#until('promotion', `${lost.id} is replaced`, () => this.#promote(lost));
    return this.#master(lost);
  }

  /** The operator takes the slave with the longest log. */
  #promote(lost: WorldNode): boolean {
    const slaves = this.#world.nodes.flatMap(({ id }) => (id === lost.id ? [] : (this.#replicaOf(id) ?? [])));
    const [best] = slaves.sort((one, other) => other.status().lastIndex - one.status().lastIndex);
    if (best?.administration.promote() !== null) return false;
    this.#fixedMaster = best.memberId;
    this.#check.promoted(best);
    this.#world.note({ node: best.memberId, kind: 'promoted', text: `in place of ${lost.id}` });
    return true;
  }

  async #master(except?: WorldNode): Promise<WorldNode> {
    const find = (): WorldNode | undefined =>
      this.#world.nodes.find((node) => node !== except && this.#leads(node.id));
    await this.#until('convergence', 'there is a master', () => find() !== undefined);
    return find() as WorldNode;
  }

  #leads(id: string): boolean {
    return (this.#fixedMaster ?? id) === id && this.#replicaOf(id)?.leadership.current().leading === true;
  }

  /** Waits until all members follow one master, have its log, and can read every message that waits. */
  async #settle(after: string): Promise<void> {
    const { nodes } = this.#world;
    await this.#until('convergence', `the group is whole after ${after}`, () => {
      const master = nodes.find(({ id }) => this.#leads(id))?.id ?? '';
      const committed = this.#replicaOf(master)?.status().commitIndex ?? Infinity;
      return nodes.every(({ id }) => {
        const status = this.#replicaOf(id)?.status();
        const level = status !== undefined && Math.abs(status.appliedIndex - committed) <= 1;
        return level && status.leader === master && status.memberState === 'full';
      });
    });
    await this.#until(
      'waiting-unreadable',
      `all members have the waiting messages after ${after}`,
      () => this.#replicas().every((replica) => unreadableCount(replica) === 0),
      COMPLETE_MS,
    );
  }

  async #finish(): Promise<void> {
    const world = this.#world;
    // The log moves on once more, past whatever the last episode has left.
    await this.#bulk(await this.#master(), 3, false);
    world.drain();
    const done = (): boolean => this.#promises.open + this.#orders.length + world.openOperations === 0;
    await this.#until('convergence', 'all operations have ended', done);
    await this.#settle('the last operation');
    this.#orders.push({ type: 'repeat-decisions' });
    await this.#until('convergence', 'all decisions were repeated', done);
    await this.#until('delay-forgotten', 'all that is due has come', () =>
      this.#replicas().every(({ timers }) => timers.nextDue > timers.now() + BEYOND_RUN_MS / 2),
    );
    await this.#drainLeases();
    await this.#rest();
    await this.#settle('the end');
    this.#check.finish(this.#replicaOf((await this.#master()).id) as GroupReplica);
    world.transactions.checkStored(this.#check.idsIn(OTHER_TOPICS), true, 'the group');
  }

  /** lease-forgotten: consumers that acknowledge everything reach the end of every queue. */
  async #drainLeases(): Promise<void> {
    if (this.#leases === null) return;
    const { ledger, check } = this.#leases;
    ledger.phase = 'draining';
    await this.#until('lease-forgotten', 'all messages are acknowledged', () =>
      this.#replicas().every((replica) => check.isDrained(replica)),
    );
    ledger.phase = 'over';
  }

  /** idle-writes: without requests, the group soon writes no more than the time. */
  async #rest(): Promise<void> {
    const end = (): number => Math.max(...this.#replicas().map((replica) => replica.logRange().end));
    let written = 0;
    for (let tries = 0; tries < IDLE_TRIES; tries += 1) {
      const before = end();
      // Retention runs only a minute after a start, unless an operator asks for it.
      for (let run = 0; run < RETENTION_RUNS; run += 1) {
        for (const replica of this.#replicas()) void replica.deleteExpiredLog();
        await this.#pass(IDLE_MS / RETENTION_RUNS);
      }
      written = end() - before;
      if (written <= IDLE_BYTES_MAX) return;
    }
    this.#violations.report('idle-writes', `an idle group still writes ${written} bytes in ${IDLE_MS} ms`);
  }

  async #until(checker: string, what: string, holds: () => boolean, ms = SETTLE_MS): Promise<void> {
    const deadline = this.#world.now + ms;
    while (!holds()) {
      if (this.#world.now >= deadline) {
        const members = this.#replicas().map((replica) => {
          const { role, term, appliedIndex, lastIndex } = replica.status();
          const waiting = `${replica.timers.size} timers, ${unreadableCount(replica)} unreadable`;
          return `${replica.memberId} ${role} term ${term} applied ${appliedIndex} of ${lastIndex}, ${waiting}`;
        });
        this.#violations.report(checker, `it never came to this: ${what}; ${members.join('; ')}`);
        throw new Stuck();
      }
      await this.#pass(LOOK_MS);
    }
  }

  async #pass(ms: number): Promise<void> {
    await this.#world.scheduler.run(this.#world.now + ms);
  }

  #replicas(): GroupReplica[] {
    return this.#world.members().flatMap(({ replica }) => replica ?? []);
  }

  #replicaOf(id: string): GroupReplica | null {
    return this.#world.members().find((member) => member.id === id)?.replica ?? null;
  }
}
