import { joinHostPort } from '@ledgermq/protocol';
import { parseHostPort } from '@ledgermq/settings';
import type { NodeAnnouncement } from '../replica/peers/node-announcement.ts';
import type { BrokerConfig, GroupConfig } from './config.ts';

/** Port 0 stands for an address that only the other node knows. */
export function isUnknownAddress(address: string): boolean {
  return parseHostPort(address)?.port === 0;
}

/** Where operators reach the admin port. If it listens on all addresses, that is the host at which other nodes reach this one. */
export function adminAddressOf(
  { nodeId, peers, adminListen, brokerIP1 }: BrokerConfig,
  port: number,
): string {
  const peerAddress = peers.find(({ id }) => id === nodeId)?.peerAddress ?? '';
  const hosts = [adminListen, peerAddress].flatMap((address) => parseHostPort(address)?.host ?? []);
  return joinHostPort({ host: hosts.find((host) => host !== '0.0.0.0' && host !== '::') ?? brokerIP1, port });
}

/** The broker id of a replica while it is not master. */
export function brokerIdOf({ members }: GroupConfig, memberId: string): number {
  const at = members.findIndex(({ id }) => id === memberId);
  return members[at]?.brokerId ?? at + 1;
}

/**
 * The addresses that this node sends to the others; null if the configuration of the cluster contains all addresses.
 */
export function announcementOf({ nodeId, peers, groups }: BrokerConfig): NodeAnnouncement | null {
  const addresses = [
    ...peers.map(({ peerAddress }) => peerAddress),
    ...groups.flatMap(({ members }) => members.map(({ listenAddress }) => listenAddress)),
  ];
  const complete = !addresses.some(isUnknownAddress) && !groups.some((group) => group.acceptNewSlaves);
  const own = peers.find(({ id }) => id === nodeId);
  if (complete || own === undefined) return null;
  const replicas = groups.flatMap((group) => {
    const member = group.members.find(({ id }) => id === nodeId);
    if (member === undefined) return [];
    const replica = { address: member.listenAddress, brokerId: brokerIdOf(group, nodeId) };
    return [[group.brokerName, replica] as const];
  });
  return { peerAddress: own.peerAddress, replicas: Object.fromEntries(replicas) };
}
