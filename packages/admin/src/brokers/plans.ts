import { isDeepStrictEqual } from 'node:util';
import { withoutFixedAttributes, type GroupOnBroker, type TopicOnBroker } from '@ledgermq/client/internal';
import {
  defaultSubscriptionGroup,
  joinHostPort,
  RESERVE_TIME,
  TopicPerm,
  type ClusterView,
  type SubscriptionGroupConfig,
  type TopicConfig,
} from '@ledgermq/protocol';
import { changeableSettings, parseHostPort } from '@ledgermq/settings';
import { CommandError, UsageError } from '../errors.ts';
import { DRAINING, isDraining, isSingle, usablePerm } from '../survey/topic-places.ts';

// What the tasks of `ledgermq brokers` decide, without I/O.

/** What an operator may choose for a new broker group. */
export interface GroupWishes {
  readonly nodes?: readonly string[];
  readonly port?: number;
  /** `none`: clients connect to the members. */
  readonly advertisedAddress?: string;
  readonly preferredLeader?: string;
}

/** The body of `POST /groups`, without the state. */
export interface NewGroup {
  readonly brokerName: string;
  readonly members: readonly string[];
  readonly port?: number;
  readonly advertisedAddress?: string;
  readonly preferredLeader: string;
}

/** Between the advertised ports of two groups, as between the ports that nodes choose. */
const PORT_STEP = 100;
/** They describe the state or the members of one group. */
const OWN_SETTINGS: ReadonlySet<string> = new Set([
  'brokerPermission',
  'inSyncReplicas',
  'minInSyncReplicas',
]);
const READ_WRITE = TopicPerm.read | TopicPerm.write;

/** By default it has as many members as the largest group, on the nodes with the fewest replicas. */
export function newGroup(state: ClusterView, brokerName: string, wishes: GroupWishes): NewGroup {
  const replicasOn = (node: string): number =>
    state.groups.filter(({ members }) => members.some(({ id }) => id === node)).length;
  const mastersOn = (node: string): number =>
    state.groups.filter((group) => group.preferredLeader === node).length;
  const members = wishes.nodes ?? defaultMembers(state, replicasOn);
  const unknown = members.filter((member) => !state.nodes.some(({ id }) => id === member));
  if (unknown.length > 0)
    throw new UsageError(
      `there is no node ${unknown.join(', ')}; known: ${state.nodes.map(({ id }) => id).join(', ')}`,
    );
  const preferredLeader =
    wishes.preferredLeader ?? members.toSorted((a, b) => mastersOn(a) - mastersOn(b))[0] ?? '';
  if (!members.includes(preferredLeader))
    throw new UsageError(`the preferred leader must be one of ${members.join(', ')}`);
  const advertisedAddress = wishes.advertisedAddress ?? nextAdvertisedAddress(state);
  return {
    brokerName,
    members,
    preferredLeader,
    ...(wishes.port !== undefined && { port: wishes.port }),
    ...(advertisedAddress !== 'none' && { advertisedAddress }),
  };
}

function defaultMembers({ nodes, groups }: ClusterView, replicasOn: (node: string) => number): string[] {
  const count = Math.max(
    1,
    ...groups.map(({ members }) => members.filter(({ role }) => role === 'voter').length),
  );
  const usable = nodes.filter(({ drained }) => !drained).map(({ id }) => id);
  if (usable.length < count)
    throw new CommandError(
      `${count} members are needed, and only ${usable.length} nodes are not drained; name them with --nodes`,
    );
  return usable
    .sort((a, b) => replicasOn(a) - replicasOn(b))
    .slice(0, count)
    .sort();
}

/** If clients reach the other groups through a gateway, they may reach nothing else. */
function nextAdvertisedAddress({ groups, formerAddresses = [] }: ClusterView): string {
  const addresses = groups.flatMap(({ advertisedAddress }) => parseHostPort(advertisedAddress ?? '') ?? []);
  const [first] = addresses;
  if (first === undefined) return 'none';
  if (addresses.some(({ host }) => host !== first.host))
    throw new UsageError(
      'the other groups advertise different hosts; give --advertised-address HOST:PORT, or "none"',
    );
  // Message ids and old routes name a group by its address, so that of a removed one is not used again.
  const used = [...addresses, ...formerAddresses.flatMap((address) => parseHostPort(address) ?? [])];
  return joinHostPort({ host: first.host, port: Math.max(...used.map(({ port }) => port)) + PORT_STEP });
}

/** The settings that can change at run time and in which a new group differs from an existing one. */
export function settingsToCopy(
  from: ReadonlyMap<string, string>,
  to: ReadonlyMap<string, string>,
): Map<string, string> {
  const names: readonly string[] = changeableSettings;
  return new Map(
    [...from].filter(
      ([name, value]) => names.includes(name) && !OWN_SETTINGS.has(name) && to.get(name) !== value,
    ),
  );
}

/**
 * The settings that a consumer group must get on a broker; null if it has its own there, or needs none. If the other brokers
 * disagree, a pause wins.
 *
 * @param mustExist whether it is needed even with default settings
 */
export function groupToCopy(
  places: readonly GroupOnBroker[],
  target: string,
  mustExist: boolean,
): SubscriptionGroupConfig | null {
  const own = places.find(({ brokerName }) => brokerName === target)?.config;
  const others = places.filter(({ brokerName }) => brokerName !== target).map(({ config }) => config);
  const special =
    others.find(({ consumeEnable }) => !consumeEnable) ?? others.find((config) => !isDefault(config));
  if (own !== undefined) return isDefault(own) ? (special ?? null) : null;
  return special ?? (mustExist ? (others[0] ?? null) : null);
}

function isDefault(config: SubscriptionGroupConfig): boolean {
  const { groupName, attributes } = config;
  const defaults = { ...defaultSubscriptionGroup(groupName), attributes };
  return Object.keys(attributes).length === 0 && isDeepStrictEqual(config, defaults);
}

/** The configuration that a topic gets on a further broker: that with the most permissions. Null if it is there already. */
export function topicToCopy(places: readonly TopicOnBroker[], target: string): TopicConfig | null {
  const own = places.find(({ brokerName }) => brokerName === target)?.config;
  const [model] = places
    .filter(({ brokerName }) => brokerName !== target)
    .map(({ config }) => withoutFixedAttributes(config))
    .sort((a, b) => (b.perm & READ_WRITE) - (a.perm & READ_WRITE) || usablePerm(b) - usablePerm(a));
  if (model === undefined) return null;
  if (own === undefined) return model;
  if (allowsAsMuch(own, model)) return null;
  // Changes of the topic have not reached a copy that took no sends.
  if (isDraining(own) && !isDraining(model)) {
    return {
      ...own,
      perm: own.perm | model.perm,
      readQueueNums: Math.max(own.readQueueNums, model.readQueueNums),
      writeQueueNums: Math.max(own.writeQueueNums, model.writeQueueNums),
      attributes: {
        ...own.attributes,
        ...(RESERVE_TIME in own.attributes && { [RESERVE_TIME]: '-1' }),
        ...model.attributes,
        [DRAINING]: 'false',
      },
    };
  }
  return {
    ...own,
    perm: own.perm | model.perm,
    readQueueNums: own.readQueueNums || model.readQueueNums,
    writeQueueNums: own.writeQueueNums || model.writeQueueNums,
  };
}

/** Whether producers or consumers would lose the topic together with this broker. */
export function dependsOn(places: readonly TopicOnBroker[], source: string): boolean {
  const own = places.find(({ brokerName }) => brokerName === source)?.config;
  return (
    own !== undefined &&
    !places.some(({ brokerName, config }) => brokerName !== source && allowsAsMuch(config, own))
  );
}

function allowsAsMuch(one: TopicConfig, other: TopicConfig): boolean {
  return (usablePerm(other) & ~usablePerm(one)) === 0;
}

/** If a topic should stay in this broker group: the other ones in which it takes sends too. */
export function rivalsOf(places: readonly TopicOnBroker[], home: string): TopicOnBroker[] {
  const writable = places.filter(({ config }) => (usablePerm(config) & TopicPerm.write) !== 0);
  return isSingle(places) && writable.some(({ brokerName }) => brokerName === home)
    ? writable.filter(({ brokerName }) => brokerName !== home)
    : [];
}

/** Whether the topic is declared to keep the order of its messages. */
export function isOrdered({ order, attributes }: TopicConfig): boolean {
  return order || attributes['message.type'] === 'FIFO';
}
