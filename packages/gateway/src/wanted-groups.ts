import type { ClusterView } from '@ledgermq/protocol';
import { parseHostPort, type HostPort } from '@ledgermq/settings';
import type { GatewayGroup } from './gateway.ts';

/** A broker group, as both a file and the cluster's state describe it. */
export interface GroupAddresses {
  readonly brokerName: string;
  readonly advertisedAddress: string | null;
  readonly members: readonly { readonly id: string; readonly listenAddress: string | null }[];
}

/**
 * The groups that a gateway serves. The cluster says which groups and members exist. The addresses in the file stay in use for those,
 * besides the cluster's: behind NAT or a proxy they may be the only ones that work.
 *
 * @param view null until a node has reported one
 * @param bind replaces the host of each advertised address
 */
export function wantedGroups(
  file: readonly GroupAddresses[],
  view: ClusterView | null,
  bind: string | null,
): GatewayGroup[] {
  const current = (view?.groups ?? []).map((group) => withMembersOf(file, group));
  const reported = current.flatMap((group) => served(group, bind));
  const configured = file.flatMap((group) => {
    const now = current.find(({ brokerName }) => brokerName === group.brokerName);
    if (now !== undefined) return served({ ...now, advertisedAddress: group.advertisedAddress }, bind);
    // A file may combine several clusters, such as pairs with a fixed master. The view speaks only for its own nodes.
    const removed = group.members.some(({ id }) => view?.nodes.some((node) => node.id === id));
    return removed ? [] : served(group, bind);
  });
  const isFree = ({ listen }: GatewayGroup): boolean =>
    !reported.some((group) => group.listen.host === listen.host && group.listen.port === listen.port);
  return [...reported, ...configured.filter(isFree)];
}

/** The valid ones among `addresses`, each once. */
export function hostPortsOf(addresses: readonly (string | null)[]): HostPort[] {
  return [...new Set(addresses)].flatMap((address) => parseHostPort(address ?? '') ?? []);
}

function withMembersOf(file: readonly GroupAddresses[], group: GroupAddresses): GroupAddresses {
  const configured = file.find(({ brokerName }) => brokerName === group.brokerName)?.members ?? [];
  const staying = configured.filter(({ id }) => group.members.some((member) => member.id === id));
  return { ...group, members: [...staying, ...group.members] };
}

function served(
  { brokerName, advertisedAddress, members }: GroupAddresses,
  bind: string | null,
): GatewayGroup[] {
  return hostPortsOf([advertisedAddress]).map(({ host, port }) => ({
    brokerName,
    listen: { host: bind ?? host, port },
    members: hostPortsOf(members.map(({ listenAddress }) => listenAddress)),
  }));
}
