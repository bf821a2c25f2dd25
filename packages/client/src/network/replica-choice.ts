import type { BrokerConnections } from './broker-connections.ts';
import type { RouteCache } from './route-cache.ts';

/** The replicas of a broker group in order of preference: the master or the last forwarder, the others, and unresponsive ones last. */
export function replicasInOrder(
  routes: RouteCache,
  connections: BrokerConnections,
  brokerName: string,
): readonly string[] {
  const forwarder = routes.forwarderOf(brokerName);
  const rankOf = ([id, address]: readonly [number, string]): number => (address === forwarder ? -1 : id);
  const ranked = [...routes.addressesOf(brokerName)].sort((a, b) => rankOf(a) - rankOf(b));
  const addresses = ranked.map(([, address]) => address);
  const silent = addresses.filter((address) => connections.isSilent(address));
  return silent.length === 0
    ? addresses
    : [...addresses.filter((address) => !silent.includes(address)), ...silent];
}

/**
 * Selects the replica of a broker group for the next request: the master, and after a failure the others, each once; any of
 * them forwards to the master. A replica that worked is used until the route is refreshed.
 */
export class ReplicaChoice {
  readonly #routes: RouteCache;
  readonly #connections: BrokerConnections;
  readonly #brokerName: string;
  readonly #failed: Set<string> = new Set();
  #known: ReadonlyMap<number, string> | null = null;

  constructor(routes: RouteCache, connections: BrokerConnections, brokerName: string) {
    this.#routes = routes;
    this.#connections = connections;
    this.#brokerName = brokerName;
  }

  /** Null if every replica has failed since the last route refresh, so that another refresh is needed. */
  next(): string | null {
    const addresses = this.#routes.addressesOf(this.#brokerName);
    // The cache creates a new map with every refresh.
    if (addresses !== this.#known) this.#forgiveAfterRefresh([...addresses.values()]);
    this.#known = addresses;
    const replicas = replicasInOrder(this.#routes, this.#connections, this.#brokerName);
    return replicas.find((address) => !this.#failed.has(address)) ?? null;
  }

  failed(address: string): void {
    this.#failed.add(address);
    this.#routes.doubt(this.#brokerName, address);
  }

  /** Allows all replicas again. */
  forgive(): void {
    this.#failed.clear();
  }

  /**
   * A replica without a connection stays excluded while another has one. An outdated name server keeps naming a master that is cut off, and
   * each refresh would otherwise cost the timeout of a connection. Heartbeats connect to that replica when it returns.
   */
  #forgiveAfterRefresh(addresses: readonly string[]): void {
    const isConnected = (address: string): boolean => this.#connections.peek(address) !== null;
    if (!addresses.some(isConnected)) this.forgive();
    for (const address of this.#failed)
      if (isConnected(address) || !addresses.includes(address)) this.#failed.delete(address);
  }
}
