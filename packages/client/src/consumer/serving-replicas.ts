import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import type { BrokerConnections } from '../network/broker-connections.ts';
import { ReplicaChoice } from '../network/replica-choice.ts';
import type { RouteCache } from '../network/route-cache.ts';

/**
 * Also avoids the replicas that could not serve, while the route has no master, or one without a connection. That may stay so,
 * as while a gateway is down, although the other replicas reach the master.
 */
export class ServingReplicas extends ReplicaChoice {
  readonly #master: () => string | null;
  readonly #connections: BrokerConnections;
  readonly #unavailable: Set<string> = new Set();

  constructor(routes: RouteCache, connections: BrokerConnections, brokerName: string) {
    super(routes, connections, brokerName);
    this.#master = () => routes.masterOf(brokerName);
    this.#connections = connections;
  }

  override next(): string | null {
    if (this.#unavailable.size > 0 && this.#connections.peek(this.#master() ?? '') !== null)
      this.#unavailable.clear();
    for (let address = super.next(); address !== null; address = super.next()) {
      if (!this.#unavailable.has(address)) return address;
      this.failed(address);
    }
    this.#unavailable.clear();
    return null;
  }

  /**
   * Whether a request that waits at this address should be repeated, because the route names another master. If that one cannot be reached,
   * as while a gateway is down, the repetition would only come back here, and the replicas would hold both requests.
   */
  shouldLeave(address: string): boolean {
    const master = this.#master();
    if (master === null || master === address || this.#connections.isSilent(master)) return false;
    return this.next() !== address;
  }

  answered(address: string, { code }: RemotingCommand): void {
    if (code === ResponseCode.SERVICE_NOT_AVAILABLE) this.#unavailable.add(address);
  }
}
