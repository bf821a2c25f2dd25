/** A message that a consumer has taken. Together with the consumer group and the topic, it identifies one delivery. */
export interface Lease {
  readonly queueId: number;
  readonly queueOffset: number;
  /** Tells this delivery from other ones of the same message. It stays the same when the lease is extended. */
  readonly lease: number;
}

/** A lease and the broker group that has granted it. */
export interface LeaseHandle extends Lease {
  readonly brokerName: string;
}

/** The broker name is last, because it may contain any character. */
const HANDLE = /^L1\.(\d{1,9})\.(\d{1,15})\.(\d{1,15})\.(.{1,255})$/s;

/** The text that applications keep to acknowledge a message. They must not interpret it. */
export function encodeLeaseHandle(brokerName: string, { queueId, queueOffset, lease }: Lease): string {
  return `L1.${queueId}.${queueOffset}.${lease}.${brokerName}`;
}

/** Null for a text that `encodeLeaseHandle` has not written. */
export function decodeLeaseHandle(handle: string): LeaseHandle | null {
  const match = HANDLE.exec(handle);
  if (match === null) return null;
  const [, queueId, queueOffset, lease, brokerName = ''] = match;
  return { brokerName, queueId: Number(queueId), queueOffset: Number(queueOffset), lease: Number(lease) };
}

/** Added to the lease of a message from the group's retry topic, so that a settlement need not name that topic. */
export const IN_RETRY_TOPIC: number = 2 ** 31;
