import type { NewMessage, NewTopic, Receive, ReceivedMessages, SentMessage, Settle } from '../../data/api.ts';
import { ApiError, request } from '../../data/http.ts';
import { pause, whenVisible } from '../../data/pause.ts';

/** Of the topic, and of the consumer group. */
export const TRAFFIC_NAME = 'console-demo';

const SEND_MS = 100;
const RETRY_MS = 250;
/** A message whose lease was granted just before a failover comes again after this time. */
const LEASE_MS = 2000;
const DRAIN_MS = 15_000;
export const SENDS_KEPT = 120;
/** About half an hour, after which the traffic ends by itself. */
const SENDS_MAX = 15_000;

export interface Tally {
  /** Messages whose send was acknowledged. */
  readonly sent: number;
  /** Those of them that have arrived. */
  readonly received: number;
  /** Messages that arrived from two places. */
  readonly storedTwice: number;
  /** Sends that ended in an error. */
  readonly failed: number;
  readonly slowestMs: number;
  /** How long each of the last sends took; null if it failed. */
  readonly sendsMs: readonly (number | null)[];
}

export const NO_TRAFFIC: Tally = {
  sent: 0,
  received: 0,
  storedTwice: 0,
  failed: 0,
  slowestMs: 0,
  sendsMs: [],
};

/** Sends numbered messages to each broker group in turn and receives them, through the HTTP API like any client. */
export class TestTraffic {
  /** Tells this run's messages from those that an earlier one has left. */
  readonly #run = `${Date.now()}`;
  readonly #stop = new AbortController();
  readonly #report: (tally: Tally) => void;
  readonly #acknowledged = new Set<string>();
  /** By body: where it was first received from. */
  readonly #places = new Map<string, string>();
  readonly #storedTwice = new Set<string>();
  #tally = NO_TRAFFIC;

  constructor(report: (tally: Tally) => void) {
    this.#report = report;
  }

  /** Ends after `stop`, when all messages have arrived or `DRAIN_MS` have passed. */
  async run(brokerNames: readonly string[]): Promise<void> {
    const body: NewTopic = { topic: TRAFFIC_NAME, queues: 1 };
    await request({ path: `topics/${TRAFFIC_NAME}` }).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 404)
        return request({ method: 'POST', path: 'topics', body });
      throw error;
    });
    const drained = new AbortController();
    const receiving = this.#receiveUntil(drained.signal);
    await this.#sendAll(brokerNames);
    const deadline = AbortSignal.timeout(DRAIN_MS);
    while (this.#tally.received < this.#tally.sent && !deadline.aborted) await pause(SEND_MS, deadline);
    drained.abort();
    await receiving;
  }

  stop(): void {
    this.#stop.abort();
  }

  async #sendAll(brokerNames: readonly string[]): Promise<void> {
    const { signal } = this.#stop;
    for (let count = 0; count < SENDS_MAX && !signal.aborted; count++) {
      const body: NewMessage = {
        body: `${this.#run} ${count}`,
        brokerName: brokerNames[count % brokerNames.length] ?? '',
      };
      const startedAt = performance.now();
      const ms = await request<SentMessage>({
        method: 'POST',
        path: `topics/${TRAFFIC_NAME}/messages`,
        body,
      }).then(
        () => performance.now() - startedAt,
        () => null,
      );
      // The message is counted after the pause, in which it usually arrives, so that the counters move together.
      await pause(SEND_MS, signal);
      this.#countSend(body.body, ms);
      await whenVisible(signal);
    }
  }

  #countSend(body: string, ms: number | null): void {
    const { received, failed, slowestMs, sendsMs } = this.#tally;
    if (ms !== null) this.#acknowledged.add(body);
    this.#count({
      sent: this.#acknowledged.size,
      received: received + Number(ms !== null && this.#places.has(body)),
      failed: failed + Number(ms === null),
      slowestMs: Math.max(slowestMs, ms ?? 0),
      sendsMs: [...sendsMs, ms].slice(-SENDS_KEPT),
    });
  }

  async #receiveUntil(signal: AbortSignal): Promise<void> {
    const path = `groups/${TRAFFIC_NAME}/topics/${TRAFFIC_NAME}`;
    const body: Receive = { max: 64, waitMs: 1000, leaseMs: LEASE_MS };
    while (!signal.aborted) {
      try {
        const { items } = await request<ReceivedMessages>({ method: 'POST', path: `${path}/receive`, body });
        for (const item of items)
          this.#countArrival(item.body ?? '', `${item.brokerName} ${item.queueId} ${item.queueOffset}`);
        const settle: Settle = { receipts: items.map(({ receipt }) => receipt) };
        if (items.length > 0) await request({ method: 'POST', path: `${path}/settle`, body: settle });
      } catch {
        // What was not acknowledged is delivered again.
        await pause(RETRY_MS, signal);
      }
      await whenVisible(signal);
    }
  }

  /** The same place again is a redelivery, which delivery at least once allows. */
  #countArrival(body: string, place: string): void {
    if (!body.startsWith(`${this.#run} `)) return;
    const first = this.#places.get(body);
    if (first === undefined) {
      this.#places.set(body, place);
      if (this.#acknowledged.has(body)) this.#count({ received: this.#tally.received + 1 });
    } else if (first !== place) this.#count({ storedTwice: this.#storedTwice.add(body).size });
  }

  #count(changes: Partial<Tally>): void {
    this.#tally = { ...this.#tally, ...changes };
    this.#report(this.#tally);
  }
}
