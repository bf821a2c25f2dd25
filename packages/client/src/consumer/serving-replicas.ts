import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import type { BrokerConnections } from '../network/broker-connections.ts';
import { ReplicaChoice } from '../network/replica-choice.ts';
import type { RouteCache } from '../network/route-cache.ts';

/**
 * Also avoids the replicas that could not serve, while the route has no master. The route may stay so, although the other
 * replicas reach the master.
 */
export class ServingReplicas extends ReplicaChoice {
  readonly #hasMaster: () => boolean;
  readonly #unavailable: Set<string> = new Set();

  constructor(routes: RouteCache, connections: BrokerConnections, brokerName: string) {
    super(routes, connections, brokerName);
    this.#hasMaster = () => routes.masterOf(brokerName) !== null;
  }

  override next(): string | null {
    if (this.#unavailable.size > 0 && this.#hasMaster()) this.#unavailable.clear();
    for (let address = super.next(); address !== null; address = super.next()) {
      if (!this.#unavailable.has(address)) return address;
      this.failed(address);
    }
    this.#unavailable.clear();
    return null;
  }

  answered(address: string, { code }: RemotingCommand): void {
    if (code === ResponseCode.SERVICE_NOT_AVAILABLE) this.#unavailable.add(address);
  }
}
