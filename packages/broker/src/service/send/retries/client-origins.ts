import { encodeHostAddress } from '@ledgermq/protocol';
import type { HostAddress } from '@ledgermq/protocol';
import { splitHostPort } from '@ledgermq/protocol/internal';
import type { Caller, CallerConnection } from '../../common/caller.ts';
import { RelayedResponses } from './relayed-responses.ts';

const UNKNOWN_HOST: HostAddress = encodeHostAddress('0.0.0.0', 0);

/** The connection of a client to this replica or to another one. */
export interface ClientOrigin {
  /** Address in the format of stored records. */
  readonly bornHost: HostAddress;
  /**
   * Id of the connection over which another replica forwards the client's requests; null for clients of this replica.
   */
  readonly link: number | null;
  /** What that replica has confirmed; null if there is none, or if it may be of a release that confirms nothing. */
  relayed: RelayedResponses | null;
  /** Monotonic time at which the connection closed, ms; Infinity while it is open. */
  closedAt: number;
  /** Whether the client closed the connection normally, after reading everything written before. */
  ended: boolean;
  /** Number of sends that have no response yet. */
  unanswered: number;
}

interface ConnectionOrigins {
  readonly own: ClientOrigin;
  /** Clients of the replica that forwards over this connection, by "ip:port". */
  readonly forwarded: Map<string, ClientOrigin>;
  readonly relayed: RelayedResponses;
}

/** Limit of remembered clients per forwarding connection. The oldest are removed first. */
const FORWARDED_MAX = 10_000;

/**
 * The origins of requests, determined once per connection. The origin of a forwarded request is the client's address,
 * if valid.
 */
export class ClientOrigins {
  readonly #connections = new WeakMap<CallerConnection, ConnectionOrigins>();
  readonly #relaysConfirm: () => boolean;

  /** @param relaysConfirm whether all replicas confirm the responses that they pass on */
  constructor(relaysConfirm: () => boolean) {
    this.#relaysConfirm = relaysConfirm;
  }

  of(caller: Caller): ClientOrigin {
    const { connection, forwardedFor } = caller;
    const origins = this.#originsOf(connection);
    if (forwardedFor === null) return origins.own;
    const origin = forwardedOrigin(origins, forwardedFor, connection.id);
    if (this.#relaysConfirm()) origin.relayed = origins.relayed;
    return origin;
  }

  relayedOver(connection: CallerConnection): RelayedResponses {
    return this.#originsOf(connection).relayed;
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
    origins.own.closedAt = now;
    origins.own.ended = ended && origins.own.unanswered === 0;
    for (const origin of origins.forwarded.values()) origin.closedAt = Math.min(origin.closedAt, now);
  }

  /** Another replica reports that a client whose requests it forwarded has disconnected. */
  forwardedClosed(connection: CallerConnection, address: string, ended: boolean, now: number): void {
    const origins = this.#connections.get(connection);
    const origin = origins?.forwarded.get(address);
    if (origin === undefined) return;
    origin.closedAt = now;
    origin.ended = ended;
    origins?.forwarded.delete(address);
  }

  #originsOf(connection: CallerConnection): ConnectionOrigins {
    let origins = this.#connections.get(connection);
    if (origins === undefined) {
      const bornHost = encoded(connection.remoteHost, connection.remotePort) ?? UNKNOWN_HOST;
      origins = { own: originOf(bornHost, null), forwarded: new Map(), relayed: new RelayedResponses() };
      this.#connections.set(connection, origins);
    }
    return origins;
  }
}

function originOf(bornHost: HostAddress, link: number | null): ClientOrigin {
  return { bornHost, link, relayed: null, closedAt: Infinity, ended: false, unanswered: 0 };
}

function forwardedOrigin({ own, forwarded }: ConnectionOrigins, address: string, link: number): ClientOrigin {
  let origin = forwarded.get(address);
  if (origin === undefined) {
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
