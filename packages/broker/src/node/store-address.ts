import { lookup } from 'node:dns/promises';
import type { Logger } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';
import { thisMachine } from '@ledgermq/settings';

/**
 * The IP address that stands for a host name in records and message ids, which have no room for a name. IPv4 is preferred, as
 * in Java. A name that only clients can resolve, or a pod's name before it is ready, does not stop the node.
 */
export async function storeAddressOf(name: string, logger: Logger): Promise<string> {
  try {
    const addresses = await lookup(name, { all: true });
    const chosen = addresses.find(({ family }) => family === 4) ?? addresses[0];
    if (chosen === undefined) throw new Error('it has no address');
    return chosen.address;
  } catch (error) {
    const { address } = thisMachine();
    logger.warn('cannot resolve brokerIP1; message ids contain the address of the machine', {
      name,
      address,
      error: messageOf(error),
    });
    return address;
  }
}
