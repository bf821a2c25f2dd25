import type { ClusterView } from '@ledgermq/protocol';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { GROUP_NAMES } from '../world/layout.ts';
import type { Drawing, Errand } from './errand.ts';
import { EVENTS, KEYED, RARE, TOPICS } from './names.ts';
import type { Site } from './site.ts';

const READ_AND_WRITE = 6;

export const addBroker: Drawing = (site, random) => {
  const free = GROUP_NAMES.filter((name) => !site.world.groups.includes(name));
  if (free.length === 0) return null;
  const name = random.pick(free);
  const topics = random.pick([[], [EVENTS], [EVENTS, KEYED], [EVENTS, KEYED], TOPICS]);
  return {
    command: 'brokers add',
    args: [name, ...topics],
    change: (changes) => changes.addBroker(name, topics),
    isDone: () => site.stays(name) && topics.every((topic) => serves(site, name, topic)),
    isShownBy: (view) => stateIn(view, name) === 'active',
    needsAllDisks: site.world.groups.some((group) => site.chronicle.votersOf(group).length < 3),
  };
};

export const spread: Drawing = (site, random) => {
  const gaps = site.world.groups.flatMap((name) =>
    TOPICS.flatMap((topic) => (serves(site, name, topic) ? [] : { name, topic })),
  );
  if (gaps.length === 0) return null;
  const { name, topic } = random.pick(gaps);
  return spreading(site, name, topic);
};

export function spreading(site: Site, name: string, topic: string): Errand {
  return {
    command: 'brokers spread',
    args: [name, topic],
    change: (changes) => changes.spread(name, [topic]),
    isDone: () => serves(site, name, topic),
    isMoot: () => !site.stays(name),
  };
}

/** Prefers the groups with the topic that others lack. */
export function retire(site: Site, random: SeededRandom): Errand | null {
  const staying = site.world.groups.filter((group) => site.stays(group));
  if (site.world.groups.length < 2) return null;
  const holders = staying.filter((group) => serves(site, group, RARE));
  return retiring(site, random.pick(holders.length > 0 && random.chance(0.6) ? holders : staying));
}

export function retiring(site: Site, name: string): Errand {
  site.retiring.add(name);
  return {
    command: 'brokers retire',
    args: [name],
    change: (changes) => changes.retire(name),
    isShownBy: (view) => stateIn(view, name) === undefined,
    hasEffect: () => TOPICS.every((topic) => site.world.groups.some((group) => serves(site, group, topic))),
    isMoot: () => site.activeGroups.every((group) => group === name),
  };
}

/** A retirement that is called off if it fails. */
export const retireOrCancel: Drawing = (site, random) => {
  const retirement = retire(site, random);
  if (retirement === null) return null;
  const name = String(retirement.args?.[0]);
  const fallback: Errand = {
    command: 'brokers retire --cancel',
    args: [name],
    change: (changes) => changes.cancelRetirement(name),
    isDone: () => site.chronicle.of(name)?.replica.tables.retirement.closed === false,
    isShownBy: (view) => stateIn(view, name) === 'active',
    isMoot: () => !site.world.groups.includes(name),
  };
  return { ...retirement, fallback };
};

function serves({ chronicle }: Site, group: string, topic: string): boolean {
  const config = chronicle.of(group)?.replica.topics.get(topic);
  return config?.perm === READ_AND_WRITE && config.writeQueueNums > 0;
}

function stateIn({ groups }: ClusterView, name: string): string | undefined {
  return groups.find(({ brokerName }) => brokerName === name)?.state;
}
