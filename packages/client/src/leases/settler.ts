import type { Clock } from '@ledgermq/platform';
import {
  createRequest,
  decodeSettleResults,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  ResponseCode,
  SETTLED_AT_ONCE_MAX,
  WITH_GRACE,
  type Settlement,
  type SettleResult,
} from '@ledgermq/protocol';
import type { MessageExt } from '../message/message-ext.ts';
import type { ClientCore } from '../network/client-core.ts';
import { asError } from '../errors.ts';
import { PERSISTENT, refusalOf } from './lease-answers.ts';
import type { LeaseConfig } from './lease-options.ts';

/** A callback for the broker's result of a settlement, or for the error that has prevented a result. */
export type Settled = (result: SettleResult | Error, message: MessageExt) => void;

interface Entry extends Settlement {
  readonly message: MessageExt;
  readonly settled: Settled | null;
}

export interface SettlerPorts {
  readonly config: LeaseConfig;
  readonly core: ClientCore;
  readonly clock: Clock;
  /** Called when a request has ended. */
  readonly onSettled: () => void;
}

const REQUESTS_MAX = 4;

/**
 * Sends the settlements for one topic to one broker group: acknowledgements, extensions, releases and dead
 * letters.
 *
 * Each request costs a log entry, so the settlements of one event-loop iteration share a request. A
 * settlement names its lease and is safe to repeat, so a request is repeated through a failover, for up to
 * `PERSISTENCE_MS`. If it still fails, no message is lost: its lease ends, and it is delivered again.
 */
export class Settler {
  readonly topic: string;
  readonly brokerName: string;
  /** Whether requests tell the broker that a release with an error counts after a minute; see `WITH_GRACE`. */
  withGrace = false;
  readonly #ports: SettlerPorts;
  #waiting: Entry[] = [];
  #requests = 0;
  /** Requests that `hurry` has sent in this iteration. They do not count for the limit, because no response can be read yet. */
  #hurried = 0;
  #scheduled = false;

  constructor(ports: SettlerPorts, topic: string, brokerName: string) {
    this.#ports = ports;
    this.topic = topic;
    this.brokerName = brokerName;
  }

  get isIdle(): boolean {
    return this.#requests === 0 && this.#waiting.length === 0;
  }

  /** Whether the broker does not keep up with the settlements. No further messages should then be received from it. */
  get isBehind(): boolean {
    return this.#requests >= REQUESTS_MAX && this.#waiting.length >= SETTLED_AT_ONCE_MAX;
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#ports.clock.immediate(this.#flush);
  }

  /** Sends the waiting settlements now, without waiting for the end of the iteration. */
  hurry(): void {
    const before = this.#requests;
    this.#sendWaiting(REQUESTS_MAX + this.#hurried);
    this.#hurried += this.#requests - before;
  }

  readonly #flush = (): void => {
    this.#scheduled = false;
    this.#hurried = 0;
    this.#sendWaiting(REQUESTS_MAX);
  };

  #sendWaiting(requestsMax: number): void {
    while (this.#waiting.length > 0 && this.#requests < requestsMax)
      void this.#send(this.#waiting.splice(0, SETTLED_AT_ONCE_MAX));
  }

  async #send(entries: readonly Entry[]): Promise<void> {
    this.#requests += 1;
    const results = await this.#settle(entries).catch(asError);
    this.#requests -= 1;
    if (results instanceof Error) {
      const details = { topic: this.topic, brokerName: this.brokerName, messages: entries.length };
      this.#ports.config.logger.warn(
        { ...details, error: String(results) },
        'leases could not be settled, so their messages may be delivered again',
      );
    }
    entries.forEach(({ settled, message }, at) =>
      settled?.(Array.isArray(results) ? (results[at] as SettleResult) : results, message),
    );
    this.#flush();
    this.#ports.onSettled();
  }

  async #settle(entries: readonly Entry[]): Promise<SettleResult[]> {
    const { consumerGroup, maxReconsumeTimes } = this.#ports.config;
    const header = encodeSettleHeader({ consumerGroup, topic: this.topic, maxReconsumeTimes });
    if (this.withGrace) header[WITH_GRACE] = 'true';
    const command = createRequest(RequestCode.LEDGERMQ_SETTLE_LEASES, header, encodeSettlements(entries));
    const response = await this.#ports.core.requests.request(this.brokerName, command, PERSISTENT);
    if (response.code !== ResponseCode.SUCCESS) throw refusalOf(this.brokerName, response);
    return decodeSettleResults(response.body, entries.length);
  }
}
