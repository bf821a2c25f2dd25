import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { addressesOf, consolePortFrom, layoutCluster, portsFrom } from '@ledgermq/cluster';

/** With these values of `--port`, no port is one that Linux assigns to outgoing connections, or one of `freePorts`. */
const [BASE_MIN, BASE_MAX] = [1_100, 1_700];
const VIP_PORT_DISTANCE = 2;

/** The ports of the name server, the gateway and the nodes of `up --port BASE`. */
export function portsOfUp(base: number, nodes: number, groups: number): number[] {
  const shape = { nodes, groups, dataDir: '', gateway: true, namesrvMetrics: true };
  const layout = layoutCluster({ ...shape, pickPort: portsFrom(base) });
  return addressesOf(layout).map(({ address }) => Number(address.split(':')[1]));
}

/** A value for `up --port`, with up to three nodes and three groups. No other caller gets its ports while this process runs. */
export async function freePortOfUp(): Promise<number> {
  // All processes go through the same values, which have no port in common.
  const taken = new Set<number>();
  for (let base = BASE_MIN; base < BASE_MAX; base += 1) {
    const own = [...portsOfUp(base, 3, 3), consolePortFrom(base)];
    const ports = new Set([...own, ...own.map((port) => port - VIP_PORT_DISTANCE)]);
    const lockPort = base - 1;
    if ([lockPort, ...ports].some((port) => taken.has(port))) continue;
    for (const port of [lockPort, ...ports]) taken.add(port);
    const lock = await listen(lockPort);
    if (lock === null) continue;
    const probes = await Promise.all([...ports].map(listen));
    await Promise.all(probes.flatMap((probe) => (probe === null ? [] : once(probe.close(), 'close'))));
    if (!probes.includes(null)) return base;
    lock.close();
  }
  throw new Error('found no free ports');
}

function listen(port: number): Promise<Server | null> {
  const server = createServer().listen(port, '127.0.0.1').unref();
  return once(server, 'listening').then(
    () => server,
    () => null,
  );
}
