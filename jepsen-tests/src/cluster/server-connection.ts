import { portsWithTls } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { Signer, splitHostPort } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';

const CONNECT_MS_MAX = 30_000;

/** What the servers of a secured cluster require. */
export type ServerAccess = Partial<Pick<LocalCluster, 'clientTls' | 'credentials'>>;

/** Opens a connection for requests to the server at "host:port". */
export function connectTo(address: string, { clientTls, credentials }: ServerAccess): Promise<Connection> {
  const { host, port } = splitHostPort(address);
  const options = { ...CONNECTION_DEFAULTS, signer: credentials ? new Signer(credentials) : undefined };
  const quiet = { onFrames() {}, onClose() {} };
  return connect(host, port, options, quiet, CONNECT_MS_MAX, null, portsWithTls(clientTls).net);
}
