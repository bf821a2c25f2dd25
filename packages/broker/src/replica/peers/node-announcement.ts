import { isObject } from '@ledgermq/platform';
import { parseHostPort } from '@ledgermq/settings';

/** Addresses that a node sends when it connects, because the configuration of the others does not contain them. */
export interface NodeAnnouncement {
  /** "host:port" at which it accepts connections of other nodes. */
  readonly peerAddress: string;
  /** Its replicas by broker name. */
  readonly replicas: Readonly<Record<string, AnnouncedReplica>>;
}

export interface AnnouncedReplica {
  /** "host:port" for clients. */
  readonly address: string;
  /** The broker id of the replica while it is not master. */
  readonly brokerId: number;
}

export type NodeListener = (nodeId: string, node: NodeAnnouncement) => void;

const REPLICAS_MAX = 64;

/** Null if the value is invalid. */
export function readAnnouncement(value: unknown): NodeAnnouncement | null {
  if (!isObject(value) || !isObject(value['replicas'])) return null;
  const { peerAddress, replicas } = value;
  const entries = Object.entries(replicas);
  if (!isAddress(peerAddress) || entries.length > REPLICAS_MAX || !entries.every(isReplica)) return null;
  return { peerAddress, replicas: Object.fromEntries(entries) };
}

function isReplica(entry: [string, unknown]): entry is [string, AnnouncedReplica] {
  const [, replica] = entry;
  return isObject(replica) && isAddress(replica['address']) && Number.isSafeInteger(replica['brokerId']);
}

function isAddress(value: unknown): value is string {
  return typeof value === 'string' && parseHostPort(value) !== null;
}
