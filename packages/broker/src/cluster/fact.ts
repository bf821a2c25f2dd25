import { shape, type Shape } from '@ledgermq/protocol';
import { parseHostPort } from '@ledgermq/settings';
import type { GroupConfig, GroupMemberConfig } from '../config/config.ts';

/** Limits of the cluster's state. */
export const clusterLimits = {
  nodesMax: 32,
  groupsMax: 64,
  /** Replicas of one group. */
  membersMax: 9,
  /** Removed nodes and groups keep theirs. Operations that add facts stop at half of this. */
  factsMax: 8_192,
  /** Earlier addresses that are remembered of a node or replica. */
  formerAddressesMax: 4,
} as const;

interface Stamped {
  /** The id of a node, or the name of a broker group. */
  readonly name: string;
  /** The wall clock of the node that stated the fact, raised above all stamps that it knew. */
  readonly stamp: number;
}

interface OfGroup extends Stamped {
  /** Distinguishes groups that had the same name. 0 for a group from a file. */
  readonly incarnation: number;
}

/** Stated by the node itself. */
export interface NodeFact extends Stamped {
  readonly kind: 'node';
  /** Random, and kept in the data directory. */
  readonly identity: string;
  readonly peerAddress: string;
  /** Addresses that the node has left. Files may still name them. */
  readonly former: readonly string[];
  readonly adminAddress: string | null;
  /** As many as its memory and file descriptors allow. */
  readonly replicasMax: number;
}

/** Stated by a node whose file names them. */
export interface NameServersFact extends Stamped {
  readonly kind: 'nameServers';
  readonly namesrvAddr: string;
}

/** Stated by an operator about a node. */
export interface StandingFact extends Stamped {
  readonly kind: 'standing';
  readonly standing: 'active' | 'drained' | 'removed';
  /** The identity that was last removed. It stays out when a new node takes the id. */
  readonly barred: string | null;
}

/** A group as a file would describe it, without the addresses of its members. */
export interface GroupDefinition extends Omit<GroupConfig, 'brokerName' | 'members'> {
  /** The initial members. */
  readonly founders: readonly Pick<GroupMemberConfig, 'id' | 'brokerRole'>[];
  /** The first port that a new replica tries. */
  readonly port: number;
}

export interface GroupFact extends OfGroup {
  readonly kind: 'group';
  readonly definition: GroupDefinition;
}

/** Stated by an operator. `removed` is final. */
export interface GroupStateFact extends OfGroup {
  readonly kind: 'state';
  readonly state: 'active' | 'retiring' | 'removed';
}

/** Stated by an operator. Replaces the preferred leader of the definition. */
export interface PreferenceFact extends OfGroup {
  readonly kind: 'preference';
  readonly preferredLeader: string | null;
}

/** Stated by a replica: the configuration of Raft after a committed entry. */
export interface MembersFact extends OfGroup {
  readonly kind: 'members';
  /** Tells the foundings of a group apart; see `ConfigurationTable`. Absent for 0. */
  readonly foundedAt?: number;
  readonly term: number;
  readonly index: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** A master has reached a quorum of these members, so they no longer need the votes of former ones. */
  readonly confirmed: boolean;
}

/** Stated by the node that has the replica. */
export interface ReplicaFact extends OfGroup {
  readonly kind: 'replica';
  readonly node: string;
  readonly listenAddress: string;
  /** As in `NodeFact`. */
  readonly former: readonly string[];
  readonly brokerId: number;
}

/** Stated by a master. */
export interface TopicsFact extends OfGroup {
  readonly kind: 'topics';
  /** See `encodeTopicDigest`. Null if the group has too many topics. */
  readonly digest: string | null;
}

/** One value of the cluster's state. Of all facts with the same key, every node keeps the one that supersedes the others. */
export type Fact =
  | NodeFact
  | NameServersFact
  | StandingFact
  | GroupFact
  | GroupStateFact
  | PreferenceFact
  | MembersFact
  | ReplicaFact
  | TopicsFact;

export type FactOf<Kind extends Fact['kind']> = Extract<Fact, { readonly kind: Kind }>;

/** A fact that is about to be stated. */
export type Statement = { [Kind in Fact['kind']]: Omit<FactOf<Kind>, 'stamp'> }[Fact['kind']];

export function keyOf(kind: Fact['kind'], name: string, node: string = ''): string {
  return `${kind}\0${name}\0${node}`;
}

export function keyOfFact(fact: Statement): string {
  return keyOf(fact.kind, fact.name, fact.kind === 'replica' ? fact.node : '');
}

/** A total order of the facts with one key, so that they merge in any order. */
export function supersedes(fact: Fact, other: Fact): boolean {
  const [rank, otherRank] = [rankOf(fact), rankOf(other)];
  const at = rank.findIndex((value, place) => value !== otherRank[place]);
  return at === -1 ? JSON.stringify(fact) > JSON.stringify(other) : (rank[at] ?? 0) > (otherRank[at] ?? 0);
}

function rankOf(fact: Fact): readonly number[] {
  // Only the log orders the members: a replica that lags behind may report later.
  if (fact.kind === 'members')
    return [fact.incarnation, fact.foundedAt ?? 0, fact.term, fact.index, Number(fact.confirmed), fact.stamp];
  if (fact.kind === 'state') return [fact.incarnation, Number(fact.state === 'removed'), fact.stamp];
  return 'incarnation' in fact ? [fact.incarnation, fact.stamp] : [fact.stamp];
}

const FACT_CHARS_MAX = 16_384;
/** Leaves room for all stamps that can follow. */
const STAMP_MAX = 2 ** 52;
/** Voters of both halves of a joint configuration. */
const IDS_MAX = 64;

const { text, flag, natural, oneOf, orNull, list, object } = shape;
const id: Shape = (value) => typeof value === 'string' && value !== '';
const address: Shape = (value) => typeof value === 'string' && parseHostPort(value) !== null;
const stamp: Shape = (value) => natural(value) && Number(value) <= STAMP_MAX;
/** It names a directory. */
const groupName: Shape = (value) => typeof value === 'string' && !/^\.{0,2}$|[/\\\0]/.test(value);
const former = list(address, clusterLimits.formerAddressesMax);
const ofNode = { name: id, stamp };
const ofGroup = { name: groupName, stamp, incarnation: stamp };
const founders = list(
  object({ id, brokerRole: oneOf(null, 'SYNC_MASTER', 'ASYNC_MASTER', 'SLAVE') }),
  clusterLimits.membersMax,
);

const SHAPES: Readonly<Record<Fact['kind'], Shape>> = {
  node: object({
    ...ofNode,
    identity: id,
    peerAddress: address,
    former,
    adminAddress: orNull(address),
    replicasMax: natural,
  }),
  nameServers: object({ ...ofNode, namesrvAddr: id }),
  standing: object({ ...ofNode, standing: oneOf('active', 'drained', 'removed'), barred: orNull(text) }),
  group: object({
    ...ofGroup,
    definition: object({
      founders: (value) => founders(value) && (value as readonly unknown[]).length > 0,
      port: natural,
      acceptNewSlaves: flag,
      inSyncReplicas: natural,
      minInSyncReplicas: natural,
      slaveTimeout: natural,
      preferredLeader: orNull(id),
      advertisedAddress: orNull(address),
    }),
  }),
  state: object({ ...ofGroup, state: oneOf('active', 'retiring', 'removed') }),
  preference: object({ ...ofGroup, preferredLeader: orNull(id) }),
  members: object({
    ...ofGroup,
    foundedAt: (value) => value === undefined || natural(value),
    term: natural,
    index: natural,
    voters: list(id, IDS_MAX),
    learners: list(id, IDS_MAX),
    confirmed: flag,
  }),
  replica: object({ ...ofGroup, node: id, listenAddress: address, former, brokerId: natural }),
  topics: object({ ...ofGroup, digest: orNull(text) }),
};

/** The facts in a parsed list. Others are skipped: they may be of a later release. */
export function factsIn(value: unknown): Fact[] {
  return Array.isArray(value) ? value.filter(isFact) : [];
}

function isFact(value: unknown): value is Fact {
  const kind: unknown = (value as Partial<Fact> | null)?.kind;
  if (typeof kind !== 'string' || !Object.hasOwn(SHAPES, kind)) return false;
  return SHAPES[kind as Fact['kind']](value) && JSON.stringify(value).length <= FACT_CHARS_MAX;
}
