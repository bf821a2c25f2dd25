import { MQError, SimpleConsumer, type ClientOptions, type LeasedMessage } from '@ledgermq/client';
import { setTimeout as delay } from 'node:timers/promises';
import { queueName } from '../../history/queue-requests.ts';
import { idOf, type RecordedJobs } from '../../history/recorded-jobs.ts';

const LEASE_MS = 5_000;
/** Shorter than the time for which a master keeps the leases of a closed connection. */
const HOLD_MS = 250;
/** A call that takes longer may have lost a response, or outlasted a lease. */
const PROMPT_MS = 1_000;

/** The only member of a consumer group. It has one receive pending at a time, so it knows when the master chose each message. */
export class LimitedConsumer {
  readonly #jobs: RecordedJobs;
  readonly #group: string;
  readonly #consumer: SimpleConsumer<Buffer>;
  /** The deduplication keys of the messages that have not arrived yet. */
  readonly #expected = new Set<string>();
  /** The latest delivery of each message. */
  readonly #latest = new Map<string, LeasedMessage>();
  /** The start of the first slow receive, which may have leased any expected message; null if there was none. */
  #doubtSince: number | null = null;

  constructor(
    jobs: RecordedJobs,
    { group, topic }: { readonly group: string; readonly topic: string },
    options: ClientOptions,
  ) {
    this.#jobs = jobs;
    this.#group = group;
    this.#consumer = new SimpleConsumer(group, { ...options, leaseTime: LEASE_MS }).subscribe(topic);
  }

  get expectsMore(): boolean {
    return this.#expected.size > 0;
  }

  /** Receives until these keys and all earlier ones have arrived, or nothing arrives for a lease time. */
  async consume(keys: readonly string[]): Promise<void> {
    for (const key of keys) this.#expected.add(key);
    const holds: Promise<void>[] = [];
    while (this.#expected.size > 0) {
      const askedAt = this.#jobs.now;
      const messages = await this.#consumer.receive({ max: 2, timeout: LEASE_MS });
      if (this.#jobs.now - askedAt > PROMPT_MS) this.#doubtSince ??= askedAt;
      if (messages.length === 0) break;
      holds.push(...messages.map((message) => this.#hold(message, this.#doubtSince ?? askedAt)));
    }
    if (this.#expected.size === 0) this.#doubtSince = null;
    await Promise.all(holds);
  }

  async start(): Promise<void> {
    await this.#consumer.start();
  }

  shutdown(): Promise<void> {
    return this.#consumer.shutdown();
  }

  async #hold(message: LeasedMessage, askedAt: number): Promise<void> {
    const jobs = this.#jobs;
    const [id, from] = [idOf(message), jobs.now];
    const suspect = this.#latest.has(id);
    this.#latest.set(id, message);
    this.#expected.delete(message.deduplicationKey ?? '');
    jobs.mark('handled', { group: this.#group, id, at: jobs.wallNow });
    await delay(HOLD_MS);
    let to = jobs.now;
    await message.ack().catch((error: unknown) => {
      if (!(error instanceof MQError)) throw error;
      to = from;
    });
    // The lease may have ended before its acknowledgement.
    if (to - askedAt >= LEASE_MS || this.#latest.get(id) !== message) to = from;
    const times = { chosen: { from: askedAt, to: from }, held: { from, to } };
    jobs.mark('leased', { group: this.#group, queue: queueName(message), id, suspect, ...times });
  }
}
