import type { SeededRandom } from '../seed/seeded-random.ts';
import { currentMembers } from '../world/current-members.ts';
import type { Drawing, Errand } from './errand.ts';
import type { Site } from './site.ts';

const NODES_MAX = 5;

export const addNodes: Drawing = async (site) => {
  const count = site.nodes.length;
  const ids = count < NODES_MAX ? await site.join(count === 1 ? 2 : 1) : null;
  if (ids === null) return null;
  const { groups } = site.world;
  const isDone = (): boolean => ids.every((id) => votesIn(site, id, groups));
  return {
    command: 'nodes add',
    args: ids,
    change: (changes) => changes.addNodes(ids),
    isDone,
    hasEffect: isDone,
  };
};

export const removeNode: Drawing = async (site, random) => {
  const candidates = site.nodes.filter((id) => hasVoters(site, id, 2));
  if (site.nodes.length < 3 || candidates.length === 0) return null;
  const id = random.pick(candidates);
  await mayDie(site, id, random);
  return removal(site, id);
};

export function removal(site: Site, id: string): Errand {
  return {
    ...departure(site, id),
    command: 'nodes remove',
    args: [id],
    change: (changes) => changes.removeNode(id),
  };
}

export const replaceNode: Drawing = async (site, random) => {
  const old = random.pick(site.nodes.filter((id) => site.groupsOf(id).length > 0));
  const [next] = (await site.join(1)) ?? [];
  if (next === undefined) return null;
  await mayDie(site, old, random);
  return replacement(site, old, next, site.groupsOf(old));
};

/** @param groups those in which `old` votes, or did before a recovery */
export function replacement(site: Site, old: string, next: string, groups: readonly string[]): Errand {
  return {
    ...departure(site, old),
    command: 'nodes replace',
    args: [old, next],
    change: (changes) => changes.replaceNode(old, next),
    isDone: () => hasLeft(site, old) && votesIn(site, next, groups),
  };
}

export function drainage(site: Site, id: string, drained: boolean): Errand {
  const since = site.world.now;
  const hasOtherMaster = (group: string): boolean =>
    site.nodes.some((other) => other !== id && hasLed(site, other, group, since));
  return {
    command: drained ? 'nodes drain' : 'nodes resume',
    args: [id],
    change: (changes) => (drained ? changes.drainNode(id) : changes.resumeNode(id)),
    isDone: () => !drained || !hasVoters(site, id, 2) || site.groupsOf(id).every(hasOtherMaster),
    isShownBy: ({ nodes }) => nodes.some((node) => node.id === id && node.drained === drained),
  };
}

export const transfer: Drawing = (site, random) => {
  const group = random.pick(site.world.groups);
  const to = random.pick(site.chronicle.votersOf(group));
  const prefer = random.chance(0.5);
  const since = site.world.now;
  const isMoot = (): boolean => !site.groupsOf(to).includes(group) || site.leaving.has(to);
  return {
    command: 'transfer',
    args: [group, to, ...(prefer ? [] : ['--no-prefer'])],
    change: (changes) => changes.transfer(group, to, prefer),
    isDone: () => hasLed(site, to, group, since),
    isShownBy: ({ groups }) =>
      !prefer || isMoot() || groups.some((one) => one.brokerName === group && one.preferredLeader === to),
    isMoot,
  };
};

export function recovery(site: Site, survivor: string): Errand {
  const isDone = (): boolean =>
    site.world.groups.every((group) => site.chronicle.votersOf(group).join() === survivor);
  return {
    command: 'recover',
    args: [survivor],
    change: (changes) => changes.recover(survivor),
    isDone,
    hasEffect: isDone,
    needsAllDisks: true,
  };
}

function departure(site: Site, id: string): Omit<Errand, 'command' | 'change'> {
  site.leaving.add(id);
  return {
    isDone: () => hasLeft(site, id),
    isShownBy: ({ nodes }) => nodes.every((node) => node.id !== id),
    hasEffect: () =>
      site.world.groups.every((group) => currentMembers(site.world, group).every((one) => one.id !== id)),
    onSuccess: () => site.switchOff(id),
    needsAllDisks: true,
  };
}

async function mayDie(site: Site, id: string, random: SeededRandom): Promise<void> {
  if (!hasVoters(site, id, 3) || random.chance(0.6)) return;
  site.switchOff(id, random.pick(['kill', 'lose']));
  await site.rest();
}

/** Whether each group of the node has at least this many. */
function hasVoters(site: Site, id: string, count: number): boolean {
  return site.groupsOf(id).every((group) => site.chronicle.votersOf(group).length >= count);
}

function votesIn(site: Site, id: string, groups: readonly string[]): boolean {
  return groups.every((group) => !site.stays(group) || site.chronicle.votersOf(group).includes(id));
}

function hasLeft(site: Site, id: string): boolean {
  return !site.groupsOf(id).some((group) => site.stays(group));
}

function hasLed({ chronicle }: Site, id: string, group: string, since: number): boolean {
  return (chronicle.of(group)?.ledAt.get(id) ?? -1) >= since;
}
