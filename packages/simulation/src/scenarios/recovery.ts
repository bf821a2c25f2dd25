import type { RaftStatus } from '@ledgermq/raft';
import { checkPromotions, windowOf, type LossWindow } from '../checks/promotion-check.ts';
import { RecoveryCheck } from '../checks/recovery-check.ts';
import type { Relaxations } from '../checks/relaxations.ts';
import { loseMajority, type Sides } from '../faults/majority-loss.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { converged } from '../world/convergence.ts';
import type { Member } from '../world/member.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { drawOneGroup } from './fixed-masters.ts';

const WORK_MS_MAX = 4_000;
/** Time in which members reconnect and exchange a heartbeat or a pre-vote. */
const CONTACT_MS = 6_000;
/** The same for name servers, at which a master registers every 30 s. */
const REGISTRATION_MS = 36_000;

/** The state of the group when it loses its majority. */
const PRELUDES = ['survivors-behind', 'survivor-repairing', 'survivor-learner', 'joint'] as const;
/** What the lost members reach first when they return. With `added`, the operator adds them before they have heard anything. */
const CONTACTS = ['survivor', 'name-servers', 'added'] as const;

/** The loss and the recovery are part of every run. These steps make them harder. */
type Step = EpisodeStep<(typeof PRELUDES)[number] | 'recovery-interrupted' | 'member-returns-empty'>;

const recovery: Scenario<Step> = {
  parameters: (root) => ({
    ...drawOneGroup(root),
    masters: 'elected',
    nodes: root.stream('members').pick([3, 3, 5]),
    // Without a secret, no name server can fence.
    hasClusterSecret: true,
  }),
  schedule: (random, { nodes }) =>
    episodeSteps([
      ...(random.chance(0.8) ? [random.pick(PRELUDES)] : []),
      ...Array.from({ length: random.between(0, 2) }, () => 'recovery-interrupted' as const),
      ...Array.from({ length: nodes - 1 }, () => 'member-returns-empty' as const).filter(() =>
        random.chance(0.2),
      ),
    ]),
  script: (run, schedule) => new RecoveryScript(run, schedule),
};

/**
 * Runs one seed in which an elected group loses its majority, an operator recovers it from the best survivor, the lost members
 * return together, and the group grows to its former size.
 */
export function runSeed(seed: number, options: RunOptions<Step> = {}): Promise<RunResult<Step>> {
  return runScenario(recovery, seed, options);
}

class RecoveryScript implements Script {
  readonly relaxes: Relaxations = {
    commitsAcrossPromotions: true,
    acknowledgements: (event) => windowOf(this.#world, this.#windows, event) >= 0,
  };
  readonly faults: number;
  readonly #run: Run;
  readonly #schedule: readonly Step[];
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #ids: readonly string[];
  readonly #nameServers: readonly string[];
  readonly #windows: LossWindow[] = [];
  /** Whether a disk was lost with messages that the survivor lacks. */
  #diskLost = false;

  constructor(run: Run, schedule: readonly Step[]) {
    const { world } = run;
    this.faults = 1 + schedule.length;
    this.#run = run;
    this.#schedule = schedule;
    this.#world = world;
    this.#random = world.random('operator');
    this.#ids = world.nodes.map(({ id }) => id);
    this.#nameServers = world.nameServers.map(({ id }) => id);
  }

  async play(): Promise<void> {
    const world = this.#world;
    await this.#run.settle('the start');
    await this.#work();
    const sides = await this.#loseMajority();
    await this.#work();
    const survivor = this.#best(sides.survivors);
    const check = new RecoveryCheck(world, survivor);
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
    await this.#run.exactlyUntil('the last sends are replicated', () => converged(world));
    const deleted = this.#diskLost || world.parameters.logBytesMax > 0;
    checkPromotions({ world, master: survivor, windows: this.#windows, deleted });
    check.finish();
  }

  async #loseMajority(): Promise<Sides> {
    const world = this.#world;
    const random = this.#random;
    const from = random.nextInt(this.#ids.length);
    const order = [...this.#ids.slice(from), ...this.#ids.slice(0, from)];
    const survivors = order.slice(0, random.between(1, Math.floor(order.length / 2)));
    const sides = { survivors, lost: order.slice(survivors.length), nameServers: this.#nameServers };
    for (const step of this.#steps(...PRELUDES)) await this.#prelude(step, sides);
    if (loseMajority(world, sides, random) === 'disks-lost') this.#diskLost = true;
    return sides;
  }

  async #prelude(step: Step, { survivors, lost }: Sides): Promise<void> {
    const world = this.#world;
    const [first = ''] = survivors;
    const prelude = step.episode;
    const random = this.#run.begin(step);
    if (prelude === 'survivors-behind') {
      world.network.separate(survivors, lost);
      await this.#work(random);
    } else if (prelude === 'survivor-repairing') {
      world.node(first).wipe();
      world.node(first).start();
      await this.#run.exactlyUntil(
        'the first entries are applied',
        () => (this.#statusOf(first)?.appliedIndex ?? 0) > 0,
      );
    } else {
      // Two changed voters need a joint configuration.
      const learners = prelude === 'joint' ? [first, lost[0] ?? ''] : [first];
      const wish = { voters: this.#ids.filter((id) => !learners.includes(id)), learners };
      await this.#run.until('the change of members is accepted', () =>
        world.members().some(({ replica }) => replica?.administration.changeMembers(wish) === null),
      );
      await this.#run.exactlyUntil('the members have changed', () => {
        const { voters = [first] } = this.#statusOf(first)?.configuration ?? {};
        return !voters.includes(first);
      });
    }
  }

  /** As the command does: the member whose log would win an election. */
  #best(survivors: readonly string[]): Member {
    const ranked = survivors.toSorted((one, other) => {
      const [a, b] = [this.#statusOf(one), this.#statusOf(other)];
      return (b?.lastTerm ?? 0) - (a?.lastTerm ?? 0) || (b?.lastIndex ?? 0) - (a?.lastIndex ?? 0);
    });
    return this.#member(ranked[0] ?? '');
  }

  /** The survivor may lose power in the middle. The operator repeats the order until it has taken effect. */
  async #recover(survivor: Member): Promise<void> {
    const world = this.#world;
    const crashes = this.#steps('recovery-interrupted');
    await this.#run.until('the survivor leads alone', () => {
      const { replica, id } = survivor;
      if (replica === null || world.node(id).state !== 'up') return false;
      // A joint configuration may have ended with a single voter.
      const { administration } = replica;
      const refusal = administration.recover();
      const isPromoted =
        refusal === null || (refusal === 'fixed-master' && administration.promote() === null);
      if (isPromoted) this.#run.checks.promoted(replica);
      const crash = refusal === null ? crashes.shift() : undefined;
      if (crash !== undefined) {
        const random = this.#run.begin(crash);
        world.after(random.between(0, 3 * Math.ceil(world.parameters.syncMs)), () => {
          world.node(id).kill(random.pick(['kill', 'lose']));
          world.node(id).start();
        });
      }
      return replica.leadership.current().leading && replica.status().configuration.voters.join() === id;
    });
  }

  /** The other members run together without the survivor, where they may elect a master, and then hear of the recovery. */
  async #comeBack(others: readonly string[], survivor: Member, check: RecoveryCheck): Promise<void> {
    const world = this.#world;
    const isolate = (): void => world.network.separate(others, [survivor.id, ...this.#nameServers]);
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
      world.network.separate(others, contact === 'survivor' ? this.#nameServers : [survivor.id]);
    }
    await this.#run.pass(contact === 'name-servers' ? REGISTRATION_MS : CONTACT_MS);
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
  async #grow(others: readonly string[], survivor: Member): Promise<void> {
    for (const step of this.#steps('member-returns-empty')) {
      const id = this.#run.begin(step).pick(others);
      this.#diskLost = true;
      this.#world.node(id).wipe();
      this.#world.node(id).start();
    }
    await this.#order(survivor, [survivor.id], others);
    await this.#run.settle('the return of the learners');
    await this.#order(survivor, this.#ids, []);
  }

  #order(master: Member, voters: readonly string[], learners: readonly string[]): Promise<void> {
    return this.#run.until(`the voters are ${voters.join(' ')}`, () => {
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
  async #work(random: SeededRandom = this.#random): Promise<void> {
    await this.#run.pass(random.between(1_000, WORK_MS_MAX));
  }

  #steps(...episodes: Step['episode'][]): Step[] {
    return this.#schedule.filter(({ episode }) => episodes.includes(episode));
  }

  #member(id: string): Member {
    return this.#world.member(id, this.#world.groups[0] ?? '');
  }

  #statusOf(id: string): RaftStatus | undefined {
    return this.#member(id).replica?.status();
  }
}
