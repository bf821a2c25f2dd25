import process from 'node:process';
import type { GroupReplica } from '@ledgermq/broker';
import { cutOff, disturb, drawLoss, loseMaster } from '../faults/master-loss.ts';
import { EventLimitError } from '../machines/scheduler.ts';
import { drawSecuredParameters } from '../seed/parameter-drawing.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { UserClient } from '../workload/user-client.ts';
import { UserLedger } from '../workload/user-ledger.ts';
import { SimWorld } from '../world/sim-world.ts';
import { summaryOf, type RunOptions, type RunResult } from './run-result.ts';
import { StrayRejections } from './stray-rejections.ts';
import { Turns } from './turns.ts';

const EPISODES = [
  'master lost',
  'passing fault',
  'name servers down',
  'node isolated',
  'power failure',
] as const;
const SETTLE_MS = 90_000;
const LOOK_MS = 250;
/** Connections that a fault has stalled work again within this time after its end. */
const RECONNECT_MS = 5_000;

/** A violation after which the run cannot go on. */
class Stuck extends Error {}

const turns = new Turns();

/**
 * Runs one seed with access control, in which users are created and revoked at two groups while each kind of episode occurs once.
 * The interface is that of the other runs.
 */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return turns.take(() => new SecuredRun(seed, options).run());
}

class SecuredRun {
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #ledger: UserLedger;
  /** By group, the node that the operator has made the master. Empty if masters are elected. */
  readonly #fixedMasters = new Map<string, string>();

  constructor(seed: number, { parameters, onEvent }: RunOptions) {
    const root = new SeededRandom(seed);
    this.#random = root.stream('episodes');
    this.#ledger = new UserLedger(() => this.#world.now);
    const drawn = { ...drawSecuredParameters(root), ...parameters };
    this.#world = new SimWorld(seed, drawn, onEvent ?? null, (ports) => new UserClient(ports, this.#ledger));
    if (drawn.masters !== 'elected')
      for (const group of this.#world.groups) this.#fixedMasters.set(group, this.#world.nodes[0]?.id ?? '');
  }

  async run(): Promise<RunResult> {
    const startedAt = process.hrtime.bigint();
    const world = this.#world;
    const rejections = new StrayRejections((error) => world.thrown(world.scheduler.current, error));
    try {
      world.start();
      await this.#settle('the start');
      for (const episode of this.#random.shuffle([...EPISODES])) {
        await this.#pass(2_000, 6_000);
        world.note({ node: null, kind: 'fault', text: `episode ${episode}` });
        await this.#play(episode);
        world.heal();
        await this.#settle(episode);
      }
      await this.#finish();
    } catch (error) {
      if (error instanceof EventLimitError) world.report('liveness', error.message);
      else if (!(error instanceof Stuck)) throw error;
    } finally {
      world.end();
      await rejections.end();
    }
    return {
      ...summaryOf(world),
      schedule: [],
      realMs: Number(process.hrtime.bigint() - startedAt) / 1e6,
      violations: world.violations,
      acked: this.#ledger.users.filter(({ state }) => state !== 'doubtful').length,
      faults: EPISODES.length,
    };
  }

  async #play(episode: (typeof EPISODES)[number]): Promise<void> {
    const world = this.#world;
    const random = this.#random;
    const master = await this.#masterOf(random.pick(world.groups));
    switch (episode) {
      case 'master lost':
        await this.#pass(loseMaster(world, master, drawLoss(random), random));
        for (const [group, fixed] of this.#fixedMasters)
          if (fixed === master)
            await this.#until(`${master} is replaced`, () => this.#promote(group, master));
        break;
      case 'passing fault':
        return this.#pass(disturb(world, master, random).ms);
      case 'name servers down':
        for (const server of world.nameServers) server.kill('kill');
        break;
      case 'node isolated':
        return this.#isolate(random.pick(world.nodes).id);
      case 'power failure':
        this.#ledger.forgotten = this.#fixedMasters.size > 0;
        for (const host of [...world.nodes, ...world.nameServers]) host.kill('lose');
        // In any order, and not all at once.
        for (const host of random.shuffle([...world.nodes, ...world.nameServers])) {
          await this.#pass(0, 1_500);
          host.start();
        }
        await this.#settle(episode);
        await this.#pass(1_000);
        this.#ledger.forgotten = false;
    }
    await this.#pass(2_000, 6_000);
  }

  /** Clients still reach the node. */
  async #isolate(id: string): Promise<void> {
    const { network, nameServers } = this.#world;
    this.#ledger.disconnected();
    cutOff(this.#world, id);
    for (const server of nameServers) {
      network.block(id, server.id);
      network.block(server.id, id);
    }
    await this.#pass(2_000, 10_000);
    network.heal();
    await this.#pass(RECONNECT_MS);
    this.#ledger.reconnected();
  }

  /** The operator takes the slave with the longest log. */
  #promote(group: string, lost: string): boolean {
    const [best] = this.#replicasOf(group)
      .filter(({ memberId }) => memberId !== lost)
      .sort((one, other) => other.status().lastIndex - one.status().lastIndex);
    if (best?.administration.promote() !== null) return false;
    this.#fixedMasters.set(group, best.memberId);
    return true;
  }

  async #finish(): Promise<void> {
    const world = this.#world;
    const ledger = this.#ledger;
    world.drain();
    await this.#until('all changes have ended', () => ledger.open === 0);
    await this.#pass(RECONNECT_MS);
    await this.#settle('the last change');
    ledger.sweep = 'wanted';
    await this.#until('every user has tried every server', () => ledger.sweep === 'done');
    this.#compareTables();
  }

  /** user-tables-differ: each replica has stored every change, wherever it was made. */
  #compareTables(): void {
    const replicas = this.#world.groups.flatMap((group) => this.#replicasOf(group));
    for (const { name } of this.#ledger.users) {
      const records = replicas.map(({ tables }) => JSON.stringify(tables.users.records.get(name)));
      const other = replicas[records.findIndex((record) => record !== records[0])];
      if (other === undefined) continue;
      this.#world.report(
        'user-tables-differ',
        `${other.brokerName} on ${other.memberId} has another ${name}`,
      );
      return;
    }
  }

  async #masterOf(group: string): Promise<string> {
    await this.#until(`${group} has a master`, () => this.#leaderOf(group) !== undefined);
    return this.#leaderOf(group)?.memberId ?? '';
  }

  #leaderOf(group: string): GroupReplica | undefined {
    return this.#replicasOf(group).find(
      ({ memberId, leadership }) =>
        (this.#fixedMasters.get(group) ?? memberId) === memberId && leadership.current().leading,
    );
  }

  /** Waits until all members of each group follow one master, and have its log. */
  #settle(after: string): Promise<void> {
    const { groups, nodes } = this.#world;
    const isWhole = (group: string): boolean => {
      const master = this.#leaderOf(group);
      const level = this.#replicasOf(group).filter((replica) => {
        const { leader, memberState, appliedIndex } = replica.status();
        return (
          leader === master?.memberId && memberState === 'full' && appliedIndex >= master.status().commitIndex
        );
      });
      return level.length === nodes.length;
    };
    return this.#until(`the groups are whole after ${after}`, () => groups.every(isWhole));
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    for (const deadline = this.#world.now + SETTLE_MS; !holds(); await this.#pass(LOOK_MS)) {
      if (this.#world.now < deadline) continue;
      this.#world.report('convergence', `it never came to this: ${what}`);
      throw new Stuck();
    }
  }

  async #pass(fromMs: number, toMs: number = fromMs): Promise<void> {
    await this.#world.scheduler.run(this.#world.now + this.#random.between(fromMs, toMs));
  }

  #replicasOf(group: string): GroupReplica[] {
    return this.#world.members().flatMap((member) => (member.group === group ? (member.replica ?? []) : []));
  }
}
