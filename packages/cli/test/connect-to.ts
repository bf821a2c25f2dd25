import { splitHostPort } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';

const CONNECT_MS_MAX = 60_000;

/** A plain connection to a server. It ignores the requests of the server. */
export function connectTo(address: string): Promise<Connection> {
  const { host, port } = splitHostPort(address);
  return connect(host, port, CONNECTION_DEFAULTS, { onFrames() {}, onClose() {} }, CONNECT_MS_MAX);
}
