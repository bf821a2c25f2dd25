import { isIP } from 'node:net';
import { splitHostPort } from '@ledgermq/protocol';
import type { Caller, CallerConnection } from './caller.ts';

/** The network address of the client, without its port, even if another replica forwarded the request. */
export function clientAddressOf({ forwardedFor, connection }: Caller): string {
  const forwarded = forwardedFor === null ? '' : splitHostPort(forwardedFor).host;
  return isIP(forwarded) === 0 ? connectionAddress(connection) : plainAddress(forwarded);
}

export function connectionAddress({ remoteHost }: Pick<CallerConnection, 'remoteHost'>): string {
  return plainAddress(remoteHost);
}

/** A dual-stack listener reports IPv4 addresses as IPv6. This returns the IPv4 form. */
export function plainAddress(host: string): string {
  return host.replace(/^::ffff:(?=\d+\.)/i, '');
}

/** Who has made a change: "User:NAME" or, without access control, an address. */
export function authorOf(caller: Caller): string {
  return caller.user === null ? clientAddressOf(caller) : `User:${caller.user.name}`;
}
