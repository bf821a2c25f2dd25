import type { GroupReplica, ReplicaInspection } from '@ledgermq/broker';
import type { ConfigurationState, HardState, Message } from '@ledgermq/raft';
import { durableMarkFileName, readDurableMark, readHardState } from '@ledgermq/store';
import { FaultAtlas } from '../faults/fault-atlas.ts';
import type { ProgramHost } from '../machines/program-host.ts';
import { currentMembers } from '../world/current-members.ts';
import type { Member } from '../world/member.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { Candidacies } from './candidacies.ts';
import { CheckpointCheck } from './checkpoint-check.ts';
import { DelayCheck } from './delay-check.ts';
import { DeliveryTimeCheck } from './delivery-time-check.ts';
import { runEndChecks } from './end-checks.ts';
import { StateSamples } from './equal-states.ts';
import { GroupChecks } from './group-checks.ts';
import { lastChangeIn, MembershipCheck } from './membership-check.ts';
import { observe } from './observation.ts';
import { PlatterLog } from './platter-log.ts';
import { PreVoteCheck } from './pre-vote-check.ts';
import { QuorumContactCheck } from './quorum-contact-check.ts';
import { halvesOf, isQuorum } from './quorums.ts';
import { watchReads } from './read-check.ts';
import type { Relaxations } from './relaxations.ts';
import { VoteDurabilityCheck } from './vote-durability-check.ts';

interface Watched {
  readonly view: Member;
  readonly platter: PlatterLog;
  inspection: ReplicaInspection | null;
  /** Number of driver cycles that were checked. */
  turns: number;
  /** Its configuration now and at the previous step. */
  configurations: readonly ConfigurationState[];
  /** Index of the entry with the current configuration; 0 if it has not changed in this step. */
  changedAt: number;
  /** Applied entries at the previous step. */
  applied: number;
  /** Whether it was ever a full member. The first start of a group needs all its replicas. */
  wasFull: boolean;
}

interface GroupWatch {
  readonly checks: GroupChecks;
  readonly votes: VoteDurabilityCheck;
  readonly preVotes: PreVoteCheck;
  readonly times: DeliveryTimeCheck;
  readonly membership: MembershipCheck;
  readonly contact: QuorumContactCheck;
  readonly checkpoints: CheckpointCheck;
  readonly states: StateSamples;
  readonly candidacies: Candidacies;
  readonly members: readonly Watched[];
}

/** A member and its group. */
interface MemberWatch {
  readonly watch: GroupWatch;
  readonly watched: Watched;
}

/** An election timeout is between one and two times its setting, and the slowest clock runs at half speed. */
const CONTACT_TIMEOUTS = 2 * 2;
/** Additional time for messages in transit, ms. */
const CONTACT_SLACK_MS = 6_000;

/** All checks of one run: after each step of a node, and at the end. */
export class Checks {
  /** The injected damage, and whether it was repaired. */
  readonly atlas: FaultAtlas;
  readonly #world: SimWorld;
  readonly #groups: Map<string, GroupWatch> = new Map();
  readonly #byNode: Map<string, readonly MemberWatch[]> = new Map();
  readonly #delays: DelayCheck;
  readonly #relaxed: () => Relaxations;

  /** Must be created before the first node starts, because it registers hooks. */
  constructor(world: SimWorld, relaxed: () => Relaxations) {
    this.#relaxed = relaxed;
    this.#world = world;
    this.atlas = new FaultAtlas(
      () => this.#votersLeast(),
      (node) => this.#isWhole(node),
      (node, isIntact) => this.#isDispensable(node, isIntact),
    );
    this.#delays = new DelayCheck(
      {
        delayed: world.delayed,
        aheadMs: () => world.clockErrors.aheadMs,
        byWallClocks: (master, others) => {
          world.clockErrors.decided(master, others);
        },
        fastestClock: () => world.clockErrors.fastest,
        count: (mark) => {
          world.count(mark);
        },
      },
      world,
    );
    for (const group of world.groups) this.#groups.set(group, this.#watch(group));
    world.onStep((node) => {
      this.#stepped(node);
    });
    world.onWipe(({ id }) => this.atlas.damage(id, 'wipe'));
    world.onReplica((member) => {
      this.#opened(member);
    });
    world.onSend((member, messages) => {
      this.#sent(member, messages);
    });
  }

  /** An operator has just promoted this replica. Changes no rule unless the scenario relaxes `commitsAcrossPromotions`. */
  promoted(replica: GroupReplica): void {
    if (this.#relaxed().commitsAcrossPromotions !== true) return;
    const watch = this.#groups.get(replica.brokerName);
    const { term } = replica.status();
    watch?.checks.promoted(replica.memberId, term);
    watch?.membership.promoted(replica.memberId, term);
  }

  /** Whether the other nodes that are intact and may vote are a majority of every configuration that a member knows. */
  hasMajorityWithout(hosts: readonly ProgramHost[]): boolean {
    return [...this.#groups.values()].every(({ members }) => {
      const halves = members.flatMap(({ configurations }) => configurations.flatMap(halvesOf));
      const able = members.filter(
        ({ view, wasFull }) => wasFull && !hosts.includes(view.host) && this.atlas.isIntact(view.id),
      );
      return isQuorum(
        halves.filter(({ length }) => length > 0),
        (id) => able.some(({ view }) => view.id === id),
      );
    });
  }

  /** Called when everything should have converged. Resolves when all final checks have run. */
  async finish(): Promise<void> {
    this.#world.count('checks finished');
    const ledgers = new Map([...this.#groups].map(([group, { checks }]) => [group, checks.ledger]));
    const relaxed = this.#relaxed();
    if (relaxed.nothingPendingAtEnd !== true)
      this.#delays.finish(this.#world.groups.flatMap((group) => currentMembers(this.#world, group)));
    await runEndChecks(this.#world, ledgers, relaxed);
  }

  #watch(group: string): GroupWatch {
    const { parameters } = this.#world;
    const members = this.#world
      .members()
      .filter((member) => member.group === group)
      .map((view): Watched => {
        const platter = new PlatterLog(() => view.disk, `${view.directory}/log`);
        return {
          view,
          platter,
          inspection: null,
          turns: -1,
          configurations: [],
          changedAt: 0,
          applied: 0,
          wasFull: false,
        };
      });
    const of = (id: string): Watched => {
      const found = members.find(({ view }) => view.id === id);
      if (found === undefined) throw new Error(`no member ${id} of ${group}`);
      return found;
    };
    const reporter = this.#world;
    const halvesNow = (id: string): readonly (readonly string[])[] =>
      of(id).configurations.slice(0, 1).flatMap(halvesOf);
    const checks = new GroupChecks(group, {
      reporter,
      platter: (id) => of(id).platter,
      damaged: (id) => this.atlas.damageOf(id) !== null,
      configurations: (id, index) => {
        const { configurations, changedAt } = of(id);
        // The change itself, and the entries before it, were decided by the previous configuration.
        return configurations.slice(index <= changedAt ? 1 : 0).map(halvesOf);
      },
      syncedAcknowledgements: parameters.flushDiskType === 'SYNC_FLUSH',
    });
    return {
      checks,
      votes: new VoteDurabilityCheck(group, reporter),
      preVotes: new PreVoteCheck(group, reporter, (id, agrees) => isQuorum(halvesNow(id), agrees)),
      times: new DeliveryTimeCheck(group, reporter),
      membership: new MembershipCheck(group, reporter),
      contact: new QuorumContactCheck(
        group,
        reporter,
        parameters.electionTimeoutTicks * parameters.tickMs * CONTACT_TIMEOUTS + CONTACT_SLACK_MS,
      ),
      checkpoints: new CheckpointCheck(group, reporter, (id) => this.atlas.wasDamaged(id)),
      states: new StateSamples(group, reporter),
      candidacies: new Candidacies(),
      members,
    };
  }

  #opened(member: Member): void {
    if (this.#groups.get(member.group)?.members.some(({ view }) => view === member) !== true) {
      // A group that was added at run time has a history of its own, also under the name of a retired one.
      this.#groups.set(member.group, this.#watch(member.group));
      this.#byNode.clear();
    }
    const watch = this.#groups.get(member.group);
    const watched = watch?.members.find(({ view }) => view === member);
    if (watch === undefined || watched === undefined || member.replica === null) return;
    watched.inspection = member.replica.inspect();
    watched.turns = -1;
    const { configuration } = watched.inspection.status();
    watched.configurations = [configuration, configuration];
    watched.changedAt = 0;
    watched.applied = watched.inspection.consensus.appliedIndex;
    watch.membership.opened(member.id);
    if (watch.checks.isReplaced(member.id)) watch.checkpoints.forget(member.id);
    watch.checkpoints.opened(member.id, {
      checkpoint: watched.inspection.derived.appliedIndex,
      firstIndex: watched.inspection.log.firstIndex(),
    });
    const damaged = this.atlas.damageOf(member.id) !== null;
    const { inspection } = watched;
    watch.checks.opened(observe(member.id, member.life, watched.inspection), damaged, {
      mustNotice: this.atlas.mustNotice(member.id),
      cautious: (index) => !wouldVote(inspection, index),
    });
    watchReads(
      member,
      inspection,
      () => (watch.checks.isReplaced(member.id) ? 0 : watch.checks.ledger.committedIndex),
      this.#world,
    );
  }

  #stepped(node: ProgramHost): void {
    for (const { watch, watched } of this.#watchesOf(node.id)) this.#look(watch, watched);
  }

  /** Cached, because it is needed after every step of a node. */
  #watchesOf(node: string): readonly MemberWatch[] {
    let watches = this.#byNode.get(node);
    if (watches === undefined) {
      watches = [...this.#groups.values()].flatMap((watch) =>
        watch.members.filter(({ view }) => view.id === node).map((watched) => ({ watch, watched })),
      );
      this.#byNode.set(node, watches);
    }
    return watches;
  }

  #look(watch: GroupWatch, watched: Watched): void {
    const { view } = watched;
    if (view.replica === null) {
      watched.inspection = null;
      return;
    }
    const { inspection } = watched;
    if (inspection === null) return;
    const checkpoint = inspection.derived.appliedIndex;
    watch.checkpoints.saw(view.id, checkpoint, () => this.#hasDurably(watch, watched, checkpoint));
    watch.states.saw(view.id, inspection);
    const turns = inspection.turns();
    if (turns === watched.turns) return;
    watched.turns = turns;
    const now = observe(view.id, view.life, inspection);
    const [known] = watched.configurations;
    watched.configurations = [now.configuration, known ?? now.configuration];
    watched.changedAt =
      known === now.configuration ? 0 : lastChangeIn(inspection.log, watched.applied + 1, now.applied);
    watched.applied = now.applied;
    watched.wasFull ||= inspection.status().memberState === 'full';
    this.#delays.saw(view);
    watch.checks.saw(now);
    if (watch.checks.isCautious(view.id) && wouldVote(inspection)) watch.checks.votesAgain(now);
    if (view.replica.leadership.current().leading) watch.checks.actsAsMaster(now);
    watch.membership.saw(view.id, now.configuration, now.applied, inspection.log);
    const halves = halvesOf(now.configuration);
    watch.contact.saw(view.id, now.role === 'leader' ? now.term : null, halves, this.#world.now);
  }

  /** Whether an entry of the member's log is durable; deleted entries count as durable. */
  #hasDurably({ checks }: GroupWatch, { view, platter, inspection }: Watched, index: number): boolean {
    const entry = checks.entryOf(view.id, index);
    return entry === null || index < (inspection?.log.firstIndex() ?? 1) || platter.holds(entry);
  }

  #sent(member: Member, messages: readonly Message[]): void {
    const watch = this.#groups.get(member.group);
    const watched = watch?.members.find(({ view }) => view === member);
    const inspection = watched?.inspection ?? null;
    if (watch === undefined || watched === undefined || inspection === null) return;
    const hardState = inspection.hardState();
    for (const message of messages) {
      const { from, to } = message;
      if (to !== from) watch.contact.sent(from, to, this.#world.now);
      watch.preVotes.sent(message);
      watch.times.sent(message);
      const vote = watch.votes.sent(message, hardState, () => hardStateIsDurable(member, hardState));
      if (vote !== null) watch.checks.elections.sawVote(member.id, message.term, vote);
      if (message.type === 'append-accepted') {
        // The acknowledgement may belong to a cycle that has not been checked yet.
        watch.checks.saw(observe(member.id, member.life, inspection));
        watch.checks.acknowledges(member.id, message.index, message.to, message.term);
      }
      if (message.type === 'timeout-now' && inspection.status().role === 'leader') {
        const now = observe(member.id, member.life, inspection);
        watch.checks.saw(now);
        if (now.term === message.term) watch.checks.transfersLeadership(now, message.to);
      }
      const candidacy = watch.candidacies.sent(message);
      if (candidacy !== null) {
        const now = observe(member.id, member.life, inspection);
        watch.checks.saw(now);
        watch.checks.votes(now, message.to, candidacy, message.type === 'vote-response');
      }
    }
  }

  #votersLeast(): number {
    let least = this.#world.nodes.length;
    for (const { members } of this.#groups.values()) {
      for (const { configurations } of members) {
        for (const half of configurations.flatMap(halvesOf)) least = Math.min(least, half.length);
      }
    }
    return least;
  }

  /** Operators retire groups, and place them on some of the nodes. */
  #isOutside(node: string, group: string): boolean {
    const world = this.#world;
    return (
      world.parameters.administered === true && !currentMembers(world, group).some(({ id }) => id === node)
    );
  }

  /** Whether every replica of the node is a full member with all committed entries intact and durable. */
  #isWhole(node: string): boolean {
    for (const [group, { checks, members }] of this.#groups) {
      if (this.#isOutside(node, group)) continue;
      const watched = members.find(({ view }) => view.id === node);
      const status = watched?.view.replica?.inspect().status();
      if (watched === undefined || status === undefined) return false;
      const { ledger } = checks;
      // Until it votes again it does not count, whatever its log contains.
      if (status.memberState !== 'full' || status.commitIndex < ledger.committedIndex) return false;
      for (
        let index = watched.view.replica?.inspect().log.firstIndex() ?? 1;
        index <= ledger.committedIndex;
        index += 1
      ) {
        const entry = ledger.committed(index);
        if (entry !== null && !watched.platter.holds(entry)) return false;
      }
    }
    return true;
  }

  /**
   * Whether a majority of the other intact voters of each group has everything that the node's log contains beyond its
   * durable mark.
   */
  #isDispensable(node: string, isIntact: (other: string) => boolean): boolean {
    for (const { checks, members } of this.#groups.values()) {
      const target = members.find(({ view }) => view.id === node);
      if (target === undefined) continue;
      const halves = members.flatMap(({ configurations }) => configurations.flatMap(halvesOf));
      const marked = markOf(target.view);
      for (let index = checks.lastIndex(node); index > marked; index -= 1) {
        const entry = checks.entryOf(node, index);
        if (entry === null) break;
        const holds = (id: string): boolean =>
          isIntact(id) && members.some(({ view, platter }) => view.id === id && platter.holds(entry));
        if (!isQuorum(halves, holds)) return false;
      }
    }
    return true;
  }
}

/** Index up to which the member can detect a loss in its log; 0 if it cannot. */
function markOf({ disk, directory }: Member): number {
  const content = disk.platterOf(`${directory}/log/${durableMarkFileName}`);
  return (content === null ? null : readDurableMark(content))?.upTo.index ?? 0;
}

/** Whether the member would vote for a candidate whose log ends at `index`. */
function wouldVote({ status, log }: ReplicaInspection, index = 1): boolean {
  return status().memberState === 'full' && log.voteFloor.index < index;
}

const HARD_STATE_FILE = 'hard-state';

function hardStateIsDurable(member: Member, hardState: HardState): boolean {
  const path = `${member.directory}/${HARD_STATE_FILE}`;
  const durable = member.disk.platterOf(path);
  const saved = durable === null ? null : readHardState(durable);
  const { term, votedFor } = hardState;
  // A later term that has just become durable also rules out another vote in this one.
  return saved !== null && (saved.term > term || (saved.term === term && saved.votedFor === votedFor));
}
