import { scratchFolder, type Owner } from '@ledgermq/harness';
import { splitHostPort } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';
import { layoutOnFreePorts, LocalCluster, type LocalClusterOptions } from '../src/index.ts';

export const ANSWER_MS_MAX = 30_000;

type Options = Partial<Parameters<typeof layoutOnFreePorts>[0] & LocalClusterOptions>;

/** A cluster that has not started yet; by default one node. `@ledgermq/harness/cluster` is built on this package, so it cannot serve here. */
export async function newCluster(t: Owner, options: Options = {}): Promise<LocalCluster> {
  const { dataDir = scratchFolder(t) } = options;
  const layout = await layoutOnFreePorts({ nodes: 1, groups: 1, ...options, dataDir });
  const cluster = new LocalCluster({ ...options, layout, dataDir });
  t.teardown(() => cluster.stop());
  return cluster;
}

/** A plain connection to a server. It ignores the requests of the server. */
export function connectTo(address: string): Promise<Connection> {
  const { host, port } = splitHostPort(address);
  return connect(host, port, CONNECTION_DEFAULTS, { onFrames() {}, onClose() {} }, ANSWER_MS_MAX);
}
