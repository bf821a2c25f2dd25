import { signAddresses, writeSignedProxyHeader, type ClusterSecret } from '@ledgermq/protocol';
import { writeProxyHeader, type ProxiedConnection } from '@ledgermq/protocol/net';

/** Writes the PROXY header that tells a node the address of a client. */
export type HeaderWriter = (client: ProxiedConnection) => Buffer;

/**
 * The kind of header that a node accepts, by its response to LEDGERMQ_WATCH_MASTER; null if it accepts none. A node without the
 * same secret gives no challenge.
 */
export function headerWriterFor(
  { challenge, proxyProtocol }: Readonly<Record<string, string>>,
  secret: ClusterSecret | null,
): HeaderWriter | null {
  if (secret === null || challenge === undefined) return proxyProtocol === 'true' ? writeProxyHeader : null;
  return (client) =>
    writeSignedProxyHeader(client, (addresses) => signAddresses(secret, challenge, addresses));
}
