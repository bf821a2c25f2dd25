import { encodeActiveGroups, TOPIC_DIGESTS_CHARS_MAX, type ClusterView } from '@ledgermq/protocol';
import { promotedBetween } from '@ledgermq/raft';
import { parseHostPort } from '@ledgermq/settings';
import { membershipOf, type BrokerConfig, type GroupConfig, type PeerConfig } from '../config/config.ts';
import { brokerIdOf, isUnknownAddress } from '../config/node-announcement.ts';
import type { Facts } from './fact-table.ts';
import type { GroupDefinition, MembersFact, NodeFact, ReplicaFact } from './fact.ts';

/** RocketMQ's, for a group whose file names none. */
const DEFAULT_PORT = 10_911;

export interface KnownNode extends PeerConfig {
  readonly drained: boolean;
  /** Null if the node is known only from the file. */
  readonly fact: NodeFact | null;
}

export interface KnownReplica {
  /** Null until the node has opened it. */
  readonly listenAddress: string | null;
  readonly brokerId: number | null;
}

export interface KnownGroup {
  readonly brokerName: string;
  readonly incarnation: number;
  readonly state: 'active' | 'retiring';
  readonly definition: GroupDefinition;
  /** Its entry in the file of this node. */
  readonly listed: GroupConfig | null;
  /** Null until the group has elected a master. */
  readonly reported: MembersFact | null;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Voters and learners. */
  readonly members: readonly string[];
}

/**
 * The nodes and groups of the cluster: the file of this node, overlaid with the facts that it knows. Has no state of its own.
 *
 * The file wins for an address, because it may name a proxy or a translated address, unless the owner says that it has left it.
 */
export class Topology {
  readonly file: BrokerConfig;
  readonly facts: Facts;
  /** Without the removed ones. */
  readonly nodes: readonly KnownNode[];
  readonly groups: readonly KnownGroup[];
  /** For name servers; see `ACTIVE_GROUPS`. A group that has never had a master has no queues, and is left out. */
  readonly activeGroups: string;

  constructor(file: BrokerConfig, facts: Facts) {
    this.file = file;
    this.facts = facts;
    const ids = [...file.peers.map(({ id }) => id), ...facts.ofKind('node').map(({ name }) => name)];
    this.nodes = [...new Set(ids)].flatMap((id) => (this.isRemoved(id) ? [] : [this.#nodeOf(id)]));
    const names = [
      ...file.groups.map(({ brokerName }) => brokerName),
      ...facts.ofKind('group').map(({ name }) => name),
    ];
    this.groups = [...new Set(names)].flatMap((name) => this.#groupOf(name) ?? []);
    const active = new Map<string, boolean>();
    for (const { name } of facts.ofKind('state')) if (this.isRemovedGroup(name)) active.set(name, false);
    for (const { brokerName, state, reported } of this.groups)
      if (reported !== null) active.set(brokerName, state === 'active');
    this.activeGroups = encodeActiveGroups(active);
  }

  node(id: string): KnownNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  group(brokerName: string): KnownGroup | undefined {
    return this.groups.find((group) => group.brokerName === brokerName);
  }

  /** With an identity, also whether that data directory was removed before another one took the id. */
  isRemoved(id: string, identity?: string): boolean {
    const fact = this.facts.get('standing', id);
    return fact !== undefined && (fact.standing === 'removed' || fact.barred === identity);
  }

  /** The incarnation of the latest group with this name, also if it was removed. */
  incarnationOf(brokerName: string): number {
    return this.facts.get('group', brokerName)?.incarnation ?? 0;
  }

  isRemovedGroup(brokerName: string): boolean {
    const fact = this.facts.get('state', brokerName);
    return fact?.state === 'removed' && fact.incarnation >= this.incarnationOf(brokerName);
  }

  /** Null if the topics of the group are not known. */
  topicDigest(brokerName: string): string | null {
    return (
      ofIncarnation(this.incarnationOf(brokerName), this.facts.get('topics', brokerName))?.digest ?? null
    );
  }

  /** For name servers; see `TOPIC_DIGESTS`. Those that do not fit are left out. */
  topicDigests(except: string): string {
    let text = '';
    for (const { brokerName } of this.groups) {
      const digest = brokerName === except ? null : this.topicDigest(brokerName);
      const part = digest === null ? '' : `${encodeURIComponent(brokerName)}=${digest}&`;
      if (text.length + part.length <= TOPIC_DIGESTS_CHARS_MAX) text += part;
    }
    return text;
  }

  /** What a node has stated about its replica. */
  replicaFact({ brokerName, incarnation }: KnownGroup, id: string): ReplicaFact | undefined {
    return ofIncarnation(incarnation, this.facts.get('replica', brokerName, id));
  }

  replica(group: KnownGroup, id: string): KnownReplica {
    const fact = this.replicaFact(group, id);
    const { listed } = group;
    const member = listed?.members.find((one) => one.id === id);
    if (listed === null || member === undefined)
      return { listenAddress: fact?.listenAddress ?? null, brokerId: fact?.brokerId ?? null };
    const isStale = this.#isStale(id, member.listenAddress, fact);
    const listenAddress = isStale ? (fact?.listenAddress ?? null) : member.listenAddress;
    return { listenAddress, brokerId: brokerIdOf(listed, id) };
  }

  view(): ClusterView {
    const names = (kind: 'standing' | 'state'): string[] => this.facts.ofKind(kind).map(({ name }) => name);
    const formerAddresses = this.facts
      .ofKind('group')
      .flatMap(({ name, definition }) =>
        this.isRemovedGroup(name) ? (definition.advertisedAddress ?? []) : [],
      );
    return {
      version: this.facts.version,
      nodes: this.nodes.map(({ id, peerAddress, drained, fact }) => {
        return { id, peerAddress, adminAddress: fact?.adminAddress ?? null, drained };
      }),
      groups: this.groups.map((group) => ({
        brokerName: group.brokerName,
        advertisedAddress: group.definition.advertisedAddress,
        preferredLeader: group.definition.preferredLeader,
        state: group.state,
        members: group.members.map((id) => ({
          id,
          listenAddress: this.replica(group, id).listenAddress,
          role: group.voters.includes(id) ? 'voter' : 'learner',
        })),
        ...this.#lostMembers(group),
      })),
      removed: {
        nodes: names('standing').filter((id) => this.isRemoved(id)),
        groups: names('state').filter((name) => this.isRemovedGroup(name)),
      },
      ...(formerAddresses.length > 0 && { formerAddresses }),
    };
  }

  #lostMembers(group: KnownGroup): { readonly lostMembers?: readonly string[] } {
    if (!promotedBetween(0, group.reported?.term ?? 0)) return {};
    const lostMembers = this.nodes
      .map(({ id }) => id)
      .filter((id) => !group.members.includes(id) && this.replica(group, id).listenAddress !== null);
    return lostMembers.length === 0 ? {} : { lostMembers };
  }

  #isStale(owner: string, address: string, fact: NodeFact | ReplicaFact | undefined): boolean {
    return (
      isUnknownAddress(address) || (owner !== this.file.nodeId && fact?.former.includes(address) === true)
    );
  }

  #nodeOf(id: string): KnownNode {
    const fact = this.facts.get('node', id);
    const listed = this.file.peers.find((peer) => peer.id === id)?.peerAddress ?? UNKNOWN_ADDRESS;
    return {
      id,
      peerAddress: this.#isStale(id, listed, fact) ? (fact?.peerAddress ?? listed) : listed,
      drained: this.facts.get('standing', id)?.standing === 'drained',
      fact: fact ?? null,
    };
  }

  #groupOf(brokerName: string): KnownGroup | null {
    const { facts, file } = this;
    const incarnation = this.incarnationOf(brokerName);
    const entry = incarnation === 0 ? file.groups.find((one) => one.brokerName === brokerName) : undefined;
    const defined = entry === undefined ? facts.get('group', brokerName)?.definition : definitionOf(entry);
    if (defined === undefined || this.isRemovedGroup(brokerName)) return null;
    const { preferredLeader } = ofIncarnation(incarnation, facts.get('preference', brokerName)) ?? defined;
    const reported = ofIncarnation(incarnation, facts.get('members', brokerName)) ?? null;
    const { voters, learners } = reported ?? membershipOf(foundingConfig(brokerName, defined)).initial;
    const isRetiring = ofIncarnation(incarnation, facts.get('state', brokerName))?.state === 'retiring';
    return {
      brokerName,
      incarnation,
      state: isRetiring ? 'retiring' : 'active',
      definition: { ...defined, preferredLeader },
      listed: entry ?? null,
      reported,
      voters,
      learners,
      members: [...voters, ...learners],
    };
  }
}

export const UNKNOWN_ADDRESS = '0.0.0.0:0';

export function portOf(address: string | null): number {
  return parseHostPort(address ?? '')?.port ?? 0;
}

export function definitionOf({ brokerName: _, members, ...settings }: GroupConfig): GroupDefinition {
  const ports = members.map(({ listenAddress }) => portOf(listenAddress)).filter((port) => port !== 0);
  return {
    ...settings,
    founders: members.filter(({ joining }) => !joining).map(({ id, brokerRole }) => ({ id, brokerRole })),
    port: ports.length === 0 ? DEFAULT_PORT : Math.min(...ports),
  };
}

/** The entry of a file that would found the group, without addresses. */
export function foundingConfig(
  brokerName: string,
  { founders, port: _, ...settings }: GroupDefinition,
): GroupConfig {
  const unplaced = { listenAddress: UNKNOWN_ADDRESS, advertisedAddresses: [], brokerId: null };
  const members = founders.map(({ id, brokerRole }) => ({ id, brokerRole, joining: false, ...unplaced }));
  return { ...settings, brokerName, members };
}

function ofIncarnation<Fact extends { readonly incarnation: number }>(
  incarnation: number,
  fact: Fact | undefined,
): Fact | undefined {
  return fact?.incarnation === incarnation ? fact : undefined;
}
