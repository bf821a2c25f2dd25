import { copyFaultOf, type CopyFault, type OwnProgress } from '@ledgermq/protocol';
import type { Brokers, Cluster } from '../cluster.ts';
import {
  askReplicas,
  idsOf,
  leads,
  type Answered,
  type Facts,
  type ReplicaAnswers,
} from './replica-answers.ts';
import { upgradeWarnings } from './upgrade-state.ts';

/** `none`: the node is configured, but not a member of the broker now. */
export type ReplicaRole = 'master' | 'slave' | 'learner' | 'candidate' | 'none';

/** A replica of a broker. The numbers are indexes of log entries. */
export interface ReplicaState {
  readonly nodeId: string;
  /** Where it was asked, which for a master may be the gateway; null if no address of it is known. */
  readonly address: string | null;
  /** Its own address; null if unknown. */
  readonly listenAddress: string | null;
  /** Whether the name server leads clients to it. */
  readonly registered: boolean;
  /** Null if it does not respond; `problem` says why. */
  readonly role: ReplicaRole | null;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  readonly lastIndex: number | null;
  /** Term of the last entry. */
  readonly lastTerm: number | null;
  /** `full`, unless it has lost data. */
  readonly memberState: string | null;
  /** Number of entries by which it is behind the master or, without a master, the longest log. */
  readonly lag: number | null;
  /** Whether it is a member that has all but the latest entries, and will store the next ones. */
  readonly isCopy: boolean;
  /** Why it is no copy; null if it is one, does not respond, or only does not follow the master. */
  readonly copyFault: CopyFault | null;
  /** For how long it has been behind without progress, by its own account or the master's; 0 if neither says. */
  readonly stalledMs: number;
  /** See `OwnProgress`. */
  readonly slowSyncMs: number;
  /** Whether the master hears from it or, if it is the master, a follower does; null if they do not say. */
  readonly isHeard: boolean | null;
  /** `ok`; `low`: as master it refuses sends; `full`: it stores nothing. Null if unknown, like the next three. */
  readonly diskState: string | null;
  /** From 0 to 1. */
  readonly diskUsedRatio: number | null;
  readonly diskFreeBytes: number | null;
  /** The members to whose peer ports it has no connection. */
  readonly disconnectedFrom: readonly string[] | null;
  /** Long operations in progress, as text; empty if there are none. */
  readonly work: string;
  /** Null for RocketMQ and for a node that does not respond, like the next two. */
  readonly release: string | null;
  /** The number of threads among which its node divides its groups. */
  readonly groupThreads: number | null;
  /** The time since it was opened. */
  readonly uptimeMs: number | null;
  /** The highest cluster version that it can apply; null if unknown. */
  readonly supportedClusterVersion: number | null;
  readonly adminAddress: string | null;
  readonly problem: string | null;
}

/** A broker with all its replicas. */
export interface BrokerState {
  readonly brokerName: string;
  readonly clusterName: string;
  /** The node that is master; if it does not respond, the one that the others follow. */
  readonly master: string | null;
  /** `raft`, `classic-sync` or `classic-async`; null if no replica reports it. */
  readonly mode: string | null;
  /** The cluster version in force; null if no replica responds, and for RocketMQ. */
  readonly clusterVersion: number | null;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Number of replicas with `isCopy`. */
  readonly copies: number;
  /** How many of them may fail before the broker stops accepting messages. */
  readonly failuresTolerated: number;
  readonly replicas: readonly ReplicaState[];
  /** The address that leads clients to the master, and why it does not; null if the broker has none. */
  readonly gateway: { readonly address: string; readonly problem: string | null } | null;
  /** Other registered addresses that do not respond, and that cannot be attributed to a member. */
  readonly silentAddresses: readonly string[];
  /** False while a fixed master refuses sends, because too few slaves are in sync. */
  readonly enoughInSync: boolean;
  /** Whether the master refuses half messages, because too many transactions are open. */
  readonly transactionsFull: boolean;
  readonly warnings: readonly string[];
  /** Those of the warnings that are about consumers. */
  readonly clientWarnings: readonly string[];
  /** Number of messages that the master cannot deliver, check or relocate for now, and the first of them. */
  readonly setAsideCount: number;
  readonly setAside: readonly SetAsideMessage[];
}

export interface SetAsideMessage {
  readonly duty: string;
  readonly physicalOffset: number;
  readonly failures: number;
  readonly error: string;
  readonly retryInMs: number;
}

type Members = Pick<BrokerState, 'voters' | 'learners'>;

/** What a replica is measured against. */
interface Group extends Members, Pick<BrokerState, 'master'> {
  /** Index of the last entry. */
  readonly end: number;
  readonly unconfirmed: readonly string[];
  /** By follower, according to the master. */
  readonly stalledMs: ReadonlyMap<string, number>;
}

/** The states of these brokers, or of all. */
export async function brokerStates(cluster: Cluster, brokers?: Brokers): Promise<BrokerState[]> {
  return Promise.all((brokers ?? (await cluster.brokers())).map((name) => brokerState(cluster, name)));
}

export async function brokerState(cluster: Cluster, brokerName: string): Promise<BrokerState> {
  return brokerStateOf(await askReplicas(cluster, brokerName));
}

export function brokerStateOf(answers: ReplicaAnswers): BrokerState {
  const { brokerName, clusterName, groupAddress } = answers;
  const answered = byNode(answers);
  // A node that was removed or cut off remembers former members.
  const newestFirst = [...answered.values()].sort(
    (a, b) =>
      numberOf(b.facts, 'raftTerm') - numberOf(a.facts, 'raftTerm') ||
      numberOf(b.facts, 'raftLastIndex') - numberOf(a.facts, 'raftLastIndex'),
  );
  const leader = newestFirst.find(leads)?.facts;
  const source = leader ?? newestFirst[0]?.facts;
  const followed = source?.get('raftLeader') || null;
  const master = leader?.get('nodeId') ?? (followed === null || answered.has(followed) ? null : followed);
  const voters = idsOf(source, 'raftVoters');
  const learners = idsOf(source, 'raftLearners');
  const longest = leader === undefined ? newestFirst.map(({ facts }) => facts) : [leader];
  const end = Math.max(0, ...longest.map((facts) => numberOf(facts, 'raftLastIndex')));
  // A log of the same length may have other entries.
  const unconfirmed = idsOf(leader, 'raftUnconfirmed').filter((id) => answered.has(id));
  const stalls = JSON.parse(leader?.get('followersStalledMs') ?? '{}') as Readonly<Record<string, number>>;
  const group = { voters, learners, master, end, unconfirmed, stalledMs: new Map(Object.entries(stalls)) };
  const missing = [...voters, ...learners].filter((id) => !answered.has(id));
  const silent = silentReplicas(missing, answers, source);
  const replicas = [...[...answered].map(([id, one]) => replicaOf(id, one, group, answers)), ...silent];
  replicas.sort((a, b) => a.nodeId.localeCompare(b.nodeId));
  const copies = replicas.filter(({ isCopy }) => isCopy);
  const votingCopies = copies.filter(({ nodeId }) => voters.includes(nodeId)).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const clusterVersion = source === undefined ? null : versionOf(source, 'clusterVersion');
  const gatewayProblem = answers.silent.find(({ address }) => address === groupAddress)?.problem ?? null;
  const explained = new Set([groupAddress, ...silent.map(({ address }) => address)]);
  const clientWarnings = [...new Set(newestFirst.flatMap(({ facts }) => warningsOf(facts)))];
  return {
    brokerName,
    clusterName,
    master,
    mode: source?.get('groupMode') ?? null,
    clusterVersion,
    voters,
    learners,
    copies: copies.length,
    failuresTolerated: Math.max(0, votingCopies - quorum),
    replicas,
    gateway: groupAddress === null ? null : { address: groupAddress, problem: gatewayProblem },
    silentAddresses: answers.silent
      .map(({ address }) => address)
      .filter((address) => answers.registered.includes(address) && !explained.has(address)),
    enoughInSync: leader?.get('enoughInSync') !== 'false',
    transactionsFull: leader?.get('transactionsFull') === 'true',
    warnings: [
      ...upgradeWarnings(
        clusterVersion,
        replicas.filter(({ role }) => role !== 'none'),
      ),
      ...clientWarnings,
      ...unconfirmed.map((id) => `${id} has confirmed no entry of this master; if that lasts, see its log`),
    ],
    clientWarnings,
    setAsideCount: Number(leader?.get('setAsideCount') ?? 0),
    setAside: setAsideOf(leader?.get('setAside') ?? '[]'),
  };
}

/** The address of a gateway leads to one of the replicas, which may also have answered at its own. */
function byNode({ answered, groupAddress }: ReplicaAnswers): Map<string, Answered> {
  const nodes = new Map<string, Answered>();
  for (const one of answered) {
    const nodeId = one.facts.get('nodeId') ?? one.address;
    if (one.address !== groupAddress || !nodes.has(nodeId)) nodes.set(nodeId, one);
  }
  return nodes;
}

function replicaOf(
  nodeId: string,
  { address, facts }: Answered,
  group: Group,
  { registered, groupAddress, memberAddresses, answered }: ReplicaAnswers,
): ReplicaState {
  const role = roleOf(nodeId, facts.get('raftRole') ?? '', group);
  const lastIndex = numberOf(facts, 'raftLastIndex');
  const lag = Math.max(0, group.end - lastIndex);
  const memberState = facts.get('raftMemberState') ?? null;
  const diskUsedRatio = facts.has('commitLogDiskRatio') ? numberOf(facts, 'commitLogDiskRatio') : null;
  // RocketMQ reports only the ratio.
  const diskState = facts.get('diskState') ?? ((diskUsedRatio ?? 0) >= 0.999 ? 'full' : null);
  const followsMaster = group.master === null || (facts.get('raftLeader') ?? group.master) === group.master;
  const own = JSON.parse(facts.get('ownProgress') ?? '{}') as OwnProgress;
  const stalledMs = Math.max(own.stalledMs ?? 0, group.stalledMs.get(nodeId) ?? 0);
  const copyFault = copyFaultOf({ ...own, memberState, diskState, lag, stalledMs });
  return {
    nodeId,
    address,
    listenAddress: memberAddresses.get(nodeId) ?? (address === groupAddress ? null : address),
    registered: registered.includes(role === 'master' ? (groupAddress ?? address) : address),
    role,
    term: numberOf(facts, 'raftTerm'),
    commitIndex: numberOf(facts, 'raftCommitIndex'),
    appliedIndex: numberOf(facts, 'raftAppliedIndex'),
    lastIndex,
    lastTerm: numberOf(facts, 'raftLastTerm'),
    memberState,
    // The end of a hung replica's log is only in memory.
    lag: copyFault === 'disk-hung' ? Math.max(lag, group.end - numberOf(facts, 'raftAppliedIndex')) : lag,
    isCopy: role !== 'none' && followsMaster && !group.unconfirmed.includes(nodeId) && copyFault === null,
    copyFault,
    stalledMs,
    slowSyncMs: own.slowSyncMs ?? 0,
    isHeard: isHeard(nodeId, answered),
    diskState,
    diskUsedRatio,
    diskFreeBytes: facts.has('diskFreeBytes') ? numberOf(facts, 'diskFreeBytes') : null,
    disconnectedFrom: facts.has('disconnectedMembers') ? idsOf(facts, 'disconnectedMembers') : null,
    work: facts.get('longWork') ?? '',
    release: facts.get('release') ?? null,
    groupThreads: facts.has('groupThreads') ? numberOf(facts, 'groupThreads') : null,
    uptimeMs: facts.has('uptimeMs') ? numberOf(facts, 'uptimeMs') : null,
    supportedClusterVersion: versionOf(facts, 'supportedClusterVersion'),
    adminAddress: facts.get('adminAddress') || null,
    problem: null,
  };
}

function isHeard(nodeId: string, answered: readonly Answered[]): boolean | null {
  const witnesses = answered
    .filter((one) => leads(one) || one.facts.get('raftLeader') === nodeId)
    .filter(({ facts }) => facts.has('heardMembers') && facts.get('nodeId') !== nodeId);
  return witnesses.length === 0
    ? null
    : witnesses.some(({ facts }) => idsOf(facts, 'heardMembers').includes(nodeId));
}

function roleOf(nodeId: string, raftRole: string, { voters, learners }: Members): ReplicaRole {
  if (raftRole === 'leader') return 'master';
  // The slaves of a fixed master never vote.
  if (learners.includes(nodeId)) return voters.length === 1 ? 'slave' : 'learner';
  if (!voters.includes(nodeId)) return 'none';
  return raftRole.includes('candidate') ? 'candidate' : 'slave';
}

function silentReplicas(ids: readonly string[], answers: ReplicaAnswers, source?: Facts): ReplicaState[] {
  const { registered, groupAddress, memberAddresses } = answers;
  const heard = JSON.parse(source?.get('memberVersions') ?? '{}') as Readonly<Record<string, number>>;
  const own = new Set([groupAddress, ...memberAddresses.values()]);
  // An address for clients in another network. Whose it is can be told only if there is no choice.
  const unclaimed = answers.silent.filter(({ address }) => !own.has(address));
  const unmatched = ids.filter((id) => !registered.includes(memberAddresses.get(id) ?? ''));
  return ids.map((nodeId) => {
    const listenAddress = memberAddresses.get(nodeId) ?? null;
    const isObvious = unclaimed.length === 1 && unmatched.length === 1 && unmatched[0] === nodeId;
    const silent = isObvious ? unclaimed[0] : answers.silent.find(({ address }) => address === listenAddress);
    return {
      nodeId,
      address: silent?.address ?? null,
      listenAddress,
      registered: silent !== undefined && registered.includes(silent.address),
      role: null,
      term: null,
      commitIndex: null,
      appliedIndex: null,
      lastIndex: null,
      lastTerm: null,
      memberState: null,
      lag: null,
      isCopy: false,
      copyFault: null,
      stalledMs: 0,
      slowSyncMs: 0,
      isHeard: isHeard(nodeId, answers.answered),
      diskState: null,
      diskUsedRatio: null,
      diskFreeBytes: null,
      disconnectedFrom: null,
      work: '',
      release: null,
      groupThreads: null,
      uptimeMs: null,
      supportedClusterVersion: heard[nodeId] ?? null,
      adminAddress: null,
      problem: silent?.problem ?? (unclaimed.length === 0 ? 'not registered' : 'no response'),
    };
  });
}

function warningsOf(facts: Facts): string[] {
  const shared = facts.get('sharedClientIds') ?? '';
  const conflicts = facts.get('subscriptionConflicts') ?? '';
  return [
    ...(shared === '' ? [] : [`consumers with the same client id: ${shared}`]),
    ...(conflicts === '' ? [] : [`consumers of one group with different subscriptions: ${conflicts}`]),
  ];
}

/** Empty if the text is no list. */
function setAsideOf(text: string): SetAsideMessage[] {
  try {
    return (JSON.parse(text) as readonly Readonly<Record<string, unknown>>[]).map((one) => ({
      duty: String(one['duty']),
      physicalOffset: Number(one['physicalOffset']),
      failures: Number(one['failures']),
      error: String(one['error']),
      retryInMs: Number(one['retryInMs']),
    }));
  } catch {
    return [];
  }
}

/** Null for RocketMQ. */
function versionOf(facts: Facts, name: string): number | null {
  return facts.has(name) ? numberOf(facts, name) : null;
}

function numberOf(facts: Facts, name: string): number {
  return Number(facts.get(name) ?? 0);
}
