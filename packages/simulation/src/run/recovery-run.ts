import process from 'node:process';
import type { RaftStatus } from '@ledgermq/raft';
import { checkPromotions, type LossWindow } from '../checks/promotion-check.ts';
import { RecoveryCheck } from '../checks/recovery-check.ts';
import { ViolationList } from '../checks/reporter.ts';
import { loseMajority, separate, type Sides } from '../faults/majority-loss.ts';
import { EventLimitError } from '../machines/scheduler.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { converged } from '../world/convergence.ts';
import type { MemberView } from '../world/member-view.ts';
import { SimWorld } from '../world/sim-world.ts';
import { drawOneGroup } from './fixed-master-run.ts';
import { summaryOf, type RunOptions, type RunResult } from './run-result.ts';
import { StrayRejections } from './stray-rejections.ts';
import { Turns } from './turns.ts';

const WORK_MS_MAX = 4_000;
const SETTLE_MS = 60_000;
/** Interval at which the operator looks at the group. */
const LOOK_MS = 250;
/** Time in which members reconnect and exchange a heartbeat or a pre-vote. */
const CONTACT_MS = 6_000;
/** The same for name servers, at which a master registers every 30 s. */
const REGISTRATION_MS = 36_000;

/** The state of the group when it loses its majority. */
const PRELUDES = ['none', 'survivors-behind', 'survivor-repairing', 'survivor-learner', 'joint'] as const;
/** What the lost members reach first when they return. With `added`, the operator adds them before they have heard anything. */
const CONTACTS = ['survivor', 'name-servers', 'added'] as const;

/** The run cannot continue; the reason has been reported. */
class Stuck extends Error {}

const turns = new Turns();

/**
 * Runs one seed in which an elected group loses its majority, an operator recovers it from the best survivor, the lost members
 * return together, and the group grows to its former size. The interface is that of the other runs.
 */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return turns.take(() => new RecoveryRun(seed, options).run());
}

class RecoveryRun {
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #violations: ViolationList;
  readonly #ids: readonly string[];
  readonly #nameServers: readonly string[];
  readonly #windows: LossWindow[] = [];
  /** Whether a disk was lost with messages that the survivor lacks. */
  #diskLost = false;

  constructor(seed: number, { parameters, onEvent }: RunOptions) {
    const root = new SeededRandom(seed);
    this.#random = root.stream('operator');
    const drawn = { ...drawOneGroup(root), masters: 'elected', nodes: this.#random.pick([3, 3, 5]) } as const;
    // Below cluster version 3 a removed replica stays open, so nothing but its fence keeps it from an election.
    const keepsClusterVersion = root.stream('cluster version').chance(0.5);
    // Without a secret, no name server can fence.
    const fixed = { keepsClusterVersion, hasClusterSecret: true };
    const world = new SimWorld(seed, { ...drawn, ...fixed, ...parameters }, onEvent ?? null);
    this.#world = world;
    this.#ids = world.nodes.map(({ id }) => id);
    this.#nameServers = world.nameServers.map(({ id }) => id);
    this.#violations = new ViolationList(
      () => world.now,
      ({ checker, message }) => world.note({ node: null, kind: 'violation', text: `${checker}: ${message}` }),
    );
  }

  async run(): Promise<RunResult> {
    const startedAt = process.hrtime.bigint();
    const world = this.#world;
    const rejections = new StrayRejections((error) => world.thrown(world.scheduler.current, error));
    try {
      await this.#live();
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
      violations: [...world.violations, ...this.#violations.violations],
      acked: world.history.filter(({ f, type }) => f === 'send' && type === 'ok').length,
      faults: 1,
    };
  }

  async #live(): Promise<void> {
    const world = this.#world;
    world.start();
    await this.#until('the first master', () => this.#isWhole());
    await this.#work();
    const sides = await this.#loseMajority();
    await this.#work();
    const survivor = this.#best(sides.survivors);
    const check = new RecoveryCheck(world, this.#violations, survivor);
    await this.#recover(survivor);
    check.recovered();
    this.#mayBeMissing([survivor.id]);
    await this.#work();
    const others = this.#ids.filter((id) => id !== survivor.id);
    await this.#comeBack(others, survivor, check);
    check.grows();
    await this.#grow(others, survivor);
    await this.#work();
    world.drain();
    await this.#until('the last sends', () => converged(world));
    const deleted = this.#diskLost || world.parameters.logBytesMax > 0;
    checkPromotions({ world, master: survivor, reporter: this.#violations, windows: this.#windows, deleted });
    check.finish();
  }

  async #loseMajority(): Promise<Sides> {
    const world = this.#world;
    const random = this.#random;
    const from = random.nextInt(this.#ids.length);
    const order = [...this.#ids.slice(from), ...this.#ids.slice(0, from)];
    const survivors = order.slice(0, random.between(1, Math.floor(order.length / 2)));
    const sides = { survivors, lost: order.slice(survivors.length), nameServers: this.#nameServers };
    await this.#prelude(sides);
    if (loseMajority(world, sides, random) === 'disks-lost') this.#diskLost = true;
    return sides;
  }

  async #prelude({ survivors, lost }: Sides): Promise<void> {
    const world = this.#world;
    const [first = ''] = survivors;
    const prelude = this.#random.pick(PRELUDES);
    world.count(`before the loss: ${prelude}`);
    if (prelude === 'survivors-behind') {
      separate(world, survivors, lost);
      await this.#work();
    } else if (prelude === 'survivor-repairing') {
      world.node(first).wipe();
      world.node(first).start();
      await this.#until('the first entries', () => (this.#statusOf(first)?.appliedIndex ?? 0) > 0);
    } else if (prelude !== 'none') {
      // Two changed voters need a joint configuration.
      const learners = prelude === 'joint' ? [first, lost[0] ?? ''] : [first];
      const wish = { voters: this.#ids.filter((id) => !learners.includes(id)), learners };
      await this.#operate('a change of members', () =>
        world.members().some(({ replica }) => replica?.administration.changeMembers(wish) === null),
      );
      await this.#until('a change of members', () => {
        const { voters = [first] } = this.#statusOf(first)?.configuration ?? {};
        return !voters.includes(first);
      });
    }
  }

  /** As the command does: the member whose log would win an election. */
  #best(survivors: readonly string[]): MemberView {
    const ranked = survivors.toSorted((one, other) => {
      const [a, b] = [this.#statusOf(one), this.#statusOf(other)];
      return (b?.lastTerm ?? 0) - (a?.lastTerm ?? 0) || (b?.lastIndex ?? 0) - (a?.lastIndex ?? 0);
    });
    return this.#member(ranked[0] ?? '');
  }

  /** The survivor may lose power in the middle. The operator repeats the order until it has taken effect. */
  async #recover(survivor: MemberView): Promise<void> {
    const world = this.#world;
    let crashes = this.#random.pick([0, 1, 2]);
    await this.#operate('the recovery', () => {
      const { replica, id } = survivor;
      if (replica === null || world.node(id).state !== 'up') return false;
      // A joint configuration may have ended with a single voter.
      const { administration } = replica;
      const refusal = administration.recover();
      if (refusal === 'fixed-master') administration.promote();
      if (refusal === null && crashes > 0) {
        crashes -= 1;
        world.count('recovery interrupted');
        world.after(this.#random.between(0, 3 * Math.ceil(world.parameters.syncMs)), () => {
          world.node(id).kill(this.#random.pick(['kill', 'lose']));
          world.node(id).start();
        });
      }
      return replica.leadership.current().leading && replica.status().configuration.voters.join() === id;
    });
  }

  /** The other members run together without the survivor, where they may elect a master, and then hear of the recovery. */
  async #comeBack(others: readonly string[], survivor: MemberView, check: RecoveryCheck): Promise<void> {
    const world = this.#world;
    const isolate = (): void => separate(world, others, [survivor.id, ...this.#nameServers]);
    const members = others.map((id) => this.#member(id));
    isolate();
    for (const id of others) world.node(id).start();
    await this.#work();
    if (others.some((id) => this.#statusOf(id)?.role === 'leader'))
      world.count('the lost members have a master');
    const contact = this.#random.pick(CONTACTS);
    world.count(`lost members reach: ${contact}`);
    if (contact === 'added') {
      await this.#order(survivor, [survivor.id], others);
      world.network.heal();
    } else {
      world.network.heal();
      separate(world, others, contact === 'survivor' ? this.#nameServers : [survivor.id]);
    }
    await world.scheduler.run(world.now + (contact === 'name-servers' ? REGISTRATION_MS : CONTACT_MS));
    check.fenced(members);
    this.#mayBeMissing(others);
    // They remember it.
    isolate();
    for (const id of others) {
      world.node(id).kill(this.#random.pick(['kill', 'lose']));
      world.node(id).start();
    }
    await this.#work();
    world.network.heal();
  }

  /** Some of the other members join empty, and some with their old disks. */
  async #grow(others: readonly string[], survivor: MemberView): Promise<void> {
    for (const id of others.filter(() => this.#random.chance(0.2))) {
      this.#diskLost = true;
      this.#world.node(id).wipe();
      this.#world.node(id).start();
    }
    await this.#order(survivor, [survivor.id], others);
    await this.#until('the return of the learners', () => this.#isWhole());
    await this.#order(survivor, this.#ids, []);
  }

  #order(master: MemberView, voters: readonly string[], learners: readonly string[]): Promise<void> {
    return this.#operate(`voters ${voters.join(' ')}`, () => {
      const refusal = master.replica?.administration.changeMembers({ voters, learners });
      return refusal === null || refusal === 'membership-unchanged';
    });
  }

  /** What these nodes have confirmed until now may be missing; what they confirm later must not. */
  #mayBeMissing(ids: readonly string[]): void {
    const world = this.#world;
    for (const id of ids) this.#windows.push({ address: world.addressOf(id), fromMs: 0, toMs: world.now });
  }

  /** Clients send. */
  async #work(): Promise<void> {
    const { scheduler, now } = this.#world;
    await scheduler.run(now + this.#random.between(1_000, WORK_MS_MAX));
  }

  async #until(what: string, reached: () => boolean): Promise<void> {
    if (!(await this.#world.scheduler.run(this.#world.now + SETTLE_MS, reached))) this.#giveUp(what);
  }

  /** Repeats an attempt of the operator until it succeeds. */
  async #operate(what: string, attempt: () => boolean): Promise<void> {
    const world = this.#world;
    const deadline = world.now + SETTLE_MS;
    while (!attempt()) {
      if (world.now >= deadline) this.#giveUp(what);
      await world.scheduler.run(world.now + LOOK_MS);
    }
  }

  #giveUp(what: string): never {
    const members = this.#ids.map((id) => {
      const { role, term, memberState, appliedIndex, lastIndex } = this.#statusOf(id) ?? {};
      return `${id} ${role} term ${term} ${memberState} applied ${appliedIndex} of ${lastIndex}`;
    });
    this.#world.report('convergence', `waited in vain for ${what}: ${members.join('; ')}`);
    throw new Stuck();
  }

  /** Whether all nodes follow one master, and may vote. */
  #isWhole(): boolean {
    const all = this.#ids.map((id) => this.#statusOf(id));
    const leader = all.find((status) => status?.role === 'leader');
    return (
      leader !== undefined &&
      all.every(
        (one) => one?.leader === leader.id && one.memberState === 'full' && one.lastTerm === leader.term,
      )
    );
  }

  #member(id: string): MemberView {
    return this.#world.member(id, this.#world.groups[0] ?? '');
  }

  #statusOf(id: string): RaftStatus | undefined {
    return this.#member(id).replica?.status();
  }
}
