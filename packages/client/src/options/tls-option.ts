import { ClientTls, tlsErrorIn } from '@ledgermq/protocol/tls';
import type { TlsOptions } from '@ledgermq/protocol/net';
import type { ClientPorts } from './client-ports.ts';
import { asError, badOptions, TlsException, type SendAttempt } from '../errors.ts';
import { nodeClientPorts } from './node-ports.ts';

/**
 * Ports whose connections use TLS as the option `tls` says.
 *
 * @throws MQClientException ERR_MQ_BAD_OPTIONS
 */
export function portsWithTls(
  tls: boolean | TlsOptions | undefined,
  ports: ClientPorts = nodeClientPorts,
): ClientPorts {
  if (tls === undefined || tls === false) return ports;
  try {
    return { ...ports, tls, net: { ...ports.net, tlsConnector: new ClientTls(tls).connector } };
  } catch (error) {
    throw badOptions(asError(error).message, error);
  }
}

/** Whether TLS has failed in a way that another attempt at this server would repeat. */
export function isTlsFailure(error: unknown): boolean {
  return tlsErrorIn(error)?.permanent === true;
}

/** The error for a request that no server has read. `failure` is that of the last attempt, at `address`. */
export function tlsException(
  failure: unknown,
  address: string,
  attempts?: readonly SendAttempt[],
): TlsException {
  const error = tlsErrorIn(failure);
  const text = `cannot use TLS with ${address}: ${error?.message}`;
  return new TlsException(text, { outcome: 'rejected', attempts, cause: error?.cause });
}
