import { LinkedQueue, type Clock } from '@ledgermq/platform';
import type { ClientConnection } from '../common/caller.ts';
import type { ClientRegistry } from './client-registry.ts';

/** After removing this many memberships, an event-loop iteration starts no further connection. */
export const REMOVED_PER_TURN = 200;

type Registry = Pick<ClientRegistry, 'connectionClosed' | 'membershipsOn'>;

/**
 * Removes the memberships of closed connections. That usually happens at once. If thousands close together, as those of a failed gateway do,
 * it takes several event-loop iterations. The memberships limit the queue, because only connections that have any wait in it.
 */
export class ClosedConnections {
  readonly #clients: Registry;
  readonly #clock: Pick<Clock, 'immediate'>;
  readonly #waiting = new LinkedQueue<readonly [connection: ClientConnection, mayBeDead: boolean]>();
  /** Memberships that were removed in this iteration. */
  #removed = 0;
  #stopped = false;

  constructor(clients: Registry, clock: Pick<Clock, 'immediate'>) {
    this.#clients = clients;
    this.#clock = clock;
  }

  /** See `ClientRegistry.connectionClosed`. */
  add(connection: ClientConnection, mayBeDead: boolean): void {
    if (this.#clients.membershipsOn(connection) === 0) return;
    this.#waiting.push([connection, mayBeDead]);
    this.#removeSome();
  }

  stop(): void {
    this.#stopped = true;
  }

  #removeSome(): void {
    while (this.#removed < REMOVED_PER_TURN && !this.#stopped) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if (this.#removed === 0) this.#clock.immediate(() => this.#beginTurn());
      // Its members may have moved to other connections meanwhile.
      this.#removed += Math.max(1, this.#clients.membershipsOn(next[0]));
      this.#clients.connectionClosed(...next);
    }
  }

  #beginTurn(): void {
    this.#removed = 0;
    this.#removeSome();
  }
}
