import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect } from 'node:tls';
import { splitHostPort } from '@ledgermq/protocol';
import { ClientTls } from '@ledgermq/protocol/tls';
import type { TlsOptions } from '@ledgermq/protocol/net';

export interface AdminRequestOptions extends Pick<RequestOptions, 'method' | 'headers'> {
  /** Maximum time without data, ms. */
  readonly timeoutMs: number;
  /** Uses HTTPS, and verifies the certificate as the option `tls` of a client does. Default false. */
  readonly tls?: boolean | TlsOptions | undefined;
  readonly body?: string;
}

/** Sends a request to the admin port at `host:port`. Resolves when the headers of the response have arrived. */
export function adminRequest(
  address: string,
  path: string,
  { timeoutMs, tls = false, body, ...options }: AdminRequestOptions,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const { host, port } = splitHostPort(address);
    const secure = tls === false ? null : new ClientTls(tls).optionsFor(host);
    // No connection is kept for the next request, because a firewall may have forgotten it by then.
    const transport =
      secure === null
        ? { agent: false }
        : { createConnection: () => connect({ ...secure, host, port, timeout: timeoutMs }) };
    const outgoing = request(
      `http://${address}${path}`,
      { ...options, ...transport, timeout: timeoutMs },
      resolve,
    );
    outgoing.on('timeout', () => outgoing.destroy(new Error('request timed out')));
    outgoing.on('error', reject).end(body);
  });
}
