import { createRequest, RequestCode } from '@ledgermq/protocol';
import { unexpectedAnswer } from '../network/broker-requests.ts';
import type { ClientCore } from '../network/client-core.ts';
import { attemptReason } from '../network/first-answer.ts';
import { mustRepeat } from '../network/retry-policy.ts';
import { GRACE_MS, outageKey, type Fault } from './fault.ts';

const PROBE_TIMEOUT_MS = 3_000;
/** A replica whose ping is overdue at two ticks in a row has been silent for at least this long. */
const OVERDUE_MS = 2_000;

/** The probes of one outage. */
interface Outage {
  /** On the clock of the caller of `tick`. */
  since: number;
  /** Whether a tick has sent probes. */
  isProbed: boolean;
  readonly pending: Set<string>;
  /** Why the last probe of each address failed. */
  readonly errors: Map<string, string>;
}

/**
 * Finds out whether a broker group serves. Requests for messages cannot tell: a busy consumer sends none, and a long poll looks the same
 * at an idle master as at a frozen one. While the connections to the master and to a majority work, it sends nothing. Otherwise it asks all
 * replicas every second for something that only a master answers, until one does.
 *
 * Connections can look wrong for long although the group serves, as while its gateway is down. The probes of a fleet must not overload the
 * master then. So a success counts for one more tick, and the next first probe goes only to the same replica and to the master's address.
 */
export class BrokerWatch {
  readonly #core: ClientCore;
  readonly #brokerName: string;
  #overdue: ReadonlySet<string> = new Set();
  #outage: Outage | null = null;
  /** The address whose probe has ended the last outage. */
  #servedBy: string | null = null;
  #hasServedSinceTick = false;
  #wasReached = false;

  constructor(core: ClientCore, brokerName: string) {
    this.#core = core;
    this.#brokerName = brokerName;
  }

  /** Whether a replica has ever responded to this client. */
  get wasReached(): boolean {
    this.#wasReached ||= this.#addresses().some((address) => this.#core.hasAnswered(address));
    return this.#wasReached;
  }

  /** The replica at this address has probably not served since this time, on the clock of `tick`. It counts unless another is master. */
  doubt(address: string, since: number): void {
    const master = this.#core.routes.masterOf(this.#brokerName);
    if (master === null ? !this.#addresses().includes(address) : master !== address) return;
    // An outage that is dated back has no time for a round that asks only some replicas.
    this.#servedBy = null;
    this.#begin(since);
  }

  /**
   * Must be called every second.
   *
   * @param topic one that the consumer may read
   * @param isSuspect whether requests to the broker group fail
   */
  tick(now: number, topic: string, isSuspect: boolean): void {
    const addresses = this.#addresses();
    const overdue = new Set(addresses.filter((address) => this.#isOverdue(address)));
    const silent = addresses.filter((one) => overdue.has(one) && this.#overdue.has(one));
    this.#overdue = overdue;
    const live = addresses.filter((one) => this.#isLive(one) && !silent.includes(one));
    const master = this.#core.routes.masterOf(this.#brokerName) ?? '';
    const looksWrong = !live.includes(master) || 2 * live.length <= addresses.length;
    if (isSuspect || (looksWrong && !this.#hasServedSinceTick))
      this.#begin(silent.length === addresses.length ? now - OVERDUE_MS : now);
    this.#hasServedSinceTick = false;
    const outage = this.#outage;
    if (outage === null) return;
    for (const address of outage.errors.keys())
      if (!addresses.includes(address)) outage.errors.delete(address);
    const asksAll = outage.isProbed || !live.includes(this.#servedBy ?? '');
    outage.isProbed = true;
    for (const address of addresses.filter((one) => asksAll || one === master || one === this.#servedBy))
      if (!outage.pending.has(address)) void this.#probe(outage, address, topic);
  }

  /** No fault, or one. */
  faults(now: number): Fault[] {
    const outage = this.#outage;
    if (outage === null) return [];
    const brokerName = this.#brokerName;
    const addresses = this.#addresses();
    const responds = addresses.some((address) => this.#responds(address));
    const tried = addresses.map((one) => `${one} (${outage.errors.get(one) ?? 'no response'})`).join(', ');
    const reason = responds
      ? `no master of ${brokerName} serves at ${tried}: most of its nodes are probably down, frozen or cut off from each other`
      : `cannot reach ${brokerName} at ${tried}: ${this.#likelyCause()}`;
    const cause = responds ? 'unavailable' : 'unreachable';
    return [
      { cause, key: outageKey(brokerName), reason, brokerName, isLasting: now - outage.since >= GRACE_MS },
    ];
  }

  /** Begins an outage, or dates the current one back. */
  #begin(since: number): void {
    this.#outage ??= { since, isProbed: false, pending: new Set(), errors: new Map() };
    this.#outage.since = Math.min(this.#outage.since, since);
  }

  #likelyCause(): string {
    const { routes, connections } = this.#core;
    if (routes.failure !== null)
      return 'no name server responds either, so the cluster is down or the network is broken';
    if (this.#addresses().some((address) => connections.peek(address) !== null))
      return 'connections are accepted, so its nodes are probably frozen or overloaded';
    return this.wasReached
      ? 'its nodes are down, or the network to them is broken'
      : 'the name servers give out these addresses, but they may be wrong for this machine, as in Docker or behind a tunnel; check brokerIP1 of the nodes, and that their ports are open';
  }

  #addresses(): string[] {
    return [...new Set(this.#core.routes.addressesOf(this.#brokerName).values())];
  }

  /** RocketMQ answers no pings, so its silence means nothing. */
  #isOverdue(address: string): boolean {
    const pinger = this.#core.connections.peek(address)?.pinger;
    return pinger?.getsPongs === true && pinger.overdue;
  }

  /** A gateway without a master answers nothing but pings. */
  #responds(address: string): boolean {
    const getsPongs = this.#core.connections.peek(address)?.pinger?.getsPongs === true;
    return getsPongs ? !this.#isOverdue(address) : this.#isLive(address);
  }

  #isLive(address: string): boolean {
    return this.#core.hasAnswered(address) && !this.#core.connections.isSilent(address);
  }

  /** Never rejects. */
  async #probe(outage: Outage, address: string, topic: string): Promise<void> {
    outage.pending.add(address);
    try {
      const connection = await this.#core.connections.get(address);
      const request = createRequest(RequestCode.GET_MAX_OFFSET, { topic, queueId: '0' });
      const response = await connection.request(request, PROBE_TIMEOUT_MS);
      if (mustRepeat(response)) throw unexpectedAnswer(response);
      if (this.#outage === outage) {
        this.#outage = null;
        this.#servedBy = address;
        this.#hasServedSinceTick = true;
      }
    } catch (error) {
      outage.errors.set(address, attemptReason(error));
    }
    outage.pending.delete(address);
  }
}
