import { json } from 'node:stream/consumers';
import type { NodeStatus } from '@ledgermq/protocol';
import type { TlsOptions } from '@ledgermq/protocol/net';
import { adminRequest } from './admin-request.ts';
import type { ClusterLayout } from './layout/cluster-layout.ts';

/** Status of every node of a layout, by id; null if a node does not respond within `timeoutMs`. */
export async function fetchClusterStatus(
  layout: ClusterLayout,
  timeoutMs: number = 1000,
  tls: boolean | TlsOptions = false,
): Promise<ReadonlyMap<string, NodeStatus | null>> {
  const statuses = await Promise.all(
    layout.nodes.map(
      async (node) => [node.id, await fetchNodeStatus(node.adminAddress, timeoutMs, tls)] as const,
    ),
  );
  return new Map(statuses);
}

/** The node that is leader of the group in the highest term, or null. */
export function findLeader(
  statuses: ReadonlyMap<string, NodeStatus | null>,
  brokerName: string,
): string | null {
  let best: { id: string; term: number } | null = null;
  for (const [id, status] of statuses) {
    const replica = status?.groups.find((group) => group.brokerName === brokerName);
    if (replica?.role === 'leader' && (best === null || replica.term > best.term))
      best = { id, term: replica.term };
  }
  return best?.id ?? null;
}

/** Null if the node does not respond, or its certificate is not trusted. */
export function fetchNodeStatus(
  adminAddress: string,
  timeoutMs: number,
  tls: boolean | TlsOptions = false,
): Promise<NodeStatus | null> {
  return adminRequest(adminAddress, '/status', { timeoutMs, tls })
    .then((response) => json(response) as Promise<NodeStatus>)
    .catch(() => null);
}
