import type { ProgramHost } from '../machines/program-host.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { rot } from './file-damage.ts';
import { cutOff, disturb } from './master-loss.ts';

/** What an episode can do to a group of three that begins whole. */
export interface Stage {
  readonly world: SimWorld;
  readonly random: SeededRandom;
  /** The master at the beginning. */
  readonly master: ProgramHost;
  /** The other two, in random order. */
  readonly others: readonly [ProgramHost, ProgramHost];
  /** Lets a random time of `fromMs` to `toMs` pass. */
  readonly pass: (fromMs: number, toMs: number) => Promise<void>;
  /** Sends this node about `times` the size of the retained log, and waits until it was sent. */
  readonly bulk: (node: ProgramHost, times: number, delayed?: boolean) => Promise<void>;
  /** Waits until another node is master: an elected one, or the slave that an operator promotes. */
  readonly replace: () => Promise<ProgramHost>;
}

/** Faults that belong together. The run then ends all of them, and waits until the group is whole. */
export type Episode = (stage: Stage) => Promise<void>;

const HOUR_MS = 3_600_000;
/** A snapshot is damaged beyond its header, so that only reading it shows the damage. */
const SNAPSHOT_HEADER_BYTES = 200;

const passingFault: Episode = async ({ world, master, random, pass }) => {
  const { ms } = disturb(world, master.id, random);
  await pass(ms, ms + 1_000);
};

const masterKilled: Episode = async ({ master, random, replace, pass }) => {
  master.kill(random.pick(['kill', 'lose']));
  await replace();
  await pass(500, 4_000);
};

/** It finds the requests that were sent to it meanwhile when it continues, sometimes after every timeout has passed. */
const masterPaused: Episode = async ({ world, master, random, replace, pass }) => {
  master.pause();
  await replace();
  await pass(2_000, 7_000);
  if (!random.chance(0.2)) return;
  world.count('master slept for minutes');
  await pass(125_000, 140_000);
};

/** Its log may grow far beyond that of its successor. */
const masterCutOff: Episode = async ({ world, master, random, bulk, replace, pass }) => {
  cutOff(world, master.id);
  if (random.chance(0.6)) await bulk(master, random.between(3, 12));
  await pass(500, 8_000);
  await replace();
  await pass(500, 3_000);
};

/** More waits than the log is to retain. */
const backlog: Episode = async ({ master, random, bulk }) => {
  await bulk(master, random.between(1, 3), true);
  await bulk(master, random.between(0, 5));
};

/** A follower needs a snapshot, the oldest ones of the master are damaged, and the master may be lost soon afterwards. */
const damagedSnapshots: Episode = async (stage) => {
  const { world, master, others, random, bulk, pass } = stage;
  const [behind] = others;
  const wiped = random.chance(0.5);
  if (wiped) behind.wipe();
  else behind.kill('kill');
  await bulk(master, 3);
  await pass(2_000, 5_000);
  const directory = `${world.member(master.id, world.groups[0] ?? '').directory}/snapshots`;
  const names = master.disk.list(directory).filter((name) => name.endsWith('.snap'));
  // Without any snapshot, the follower would wait for the next one.
  for (const name of names.sort().slice(0, -2).slice(0, random.between(1, 3))) {
    const path = `${directory}/${name}`;
    const bytes = master.disk.contentOf(path).length;
    rot(master.disk, path, random.between(SNAPSHOT_HEADER_BYTES, bytes / 2), 1, random);
    world.count('snapshot damaged');
  }
  behind.start();
  await pass(500, 6_000);
  // A member that lost its files does not vote for some time.
  if (world.parameters.masters === 'elected' && !wiped) await masterKilled(stage);
};

/** The wall clock of a node is wrong for some time while it runs. */
const clockStep: Episode = async ({ master, others, random, pass }) => {
  const node = random.pick([master, master, ...others]);
  const ms = random.pick([-HOUR_MS, -20_000, 20_000, HOUR_MS]);
  node.jumpWallClock(ms);
  await pass(2_000, 12_000);
  node.jumpWallClock(-ms);
};

/** The wall clock of the master is wrong, and right again after a restart of all nodes. */
const clockStepAndRestart: Episode = async ({ world, master, random, pass }) => {
  const ms = random.pick([-HOUR_MS, -HOUR_MS, -20_000, HOUR_MS]);
  master.jumpWallClock(ms);
  await pass(3_000, 12_000);
  for (const node of world.nodes) node.kill('kill');
  master.jumpWallClock(-ms);
  await pass(100, 3_000);
};

/** One node of an elected group comes back from a restart of all with a wrong wall clock. */
const restartWithWrongClock: Episode = async ({ world, random, pass }) => {
  const wrong = random.pick(world.nodes);
  const ms = random.pick([-HOUR_MS, HOUR_MS]);
  for (const node of world.nodes) node.kill(random.pick(['kill', 'lose']));
  wrong.jumpWallClock(ms);
  for (const node of world.nodes) node.start();
  await pass(5_000, 10_000);
  wrong.jumpWallClock(-ms);
};

/**
 * The followers miss some time and elect a master, so that two members know different times. The one that is later then
 * meets a member that has forgotten its own.
 */
const twoTimes: Episode = async ({ world, master, others, random, replace, pass }) => {
  for (const node of others) node.pause();
  await pass(400, 900);
  master.pause();
  await pass(10_000, 25_000);
  // They read the last heartbeats only now.
  for (const node of others) node.resume();
  await pass(100, 200);
  cutOff(world, master.id);
  master.resume();
  await replace();
  await pass(2_000, 5_000);
  for (const node of others) {
    node.kill('kill');
    // What the partition has held back is lost.
    world.network.reset(master.id, node.id);
  }
  world.network.heal();
  random.pick(others).start();
  await pass(5_000, 10_000);
};

const anyGroup = {
  passingFault,
  masterKilled,
  masterPaused,
  masterCutOff,
  backlog,
  damagedSnapshots,
  clockStep,
  clockStepAndRestart,
};

/** The episodes for a group, by name. With a fixed master, the time after its restart may depend on its clock alone. */
export function episodesFor(elected: boolean): ReadonlyMap<string, Episode> {
  return new Map(
    Object.entries({
      ...anyGroup,
      ...(elected ? { restartWithWrongClock, twoTimes } : { masterCutOffAgain: masterCutOff }),
    }),
  );
}
