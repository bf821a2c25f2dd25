import { cpSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LogPosition } from '@ledgermq/raft';
import { hardStateFileName, readHardState } from '@ledgermq/store';
import { GroupHistory } from './group-history.ts';
import type { Promises } from './promise-watch.ts';
import { realGroup, type GroupShape, type RealGroup } from './real-group.ts';

/** The files of a group at one time, and what it had acknowledged until then. */
export interface GroupImage {
  readonly shape: GroupShape;
  readonly root: string;
  readonly history: GroupHistory;
  readonly leader: string;
  /** A follower that, like the leader, had everything that was acknowledged. */
  readonly follower: string;
  /**
   * The third member. In a `lagging` image it lacks the latest acknowledged messages, in a `learning` one it is a
   * learner.
   */
  readonly third: string;
  /** The votes and acknowledgements of each member until then. */
  readonly promises: ReadonlyMap<string, Promises>;
}

/**
 * - stopped: a normal stop.
 * - killed: all processes are killed together. Data that was written but not synced remains.
 * - lagging: like `killed`, after the third member was disconnected for a while.
 */
export type Ending = 'stopped' | 'killed' | 'lagging';

const NAME = 'broker-a';
const IDS = ['n1', 'n2', 'n3'];
const FIRST_LIFE = 70;
const SECOND_LIFE = 90;
const WITHOUT_CHECKPOINT = 10;
/** Too few for a snapshot. Its checkpoint would be followed by one that references no queue tails, or only a few. */
const WITHOUT_THIRD = 5;
/** Minimum log size of a compacted group, and a number of messages that always fits into it. */
const RETAINED_BYTES = 20_480;
const RETAINED_MESSAGES = 40;

/** Three members with every kind of file, after one restart. */
export async function makeGroupImages(root: string): Promise<Readonly<Record<Ending, GroupImage>>> {
  const past = await LivePast.live(root, { brokerName: NAME, ids: IDS });
  const { group, history, follower, third, leader } = past;
  const killed = past.take('killed');
  // No checkpoint may be about to begin: it could cover all further messages, and the last one would then have no queue tails.
  await settle(group);
  group.cut(third);
  await history.send(group, WITHOUT_THIRD);
  await settle(group);
  const lagging = past.take('lagging');
  group.heal(third);
  await group.level();
  past.note();
  for (const id of [third, follower, leader]) await group.stop(id);
  return { killed, lagging, stopped: past.take('stopped') };
}

/** A group of one member, stopped normally. Its name distinguishes its content from that of other groups. */
export async function makeSingleMemberImage(root: string, brokerName: string): Promise<GroupImage> {
  const past = await LivePast.live(root, { brokerName, ids: ['n1'] });
  past.note();
  await past.group.stop('n1');
  return past.take(brokerName);
}

/** Three killed members that have deleted the beginning of their logs. */
export async function makeCompactedImage(root: string): Promise<GroupImage> {
  const shape = { brokerName: NAME, ids: IDS, retainedBytes: RETAINED_BYTES };
  return (await LivePast.live(root, shape)).take('compacted');
}

/** Two voters and a learner, killed. */
export async function makeLearningImage(root: string): Promise<GroupImage> {
  const shape = { brokerName: NAME, ids: IDS, learner: 'n3' };
  return (await LivePast.live(root, shape)).take('learning');
}

/** A group that is restarted once and continues while images are taken. */
class LivePast {
  readonly group: RealGroup;
  readonly history: GroupHistory;
  readonly leader: string;
  readonly follower: string;
  readonly third: string;
  readonly #root: string;
  readonly #folder: string;
  readonly #shape: GroupShape;
  readonly #ends = new Map<string, LogPosition>();

  private constructor(
    root: string,
    shape: GroupShape,
    parts: Pick<LivePast, 'group' | 'history' | 'leader'> & { readonly folder: string },
  ) {
    const { learner, ids } = shape;
    this.#root = root;
    this.#folder = parts.folder;
    this.#shape = shape;
    this.group = parts.group;
    this.history = parts.history;
    this.leader = parts.leader;
    const others = ids.filter((id) => id !== parts.leader && id !== learner);
    this.follower = others[0] ?? '';
    this.third = learner ?? others[1] ?? '';
  }

  /** The latest messages are in no checkpoint. Everything else is in old and new database files. */
  static async live(root: string, shape: GroupShape): Promise<LivePast> {
    const folder = mkdtempSync(join(root, 'live-'));
    const group = realGroup(folder, shape);
    const { brokerName, learner, ids, retainedBytes } = shape;
    const history = new GroupHistory(
      brokerName === NAME ? 'message' : brokerName,
      retainedBytes === undefined ? Infinity : RETAINED_MESSAGES,
    );
    for (const id of ids) await group.open(id);
    if (learner !== undefined) await addLearner(group, ids, learner);
    await history.createTopics(group);
    await history.send(group, FIRST_LIFE);
    await settle(group);
    for (const id of ids.toReversed()) await group.stop(id);
    for (const id of ids) await group.open(id);
    await history.send(group, SECOND_LIFE);
    await settle(group);
    await history.send(group, WITHOUT_CHECKPOINT);
    await group.level();
    // A member that joins late starts without data and has to wait.
    if (learner !== undefined)
      await group.until('it is level', () => group.member(learner).live.status().memberState === 'full');
    const { id: leader } = await group.leader();
    return new LivePast(root, shape, { group, history, leader, folder });
  }

  /** Records the log positions of the running members. Later acknowledgements are never below these positions. */
  note(): void {
    for (const { id, replica } of this.group.members) {
      if (replica !== null) this.#ends.set(id, replica.inspect().log.lastPosition());
    }
  }

  take(name: string): GroupImage {
    this.note();
    const root = join(this.#root, name);
    cpSync(this.#folder, root, { recursive: true, preserveTimestamps: true });
    const promises = new Map(this.#shape.ids.map((id) => [id, this.#promisesOf(join(root, id), id)]));
    const { leader, follower, third } = this;
    return { shape: this.#shape, root, history: this.history.copy(), leader, follower, third, promises };
  }

  #promisesOf(folder: string, id: string): Promises {
    const end = this.#ends.get(id);
    const state = readHardState(readFileSync(join(folder, hardStateFileName)));
    if (end === undefined || state === null) throw new Error(`${id} has promised nothing`);
    return { lastIndex: end.index, lastTerm: end.term, term: state.term, votedFor: state.votedFor };
  }
}

async function addLearner(group: RealGroup, ids: readonly string[], learner: string): Promise<void> {
  const { live } = await group.leader();
  const refused = live.administration.changeMembers({
    voters: ids.filter((id) => id !== learner),
    learners: [learner],
  });
  if (refused !== null) throw new Error(`${learner} does not learn: ${refused}`);
  await group.until('it learns', () => group.member(learner).live.status().configuration.learners.length > 0);
}

/** Time for checkpoints, snapshots and marks. */
async function settle(group: RealGroup): Promise<void> {
  const until = group.clock.monotonic() + 1_000;
  await group.until('all is written', () => group.clock.monotonic() >= until);
}
