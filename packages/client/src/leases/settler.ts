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
import { KnownPause } from './known-pause.ts';

/** A callback for the broker's result of a settlement, or for the error that has prevented a result. */
export type Settled = (result: SettleResult | Error, message: MessageExt) => void;

interface Entry extends Settlement {
  readonly message: MessageExt;
  readonly settled: Settled | null;
  /** Whether this release pauses the group for its `ms`. */
  readonly throttles?: boolean;
}

export interface SettlerPorts {
  readonly config: LeaseConfig;
  readonly core: ClientCore;
  readonly clock: Clock;
  /** Called when a request has ended. */
  readonly onSettled: () => void;
  /** Pauses the group in a topic at all its broker groups. */
  readonly throttleTopic: (topic: string, ms: number) => void;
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
  readonly pause: KnownPause;
  readonly #ports: SettlerPorts;
  #waiting: Entry[] = [];
  /** The pause that the next request asks for, ms; 0 for none. */
  #throttleMs = 0;
  #requests = 0;
  /** Requests that `hurry` has sent in this iteration. They do not count for the limit, because no response can be read yet. */
  #hurried = 0;
  #scheduled = false;

  constructor(ports: SettlerPorts, topic: string, brokerName: string) {
    this.#ports = ports;
    this.pause = new KnownPause(ports.clock);
    this.topic = topic;
    this.brokerName = brokerName;
  }

  get isIdle(): boolean {
    return this.#requests === 0 && !this.#hasWork;
  }

  /** Whether the broker does not keep up with the settlements. No further messages should then be received from it. */
  get isBehind(): boolean {
    return this.#requests >= REQUESTS_MAX && this.#waiting.length >= SETTLED_AT_ONCE_MAX;
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
    this.#schedule();
  }

  /** Pauses the group in this topic, at all its broker groups. */
  throttleTopic(ms: number): void {
    this.throttle(ms);
    this.#ports.throttleTopic(this.topic, ms);
  }

  /** Pauses the group in this topic at this broker group. */
  throttle(ms: number): void {
    if (this.#throttleMs === 0) this.pause.asked();
    this.#throttleMs = Math.max(this.#throttleMs, ms);
    this.#schedule();
  }

  /** Sends the waiting settlements now, without waiting for the end of the iteration. */
  hurry(): void {
    const before = this.#requests;
    this.#sendWaiting(REQUESTS_MAX + this.#hurried);
    this.#hurried += this.#requests - before;
  }

  get #hasWork(): boolean {
    return this.#waiting.length > 0 || this.#throttleMs > 0;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#ports.clock.immediate(this.#flush);
  }

  readonly #flush = (): void => {
    this.#scheduled = false;
    this.#hurried = 0;
    this.#sendWaiting(REQUESTS_MAX);
  };

  #sendWaiting(requestsMax: number): void {
    while (this.#hasWork && this.#requests < requestsMax)
      void this.#send(this.#waiting.splice(0, SETTLED_AT_ONCE_MAX));
  }

  async #send(entries: readonly Entry[]): Promise<void> {
    this.#requests += 1;
    const askedMs = this.#throttleMs;
    this.#throttleMs = 0;
    const throttleMs = entries.reduce(
      (most, { throttles, ms = 0 }) => (throttles === true ? Math.max(most, ms) : most),
      askedMs,
    );
    const results = await this.#settle(entries, throttleMs).catch(asError);
    this.#requests -= 1;
    if (askedMs > 0) this.pause.answered();
    if (results instanceof Error && entries.length > 0) {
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

  async #settle(entries: readonly Entry[], throttleMs: number): Promise<SettleResult[]> {
    const { consumerGroup, maxReconsumeTimes } = this.#ports.config;
    const header = encodeSettleHeader({
      consumerGroup,
      topic: this.topic,
      maxReconsumeTimes,
      throttleMs: throttleMs || undefined,
    });
    if (this.withGrace) header[WITH_GRACE] = 'true';
    const command = createRequest(RequestCode.LEDGERMQ_SETTLE_LEASES, header, encodeSettlements(entries));
    const response = await this.#ports.core.requests.request(this.brokerName, command, PERSISTENT);
    if (response.code !== ResponseCode.SUCCESS) throw refusalOf(this.brokerName, response);
    this.pause.heard(response.extFields);
    return decodeSettleResults(response.body, entries.length);
  }
}
