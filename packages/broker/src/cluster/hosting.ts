import { configuredPorts, parseHostPort } from '@ledgermq/settings';
import { isLoopback, joinHostPort } from '@ledgermq/protocol';
import type { BrokerConfig, GroupConfig, GroupMemberConfig } from '../config/config.ts';
import { foundingConfig, portOf, UNKNOWN_ADDRESS, type KnownGroup, type Topology } from './topology.ts';

/** By `channelOf`: the groups of which this node has been a member. */
export type Service = Readonly<Record<string, 'member' | 'left'>>;

/** Leaves room for the VIP channel and the other ports that RocketMQ's tools derive. */
const PORT_STEP = 10;
const VIP_DISTANCE = 2;
const PORTS_TRIED_MAX = 64;
const PORT_MAX = 65_535;

/** The name of a group between nodes. Replicas of different incarnations never hear each other. */
export function channelOf({
  brokerName,
  incarnation,
}: Pick<KnownGroup, 'brokerName' | 'incarnation'>): string {
  return incarnation === 0 ? brokerName : `${brokerName}/${incarnation}`;
}

/** A removed member serves on until the remaining ones are known to have learned of its removal: until then they need its vote. */
export function serviceAfter(service: Service, { file, groups }: Topology): Service {
  return Object.fromEntries(
    groups.flatMap((group): [string, Service[string]][] => {
      const channel = channelOf(group);
      const before = serviceIn(service, group);
      if (group.reported !== null && group.members.includes(file.nodeId)) return [[channel, 'member']];
      if (before === null) return [];
      return [[channel, group.reported?.confirmed === true ? 'left' : before]];
    }),
  );
}

/** The groups whose replicas this node must have open. */
export function hostedGroups({ file, groups }: Topology, service: Service): KnownGroup[] {
  return groups.filter((group) => {
    const served = serviceIn(service, group);
    if (served !== null) return served === 'member';
    const listed = group.listed?.members.find(({ id }) => id === file.nodeId);
    if (listed?.joining === true) return true;
    // A group from a file is founded only by the nodes whose own files have it.
    const founds = group.listed !== null || group.incarnation > 0;
    return (founds || group.reported !== null) && group.members.includes(file.nodeId);
  });
}

function serviceIn(service: Service, group: KnownGroup): Service[string] | null {
  const channel = channelOf(group);
  return Object.hasOwn(service, channel) ? (service[channel] ?? null) : null;
}

/** The file that this node would need if there were no state: `groupsOf` it are the hosted groups. */
export function currentConfig(topology: Topology, hosted: readonly KnownGroup[]): BrokerConfig {
  const { file, nodes, groups } = topology;
  const own = file.peers.filter(({ id }) => id === file.nodeId);
  const others = nodes.filter(({ id }) => id !== file.nodeId);
  return {
    ...file,
    namesrvAddr: nameServersOf(topology),
    peers: [...own, ...others.map(({ id, peerAddress }) => ({ id, peerAddress }))],
    groups: groups.map((group) => {
      const config = groupConfigOf(topology, group);
      const members = config.members.filter(({ id }) => id !== file.nodeId || hosted.includes(group));
      return { ...config, members };
    }),
  };
}

const DEFAULT_NAMESRV_ADDR = '127.0.0.1:9876';

/** A node that joins and names no name servers takes those that were stated last. */
export function namesNameServers({ join, namesrvAddr }: BrokerConfig): boolean {
  return join === null || namesrvAddr !== DEFAULT_NAMESRV_ADDR;
}

function nameServersOf({ file, facts }: Topology): string {
  if (namesNameServers(file)) return file.namesrvAddr;
  const [latest] = facts.ofKind('nameServers').sort((one, other) => other.stamp - one.stamp);
  return latest?.namesrvAddr ?? file.namesrvAddr;
}

/** The founders stay in the list, because a log begins with them. Later members are `joining`. */
function groupConfigOf(topology: Topology, group: KnownGroup): GroupConfig {
  const { brokerName, definition, listed } = group;
  const { nodeId, brokerIP1 } = topology.file;
  const first = listed ?? foundingConfig(brokerName, definition);
  const brokerRole = first.members.some((member) => member.brokerRole !== null) ? 'SLAVE' : null;
  const later = [...new Set([...group.members, nodeId])]
    .filter((id) => !first.members.some((member) => member.id === id))
    .map((id): GroupMemberConfig => {
      const unplaced = { listenAddress: UNKNOWN_ADDRESS, advertisedAddresses: [], brokerId: null };
      return { id, brokerRole, joining: true, ...unplaced };
    });
  const members = [...first.members, ...later].map((member): GroupMemberConfig => {
    const { listenAddress, brokerId } = topology.replica(group, member.id);
    const placed = { ...member, brokerId: brokerId ?? freeBrokerId(topology, group, member.id) };
    if (member.id !== nodeId) return { ...placed, listenAddress: listenAddress ?? member.listenAddress };
    if (isListed(topology, group)) return placed;
    return { ...placed, listenAddress: joinHostPort({ host: brokerIP1, port: portOf(listenAddress) }) };
  });
  return { ...first, preferredLeader: definition.preferredLeader, members };
}

/** Whether the file of this node has the address of its replica. */
export function isListed({ file }: Topology, { listed }: KnownGroup): boolean {
  return listed?.members.some(({ id }) => id === file.nodeId) === true;
}

/** Members that are added together take the free ids in the order of their names, so that none has to wait for another. */
function freeBrokerId(topology: Topology, group: KnownGroup, id: string): number {
  const founders = group.definition.founders.map((founder) => founder.id);
  const ids = [...new Set([...founders, ...group.members, id])];
  const brokerIdOf = (one: string): number | null => topology.replica(group, one).brokerId;
  const taken = new Set(ids.map(brokerIdOf));
  let skipped = ids.filter((one) => brokerIdOf(one) === null && one < id).length;
  for (let free = 1; ; free += 1) if (!taken.has(free) && skipped-- === 0) return free;
}

/**
 * The ports that a replica tries, in this order, if no file names one: the one it had, and then those from the port of its group
 * upwards. Ports of other servers on this machine are left out even if they are down, and so are their VIP channels.
 */
export function portsToTry(topology: Topology, group: KnownGroup): number[] {
  const { file, nodes, groups } = topology;
  const isHere = (address: string | null): boolean => {
    const host = parseHostPort(address ?? '')?.host ?? '';
    return host === file.brokerIP1 || (isLoopback(host) && isLoopback(file.brokerIP1));
  };
  const replicas = groups.flatMap((one) =>
    one.members
      .filter((id) => one !== group || id !== file.nodeId)
      .map((id) => topology.replica(one, id).listenAddress),
  );
  const servers = nodes.flatMap(({ peerAddress, fact }) => [peerAddress, fact?.adminAddress ?? null]);
  const taken = new Set([
    ...configuredPorts({ ...file, peers: [], groups: [] }),
    ...[...replicas, ...servers].filter(isHere).map(portOf),
    // A gateway may run on any machine.
    ...groups.map(({ definition }) => portOf(definition.advertisedAddress)),
  ]);
  const isFree = (port: number): boolean =>
    port <= PORT_MAX && [port - VIP_DISTANCE, port, port + VIP_DISTANCE].every((one) => !taken.has(one));
  const ports = Array.from({ length: PORTS_TRIED_MAX }, (_, at) => group.definition.port + at * PORT_STEP);
  const had = portOf(topology.replica(group, file.nodeId).listenAddress);
  return [...new Set([...(had === 0 ? [] : [had]), ...ports.filter(isFree)])];
}
