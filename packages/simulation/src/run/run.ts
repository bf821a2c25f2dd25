import type { GroupReplica } from '@ledgermq/broker';
import type { Checks } from '../checks/checks.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { openTransactions } from '../world/convergence.ts';
import type { SimWorld } from '../world/sim-world.ts';

const WAIT_MS = 60_000;
/** Interval at which `until` checks its condition. */
export const LOOK_MS = 250;

/** Ends a run whose violation has been reported. */
export class RunAborted extends Error {}

interface WaitOptions {
  /** The rule that is broken if the time runs out; default `convergence`. */
  readonly checker?: string;
  readonly withinMs?: number;
}

/** What a script can do with its cluster: let time pass, wait for a condition, and act as the operator. */
export class Run {
  readonly world: SimWorld;
  readonly checks: Checks;
  readonly #endsEarly: () => boolean;
  /** By group, the node that the operator has made the master. Empty if masters are elected. */
  readonly #fixedMasters = new Map<string, string>();

  constructor(world: SimWorld, checks: Checks, untilViolation: boolean) {
    this.world = world;
    this.checks = checks;
    this.#endsEarly = () => untilViolation && world.violations.length > 0;
    if (world.parameters.masters !== 'elected')
      for (const group of world.groups) this.#fixedMasters.set(group, world.nodes[0]?.id ?? '');
  }

  /** Notes the start of an episode, and returns its source of randomness. */
  begin({ episode, stream }: { readonly episode: string; readonly stream: string }): SeededRandom {
    this.world.note({ node: null, kind: 'fault', text: `episode ${episode}` });
    this.world.count(`episode: ${episode}`);
    return this.world.random(stream);
  }

  /** Lets `ms` pass, or less if `reached` holds after an event. Resolves to whether it did. */
  async pass(ms: number, reached: () => boolean = () => false): Promise<boolean> {
    const { scheduler, now } = this.world;
    const stopped = await scheduler.run(now + ms, () => this.#endsEarly() || reached());
    if (this.#endsEarly()) throw new RunAborted();
    return stopped;
  }

  /** Checks a condition, or repeats an attempt, at intervals. Aborts the run if it never succeeds. */
  async until(what: string, holds: () => boolean, options: WaitOptions = {}): Promise<void> {
    const deadline = this.world.now + (options.withinMs ?? WAIT_MS);
    while (!holds()) {
      if (this.world.now >= deadline) this.#timeOut(what, options.checker);
      await this.pass(LOOK_MS);
    }
  }

  /** Like `until`, but the run goes on without success, so that a check can name what is missing. */
  async eventually(holds: () => boolean, withinMs: number, everyMs: number): Promise<boolean> {
    for (const deadline = this.world.now + withinMs; !holds() && this.world.now < deadline;)
      await this.pass(everyMs);
    return holds();
  }

  /** Like `until`, but stops at the very event after which the condition holds. */
  async exactlyUntil(what: string, holds: () => boolean): Promise<void> {
    if (!(await this.pass(WAIT_MS, holds))) this.#timeOut(what);
  }

  /** Waits until all members of each group follow one master, have its log and may vote. */
  async settle(after: string): Promise<void> {
    const { groups } = this.world;
    await this.exactlyUntil(`the groups are whole after ${after}`, () =>
      groups.every((one) => this.#isWhole(one)),
    );
    this.checks.atlas.lookAgain();
  }

  /** The open replicas of a group. Here and below, the default is the first group. */
  replicas(group: string = this.#firstGroup): GroupReplica[] {
    return this.world.members().flatMap((member) => (member.group === group ? (member.replica ?? []) : []));
  }

  /** Null in a group that elects its master. */
  fixedMaster(group: string = this.#firstGroup): string | null {
    return this.#fixedMasters.get(group) ?? null;
  }

  master(group: string = this.#firstGroup, except?: string): GroupReplica | undefined {
    return this.replicas(group).find(
      ({ memberId, leadership }) =>
        memberId !== except &&
        (this.fixedMaster(group) ?? memberId) === memberId &&
        leadership.current().leading,
    );
  }

  async awaitMaster(group: string = this.#firstGroup, except?: string): Promise<GroupReplica> {
    await this.until(`${group} has a master`, () => this.master(group, except) !== undefined);
    return this.master(group, except) as GroupReplica;
  }

  /** Replaces a fixed master by the slave with the longest log, as soon as that accepts. */
  async promote(group: string = this.#firstGroup): Promise<GroupReplica> {
    const lost = this.fixedMaster(group);
    const best = (): GroupReplica | undefined =>
      this.replicas(group)
        .filter(({ memberId }) => memberId !== lost)
        .sort((one, other) => other.status().lastIndex - one.status().lastIndex)[0];
    const options = { checker: 'promotion', withinMs: 30_000 };
    await this.until(`${lost} is replaced`, () => best()?.administration.promote() === null, options);
    const promoted = best() as GroupReplica;
    this.#fixedMasters.set(group, promoted.memberId);
    this.checks.promoted(promoted);
    this.world.note({ node: promoted.memberId, kind: 'promoted', text: `in place of ${lost}` });
    return promoted;
  }

  /** Reports a violation with the state of the cluster, and ends the run. */
  abort(checker: string, text: string): never {
    this.world.report(checker, `${text}: ${this.describe()}`);
    throw new RunAborted();
  }

  /** The state of the cluster, for the message of a violation. */
  describe(): string {
    const { world } = this;
    const members = world
      .members()
      .filter(({ id }) => !world.unused.has(id))
      .map(({ id, group, replica }) => {
        if (replica === null) return `${id} ${group} down`;
        const { role, term, memberState, appliedIndex, lastIndex } = replica.status();
        const applied = `passed ${appliedIndex}, applied ${replica.inspect().machineIndex()} of ${lastIndex}`;
        return `${id} ${group} ${role} term ${term} ${memberState} ${applied}, ${replica.timers.size} timers`;
      });
    return (
      `${world.openOperations} pending operations, ${openTransactions(world)} open transactions; ` +
      `${members.join('; ')}; undelivered messages in: ${world.undelivered().join(', ') || 'nothing'}`
    );
  }

  get #firstGroup(): string {
    return this.world.groups[0] ?? '';
  }

  #isWhole(group: string): boolean {
    const master = this.master(group)?.status();
    if (master === undefined) return false;
    const level = this.replicas(group).filter((replica) => {
      const { leader, memberState, lastTerm, appliedIndex } = replica.status();
      const follows = leader === master.id && lastTerm === master.term;
      return follows && memberState === 'full' && appliedIndex >= master.commitIndex - 1;
    });
    return level.length === this.world.nodes.length;
  }

  #timeOut(what: string, checker = 'convergence'): never {
    return this.abort(checker, `timed out waiting until ${what}`);
  }
}
