import { joinHostPort, splitHostPort } from '@ledgermq/protocol';
import { parseListenerAddress } from '@ledgermq/settings';
import type { BrokerConfig } from '../config/config.ts';
import { portOf } from './topology.ts';

/** The port to which `advertisedBase` refers. */
const BASE_PORT = 10_911;
const PORT_MAX = 65_535;

/**
 * The addresses for clients in other networks of a replica that the file does not list, and that listens on `port`. They are those
 * of a model, moved by the distance between the two ports, as when a range of ports is published.
 */
export function derivedAddresses(
  { nodeId, groups, advertisedBase }: Pick<BrokerConfig, 'nodeId' | 'groups' | 'advertisedBase'>,
  port: number,
): string[] {
  const models = [
    { addresses: advertisedBase, port: BASE_PORT },
    ...groups
      .flatMap(({ members }) => members.filter(({ id }) => id === nodeId))
      .map((own) => ({ addresses: own.advertisedAddresses, port: portOf(own.listenAddress) })),
  ];
  const model = models.find((one) => one.addresses.length > 0 && one.port !== 0);
  if (model === undefined) return [];
  return model.addresses.flatMap((text) => {
    const named = parseListenerAddress(text);
    if (named === null) return [];
    const address = splitHostPort(named.address);
    const moved = address.port + port - model.port;
    return moved < 1 || moved > PORT_MAX
      ? []
      : `${named.listener}=${joinHostPort({ ...address, port: moved })}`;
  });
}
