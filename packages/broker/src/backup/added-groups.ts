import type { GroupDefinition } from '../cluster/fact.ts';
import type { BrokerConfig } from '../config/config.ts';
import type { Placement } from '../node/admin/backup-routes.ts';
import type { Manifest } from './manifest.ts';

/**
 * Whether the file names all nodes of its cluster. If slaves announce themselves it does not, and the nodes would not agree on the
 * members of a group that no file has.
 */
export function canPlaceGroups({ groups }: BrokerConfig): boolean {
  return !groups.some(({ acceptNewSlaves }) => acceptNewSlaves);
}

/**
 * A group that was added at run time, in the new cluster. It keeps the members that are among the peers, and other peers
 * replace the rest. It keeps the address of its gateway only if the file has that of another group: in a copy, that address
 * would lead clients to the original.
 */
export function definitionIn(
  config: BrokerConfig,
  manifest: Manifest,
  { members, ...definition }: Omit<Placement, 'incarnation'>,
): GroupDefinition {
  const { advertisedAddress, preferredLeader } = definition;
  const peers = config.peers.map(({ id }) => id).sort();
  const wasMember = (id: string): boolean => members.includes(id);
  const ids = [...peers.filter(wasMember), ...peers.filter((id) => !wasMember(id))].slice(0, members.length);
  const gateways = manifest.groups.flatMap(({ histories }) =>
    histories.flatMap((history) => history.placement?.advertisedAddress ?? []),
  );
  const addresses = config.groups.flatMap((group) => group.advertisedAddress ?? []);
  const hasGateway =
    addresses.some((address) => gateways.includes(address)) && !addresses.includes(advertisedAddress ?? '');
  return {
    ...definition,
    acceptNewSlaves: false,
    founders: ids.map((id) => ({ id, brokerRole: null })),
    advertisedAddress: hasGateway ? advertisedAddress : null,
    preferredLeader: ids.find((id) => id === preferredLeader) ?? null,
  };
}
