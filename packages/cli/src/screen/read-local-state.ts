import { text } from 'node:stream/consumers';
import { adminRequest, fetchClusterStatus, type ClusterLayout } from '@ledgermq/cluster';
import { decodeClusterView, type ClusterView } from '@ledgermq/protocol';
import type { TlsOptions } from '@ledgermq/protocol/net';
import { localStateOf, type LocalState } from './local-state.ts';

const ANSWER_MS_MAX = 1_000;

/** Needs no user. @param known the view of an earlier call, which stays in force while no node has a later one */
export async function readLocalState(
  layout: ClusterLayout,
  tls: TlsOptions | undefined,
  known: ClusterView | null,
): Promise<LocalState> {
  const nodes = nodesIn(layout, known);
  const [statuses, views] = await Promise.all([
    fetchClusterStatus({ ...layout, nodes }, ANSWER_MS_MAX, tls),
    Promise.all(nodes.map(({ adminAddress }) => viewAt(adminAddress, tls))),
  ]);
  const [latest] = [...views, known].filter((view) => view !== null).sort((a, b) => b.version - a.version);
  return localStateOf(layout, latest ?? null, statuses);
}

/** Half the requests of `readLocalState`. A change of the view shows as a change of a commit index. */
export async function readLocalStatuses(
  layout: ClusterLayout,
  tls: TlsOptions | undefined,
  known: ClusterView | null,
): Promise<LocalState> {
  const nodes = nodesIn(layout, known);
  return localStateOf(layout, known, await fetchClusterStatus({ ...layout, nodes }, ANSWER_MS_MAX, tls));
}

function nodesIn({ nodes }: ClusterLayout, view: ClusterView | null): ClusterLayout['nodes'] {
  return nodes.filter(({ id }) => view?.nodes.some((node) => node.id === id) ?? true);
}

function viewAt(adminAddress: string, tls: TlsOptions | undefined): Promise<ClusterView | null> {
  return adminRequest(adminAddress, '/cluster', { timeoutMs: ANSWER_MS_MAX, tls })
    .then(async (response) => decodeClusterView(await text(response)))
    .catch(() => null);
}
