import type { Clock } from '@ledgermq/platform';
import { MASTER_ID, ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import type { BrokerConnections } from '../network/broker-connections.ts';
import type { RouteCache } from '../network/route-cache.ts';

export interface SlavePorts {
  readonly routes: Pick<RouteCache, 'addressesOf'>;
  readonly connections: Pick<BrokerConnections, 'peek' | 'get' | 'isSilent'>;
  readonly clock: Pick<Clock, 'monotonic'>;
}

/** After a failure, suggestions are ignored for this long, ms. */
const DISTRUST_MS = 60_000;
/** Only a master notices that a consumer's position is from before a promotion, so a consumer that has paused asks it first. */
const SUGGESTION_MS = 2_000;
/** A pull at a slave may take this multiple of the last pull at the master. */
const SLOWER_FACTOR = 2;
/** The time that it may take besides, ms. Later pulls are larger than the one at the master, and those of all queues share the slave's disk. */
const SLOWER_MS = 200;
/** The time by which successive pulls may exceed that together, ms. Faster pulls earn it back. */
const RESERVE_MS = 1_000;
/** A slave is asked only for messages that exist, so it holds no pull. */
const TIMEOUT_MS_MAX = 5_000;
const PULL_RESULTS: ReadonlySet<number> = new Set([
  ResponseCode.SUCCESS,
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
  ResponseCode.PULL_OFFSET_MOVED,
]);

/**
 * The slave from which the pulls of one queue should read old messages. With `slaveReadEnable`, each response names the broker for the
 * next pull. A client may be unable to reach a slave, so no pull waits for a connection to it.
 *
 * A master suggests any slave that is in sync, and does not know how fast it reads. So a slave is used only while it keeps up with the
 * master. If the master took 10 ms for a pull and the slave takes 500 ms, the fourth pull times out, and the queue returns to the master.
 */
export class SuggestedSlave {
  readonly #ports: SlavePorts;
  readonly #brokerName: string;
  #brokerId = MASTER_ID;
  #suggestedAt = 0;
  #distrustedUntil = -Infinity;
  /** The time that a pull at the slave may take without using the reserve, ms. */
  #allowedMs = SLOWER_MS;
  #reserveMs = RESERVE_MS;

  constructor(ports: SlavePorts, brokerName: string) {
    this.#ports = ports;
    this.#brokerName = brokerName;
  }

  /** Null if the next pull goes to the master. */
  address(): string | null {
    const { routes, connections, clock } = this.#ports;
    if (this.#brokerId === MASTER_ID) return null;
    const now = clock.monotonic();
    if (now < this.#distrustedUntil || now - this.#suggestedAt > SUGGESTION_MS) return null;
    const address = routes.addressesOf(this.#brokerName).get(this.#brokerId);
    if (address === undefined || connections.isSilent(address)) return null;
    if (connections.peek(address) !== null) return address;
    this.failed();
    connections.get(address).then(
      () => (this.#distrustedUntil = -Infinity),
      () => undefined,
    );
    return null;
  }

  /** The timeout of the next pull at the slave, ms. */
  get timeoutMs(): number {
    return Math.min(TIMEOUT_MS_MAX, Math.ceil(this.#allowedMs + this.#reserveMs));
  }

  /** Notes the response to a pull that was meant for the master. */
  masterAnswered(response: RemotingCommand, tookMs: number): void {
    this.#allowedMs = SLOWER_FACTOR * tookMs + SLOWER_MS;
    this.#follow(response);
  }

  /** Notes the response of the slave, and returns whether it is the result of a pull. */
  answered(response: RemotingCommand, tookMs: number): boolean {
    this.#reserveMs = Math.max(0, Math.min(RESERVE_MS, this.#reserveMs + this.#allowedMs - tookMs));
    return this.#follow(response);
  }

  failed(): void {
    this.#distrustedUntil = this.#ports.clock.monotonic() + DISTRUST_MS;
    this.#reserveMs = RESERVE_MS;
  }

  #follow({ code, extFields }: RemotingCommand): boolean {
    const isResult = PULL_RESULTS.has(code);
    this.#brokerId = isResult ? Number(extFields['suggestWhichBrokerId'] ?? MASTER_ID) : MASTER_ID;
    if (this.#brokerId !== MASTER_ID) this.#suggestedAt = this.#ports.clock.monotonic();
    return isResult;
  }
}
