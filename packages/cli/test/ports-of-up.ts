import { randomInt } from 'node:crypto';
import { addressesOf, consolePortFrom, layoutCluster, portsFrom } from '@ledgermq/cluster';
import { isPortFree } from '@ledgermq/protocol/net';

/** A value for `--port`, and all ports that `up` then uses. */
export async function freePortsOfUp(
  nodes = 2,
  groups = 1,
): Promise<{ readonly base: number; readonly ports: readonly number[] }> {
  for (let attempt = 0; attempt < 100; attempt += 1) {
    // All ports are then below those that Linux assigns to outgoing connections, and none is in the range of `freePorts`.
    const base = randomInt(1_100, 1_700);
    const layout = layoutCluster({
      nodes,
      groups,
      dataDir: '',
      gateway: true,
      namesrvMetrics: true,
      pickPort: portsFrom(base),
    });
    const ports = addressesOf(layout).map(({ address }) => Number(address.split(':')[1]));
    const free = await Promise.all(
      [...ports, consolePortFrom(base)].map((port) => isPortFree('127.0.0.1', port)),
    );
    if (free.every(Boolean)) return { base, ports };
  }
  throw new Error('found no free ports');
}
