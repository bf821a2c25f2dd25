import { addressesIn } from '@ledgermq/settings';
import { groupsOf, type BrokerConfig } from './config.ts';

/** How a node divides its file descriptors. No port can take those of the store, which ends the node when it lacks one. */
export interface DescriptorBudget {
  /** Connections of clients, to all replicas together. */
  readonly clients: number;
  /** Connections to the admin port. */
  readonly admin: number;
  /** Connections to the port for other nodes. */
  readonly peers: number;
  /** Open log segments of each replica. */
  readonly segments: number;
}

/** Standard streams, the event loop, listeners, the lock of the data directory, name resolution. */
const PROCESS = 48;
/** Besides segments: 13 snapshots, the derived state (twice while a snapshot is installed), key index, votes, directories. */
const PER_REPLICA = 44;
/** The event loop of a group thread. */
const PER_THREAD = 8;
const MEMBERS_MAX = 9;
const PORT_MAX = 256;
const SEGMENTS = { least: 8, most: 64 };

/** @param limit descriptors of the process; Infinity if it is unknown */
export function descriptorBudget(config: BrokerConfig, limit: number = Infinity): DescriptorBudget {
  const groups = groupsOf(config);
  const share = (divisor: number, least: number, most: number): number =>
    Math.max(least, Math.min(Math.floor(limit / divisor), most));
  const admin = share(32, 8, PORT_MAX);
  // Half of these may be taken by connections that have not identified themselves.
  const peers = share(16, Math.min(4 * config.peers.length, PORT_MAX), PORT_MAX);
  const segments = share(8 * Math.max(1, groups.length), SEGMENTS.least, SEGMENTS.most);
  const namesrvs = addressesIn(config.namesrvAddr).length;
  // Each replica registers with every name server, and forwards requests to the other members.
  const replicas = groups.reduce(
    (sum, { members }) => sum + PER_REPLICA + segments + namesrvs + members.length,
    0,
  );
  const reserved = PROCESS + admin + peers + config.peers.length + replicas;
  // Replicas rarely need all of theirs, so that a limit which is too low still lets a few clients in.
  return { clients: Math.max(limit - reserved, share(16, 1, Infinity)), admin, peers, segments };
}

/** The connections of clients to all replicas of one thread. */
export function clientsOfThread({ clients }: DescriptorBudget, threads: number): number {
  return threads === 1 ? clients : Math.max(1, Math.floor(clients / threads) - PER_THREAD);
}

/** The number of replicas that leave a quarter of the descriptors to clients, if each has as many members as possible. */
export function replicasWithinDescriptors(config: BrokerConfig, limit: number = Infinity): number {
  const { admin, peers } = descriptorBudget(config, limit);
  const perReplica = PER_REPLICA + SEGMENTS.least + addressesIn(config.namesrvAddr).length + MEMBERS_MAX;
  // An eighth is for segments beyond the least number.
  return Math.floor(((limit * 5) / 8 - PROCESS - admin - peers) / perReplica);
}
