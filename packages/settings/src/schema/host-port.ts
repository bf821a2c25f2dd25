import { isIP } from 'node:net';
import { splitHostPort } from '@ledgermq/platform';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Splits "host:port" at the last colon ("[::1]:80" loses its brackets); null when that is impossible. */
export function parseHostPort(address: string): HostPort | null {
  const parts = splitHostPort(address);
  return parts.host === '' || Number.isNaN(parts.port) ? null : parts;
}

/** Whether this is an IP address, or can be looked up as a name. A name does not end with a number, as "10.0.0.256" does. */
export function isHost(text: string): boolean {
  return isIP(text) !== 0 || (/^[\p{L}\d_][\p{L}\d_.-]*$/u.test(text) && !/(^|\.)\d+\.?$/.test(text));
}

/** An address that has meaning for the clients of one listener of the name servers. */
export interface ListenerAddress {
  readonly listener: string;
  /** "host:port" */
  readonly address: string;
}

/** Reads "host=127.0.0.1:10911", where "host" is the name of the listener; null for anything else. */
export function parseListenerAddress(text: string): ListenerAddress | null {
  const [, listener = '', address = ''] = /^([\w-]{1,32})=([^,\s]+)$/.exec(text.trim()) ?? [];
  return parseHostPort(address) === null ? null : { listener, address };
}

/** Splits a list of addresses at semicolons, as RocketMQ does, and at commas, as the client does. */
export function addressesIn(text: string): string[] {
  return text
    .split(/[;,]/)
    .map((part) => part.trim())
    .filter((part) => part !== '');
}
