import { crc32 } from 'node:zlib';
import { encodeHostAddress, splitHostPort, type HostAddress } from '@ledgermq/protocol';
import type { Caller, CallerConnection } from '../../common/caller.ts';

const UNKNOWN_HOST: HostAddress = encodeHostAddress('0.0.0.0', 0);

/** The connection of a client to this replica or to another one. */
export interface ClientOrigin {
  /** Address in the format of stored records. */
  bornHost: HostAddress;
  /** Checksum of the IP address. */
  readonly hostHash: number;
  /**
   * Id of the connection over which another replica forwards the client's requests; null for clients of this replica.
   */
  readonly link: number | null;
  /** Monotonic time at which the connection closed, ms; Infinity while it is open. */
  closedAt: number;
  /** Whether the client closed the connection normally, when all its sends had their responses. */
  ended: boolean;
  /** Number of sends that have no response yet. */
  unanswered: number;
  /** Monotonic time of the last response to a send, ms. */
  answeredAt: number;
}

interface ConnectionOrigins {
  readonly own: ClientOrigin;
  /** Clients of the replica that forwards over this connection, by "ip:port". */
  readonly forwarded: Map<string, ClientOrigin>;
}

/** Limit of remembered clients per forwarding connection. The oldest are removed first. */
const FORWARDED_MAX = 10_000;

/**
 * The origins of requests, determined once per connection. The origin of a forwarded request is the client's address,
 * if valid.
 */
export class ClientOrigins {
  readonly #connections = new WeakMap<CallerConnection, ConnectionOrigins>();
  readonly #onBreak: (origin: ClientOrigin) => void;

  /** @param onBreak called for a connection that has ended although its client may not have read all responses */
  constructor(onBreak: (origin: ClientOrigin) => void) {
    this.#onBreak = onBreak;
  }

  of({ connection, forwardedFor, arrivedAt, clientPort = null }: Caller): ClientOrigin {
    const origins = this.#originsOf(connection);
    const origin =
      forwardedFor === null ? origins.own : forwardedOrigin(origins, forwardedFor, connection.id, arrivedAt);
    if (clientPort !== null && clientPort !== origin.bornHost.port)
      origin.bornHost = encoded(origin.bornHost.host, clientPort) ?? origin.bornHost;
    return origin;
  }

  /**
   * The connection of a client, or of a replica that forwards requests, closed.
   *
   * @param ended whether the client closed it normally. If it was still waiting for a response, it has timed out, and may
   * not have read the previous responses either.
   */
  closed(connection: CallerConnection, ended: boolean, now: number): void {
    const origins = this.#connections.get(connection);
    if (origins === undefined) return;
    this.#close(origins.own, ended && origins.own.unanswered === 0, now);
    for (const origin of origins.forwarded.values()) this.#close(origin, false, now);
  }

  /** Another replica reports that a client whose requests it forwarded has disconnected. */
  forwardedClosed(connection: CallerConnection, address: string, ended: boolean, now: number): void {
    const origins = this.#originsOf(connection);
    this.#close(forwardedOrigin(origins, address, connection.id, now), ended, now);
    // Otherwise one of its sends may still wait here.
    if (ended) origins.forwarded.delete(address);
  }

  #close(origin: ClientOrigin, ended: boolean, now: number): void {
    if (origin.closedAt !== Infinity) return;
    origin.closedAt = now;
    origin.ended = ended;
    if (!ended) this.#onBreak(origin);
  }

  #originsOf(connection: CallerConnection): ConnectionOrigins {
    let origins = this.#connections.get(connection);
    if (origins === undefined) {
      const bornHost = encoded(connection.remoteHost, connection.remotePort) ?? UNKNOWN_HOST;
      origins = { own: originOf(bornHost, null), forwarded: new Map() };
      this.#connections.set(connection, origins);
    }
    return origins;
  }
}

export function originOf(bornHost: HostAddress, link: number | null): ClientOrigin {
  const hostHash = crc32(bornHost.host) | 0;
  return { bornHost, hostHash, link, closedAt: Infinity, ended: false, unanswered: 0, answeredAt: -Infinity };
}

function forwardedOrigin(
  { own, forwarded }: ConnectionOrigins,
  address: string,
  link: number,
  arrivedAt: number,
): ClientOrigin {
  let origin = forwarded.get(address);
  if (origin === undefined || origin.closedAt <= arrivedAt) {
    if (forwarded.size >= FORWARDED_MAX) {
      const [oldest] = forwarded.keys();
      if (oldest !== undefined) forwarded.delete(oldest);
    }
    origin = originOf(parsed(address) ?? own.bornHost, link);
    forwarded.set(address, origin);
  }
  return origin;
}

function parsed(text: string): HostAddress | null {
  const { host, port } = splitHostPort(text);
  return encoded(host, port);
}

function encoded(host: string, port: number): HostAddress | null {
  try {
    return encodeHostAddress(host, port);
  } catch {
    return null;
  }
}
