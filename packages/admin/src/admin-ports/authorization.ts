import { isLoopback, splitHostPort, type Credentials } from '@ledgermq/protocol';

export interface Proofs {
  readonly token: string | undefined;
  readonly credentials: Credentials | null;
  /** Whether the connection uses TLS. */
  readonly tls: boolean;
}

/** The header for an admin port at `host:port`. A secret key also signs all other requests, so it never crosses a network in plain text. */
export function authorizationFor(
  address: string,
  { token, credentials, tls }: Proofs,
): { readonly authorization?: string } {
  if (token !== undefined) return { authorization: `Bearer ${token}` };
  if (credentials === null || !(tls || isLoopback(splitHostPort(address).host))) return {};
  return {
    authorization: `Basic ${Buffer.from(`${credentials.accessKey}:${credentials.secretKey}`).toString('base64')}`,
  };
}
