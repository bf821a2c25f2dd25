import { ConnectionError, type Connection } from '@ledgermq/protocol/net';

/**
 * Lets the oldest of the connections to one address ping for all of them. Each group of a node has a connection to each name
 * server, so the pings of an idle node would grow with its groups.
 */
export class SharedPings {
  /** By IP address and port, the oldest first. */
  readonly #connections = new Map<string, Set<Connection>>();

  add(connection: Connection): void {
    const { remoteAddress } = connection;
    this.#connections.set(remoteAddress, (this.#connections.get(remoteAddress) ?? new Set()).add(connection));
  }

  /** Whether another connection pings for this one. */
  covers(connection: Connection): boolean {
    const all = this.#connections.get(connection.remoteAddress);
    return all?.has(connection) === true && all.values().next().value !== connection;
  }

  /** After silence the others are lost too. After another error each of them pings for itself. */
  closed(connection: Connection, error: Error | null): void {
    const all = this.#connections.get(connection.remoteAddress);
    if (all?.delete(connection) !== true) return;
    if (error !== null || all.size === 0) this.#connections.delete(connection.remoteAddress);
    if (error instanceof ConnectionError && error.code === 'STALLED')
      for (const other of all) other.reset(error);
  }
}
