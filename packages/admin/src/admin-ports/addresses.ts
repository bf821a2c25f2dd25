import { isHostPort, normalHostPort } from '@ledgermq/protocol';
import { UsageError } from '../errors.ts';

/** "host:port;host:port". @throws UsageError if an address has no port. */
export function parseAddresses(list: string): string[] {
  const addresses = list
    .split(/[;,]/)
    .map((address) => address.trim())
    .filter((address) => address !== '');
  for (const address of addresses) {
    if (isHostPort(address)) continue;
    throw new UsageError(`"${address}" is not "host:port"; name servers usually have port 9876`);
  }
  if (addresses.length === 0) throw new UsageError('no address given; expected "host:port"');
  return addresses.map(normalHostPort);
}
