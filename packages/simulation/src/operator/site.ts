import { Broker } from '@ledgermq/broker';
import type { ClusterView } from '@ledgermq/protocol';
import type { Run } from '../run/run.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { currentMembers } from '../world/current-members.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { Chronicle } from './chronicle.ts';
import { Traffic } from './traffic.ts';

/** After this time the name servers know a cluster that has become whole. */
export const CALM_MS = 6_000;

const REGISTRATION_MS = 120_000;

/** A cluster with its applications, and what can be done to its machines without any command. */
export class Site {
  readonly run: Run;
  readonly world: SimWorld;
  readonly chronicle: Chronicle;
  readonly traffic: Traffic;
  /** The nodes whose files list the groups. */
  readonly founders: readonly string[];
  /** The groups in those files. */
  readonly listedGroups: string[];
  /** Groups that may disappear, because their retirement was ordered. */
  readonly retiring: Set<string> = new Set();
  /** Nodes whose removal was ordered. */
  readonly leaving: Set<string> = new Set();
  /** Nodes that a recovery has given up. They stay off, as the manual demands. */
  readonly lost: Set<string> = new Set();

  /** Until then a name server may list a node that has lost power for good. */
  staleUntil = 0;

  constructor(run: Run) {
    const { world } = run;
    this.run = run;
    this.world = world;
    this.chronicle = new Chronicle(world);
    this.traffic = new Traffic(world, this.chronicle);
    this.founders = this.nodes;
    this.listedGroups = [...world.groups];
    // A send must not hide the loss of a topic by creating it again.
    for (const { id } of world.nodes) world.layout.edit(id, { autoCreateTopicEnable: false });
  }

  /** The nodes that are meant to run. */
  get nodes(): string[] {
    return this.world.usedNodes.map(({ id }) => id);
  }

  /** The cluster's state on each of those that are up. */
  get views(): ClusterView[] {
    return this.world.usedNodes.flatMap(({ program, state }) =>
      state === 'up' && program instanceof Broker ? program.administration.cluster.view() : [],
    );
  }

  /** The groups that all nodes know as active. */
  get activeGroups(): string[] {
    const { views } = this;
    return this.world.groups.filter((name) =>
      views.every(({ groups }) =>
        groups.some(({ brokerName, state }) => brokerName === name && state === 'active'),
      ),
    );
  }

  /** Whether the group exists, and nobody wants it retired. */
  stays(group: string): boolean {
    return this.world.groups.includes(group) && !this.retiring.has(group);
  }

  groupsOf(node: string): string[] {
    return this.world.groups.filter((group) => this.chronicle.votersOf(group).includes(node));
  }

  /** Starts new machines with `join`. Null if there are too few. */
  async join(count: number): Promise<string[] | null> {
    const { world } = this;
    const hosts = world.nodes.filter(({ life }) => life === 0).slice(0, count);
    if (hosts.length < count) return null;
    for (const { id } of hosts) this.start(id);
    for (const { id } of hosts) world.unused.delete(id);
    const isKnown = ({ nodes }: ClusterView): boolean =>
      hosts.every((host) => host.state === 'up' && nodes.some(({ id }) => id === host.id));
    await this.run.until('the new nodes have joined', () => this.views.every(isKnown));
    return hosts.map(({ id }) => id);
  }

  /** The file of a founder stays as it is. That of another node names the present ones in `join`. */
  start(id: string): void {
    const { layout } = this.world;
    const others = this.nodes.filter((one) => one !== id).map((one) => layout.peerAddress(one));
    if (!this.founders.includes(id) && others.length > 0) layout.edit(id, { join: others.join(';') });
    this.world.node(id).start();
  }

  switchOff(id: string, mode: 'kill' | 'lose' = 'kill'): void {
    if (mode === 'lose') this.staleUntil = this.world.now + REGISTRATION_MS;
    this.world.unused.add(id);
    this.world.node(id).kill(mode);
  }

  /** One node ends and starts again. */
  async restart(random: SeededRandom, mayLoseDisk: boolean): Promise<void> {
    const id = random.pick(this.nodes);
    const losesDisk = mayLoseDisk && this.#isDispensable(id);
    this.#fault(losesDisk ? 'lost disk' : 'restart', id);
    this.world.node(id).kill(random.pick(['kill', 'lose']));
    if (losesDisk) this.world.node(id).wipe();
    await this.run.pass(random.between(100, 5_000));
    if (this.nodes.includes(id)) this.start(id);
  }

  /** All servers lose power, and start in any order. A node that has left the cluster may be among them. */
  async powerCut(random: SeededRandom, mayLoseDisk: boolean): Promise<void> {
    const { world, run } = this;
    const ghosts = [...this.leaving].filter(
      (id) => world.unused.has(id) && !this.lost.has(id) && random.chance(0.3),
    );
    const hosts = random.shuffle([
      ...world.usedNodes,
      ...world.nameServers,
      ...ghosts.map((id) => world.node(id)),
    ]);
    // The hardest case: the oldest node, whose file knows the least, starts alone.
    if (random.chance(0.4))
      hosts.unshift(
        ...hosts.splice(
          hosts.findIndex(({ id }) => id === this.nodes[0]),
          1,
        ),
      );
    const empty = hosts.find(({ id }) => mayLoseDisk && this.nodes.includes(id) && this.#isDispensable(id));
    this.#fault(empty === undefined ? 'power cut' : 'power cut and lost disk', empty?.id ?? null);
    for (const host of hosts) host.kill('lose');
    empty?.wipe();
    for (const host of hosts) {
      if (this.nodes.includes(host.id)) this.start(host.id);
      else host.start();
      await run.pass(random.pick([10, 500, 4_000]));
    }
    for (const host of hosts) if (world.unused.has(host.id)) host.kill('kill');
  }

  /** Waits until all nodes are up and agree on the groups, and each group is whole. */
  async settle(): Promise<void> {
    const { world, run } = this;
    await run.until('the cluster is whole', () => {
      const lists = this.views.map(({ groups }) => groups.map(({ brokerName }) => brokerName).sort());
      if (lists.length < this.nodes.length) return false;
      for (const group of this.retiring) {
        if (lists.flat().includes(group)) continue;
        world.forgetGroup(group);
        this.retiring.delete(group);
      }
      const agree = lists.every((names) => names.join() === world.groups.toSorted().join());
      return agree && world.groups.every((group) => this.#isWhole(group));
    });
    run.checks.atlas.lookAgain();
  }

  /** Waits until the cluster has got over a fault. */
  async rest(): Promise<void> {
    await this.settle();
    await this.run.pass(CALM_MS);
  }

  #isWhole(group: string): boolean {
    const master = this.run.master(group)?.status();
    return currentMembers(this.world, group).every(({ id, replica }) => {
      if (master === undefined) return false;
      if (this.world.unused.has(id)) return true;
      const status = replica?.status();
      return (
        status?.leader === master.id &&
        status.memberState === 'full' &&
        status.appliedIndex >= master.commitIndex - 1
      );
    });
  }

  /** Whether each group keeps an intact majority without the disk of this node. */
  #isDispensable(node: string): boolean {
    return this.world.groups.every((group) => {
      const members = currentMembers(this.world, group);
      if (!members.some(({ id }) => id === node)) return true;
      return members.every(({ replica }) => {
        if (replica === null) return false;
        const { memberState, configuration } = replica.status();
        return (
          memberState === 'full' &&
          configuration.voters.length >= 3 &&
          configuration.votersOutgoing.length === 0
        );
      });
    });
  }

  #fault(text: string, node: string | null): void {
    this.world.note({ node, kind: 'fault', text });
    this.world.count(`outage: ${text}`);
  }
}
