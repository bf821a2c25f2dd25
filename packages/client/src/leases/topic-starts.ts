import { sleep, type Clock } from '@ledgermq/platform';
import { findGroupStart, warnOfUnknownStart } from '../consumer/start-offset.ts';
import { RemotingConnectException } from '../errors.ts';
import { GRACE_MS } from '../health/fault.ts';
import type { ClientCore } from '../network/client-core.ts';
import { PAUSE_MS_MAX } from '../network/retry-policy.ts';
import type { LeaseConfig } from './lease-options.ts';
import type { Start } from './lease-source.ts';

/** What the broker groups of a topic know of a consumer group. */
interface Answers {
  /**
   * The time at which the group began to consume the topic, ms since 1970; `Infinity` if no broker group that
   * has answered knows.
   */
  readonly startedAt: number;
  readonly answered: number;
  /** The broker groups that are down or have not responded. */
  readonly silent: readonly string[];
}

/**
 * Decides where a consumer group starts in a broker group in which it has no offsets.
 *
 * A topic may get queues in another broker group long after the consumer group began. Starting at their end
 * would skip the messages that have arrived since. So the group starts at the time at which it started in the
 * other broker groups.
 */
export class TopicStarts {
  readonly #config: LeaseConfig;
  readonly #core: ClientCore;
  readonly #clock: Clock;
  readonly #starts: Map<string, Promise<Start | null>> = new Map();
  /** The time at which each topic was first looked at, ms since 1970. */
  readonly #since: Map<string, number> = new Map();

  constructor(config: LeaseConfig, core: ClientCore, clock: Clock) {
    this.#config = config;
    this.#core = core;
    this.#clock = clock;
  }

  /** The time at which this member began to look for the topic, ms since 1970. The first call sets that time. */
  since(topic: string): number {
    const since = this.#since.get(topic) ?? this.#clock.now();
    this.#since.set(topic, since);
    return since;
  }

  /**
   * The start of the group in a topic. Null if no broker group of the topic responds; the next call then asks
   * again. Never rejects.
   */
  of(topic: string): Promise<Start | null> {
    const start = this.#starts.get(topic) ?? this.#find(topic);
    this.#starts.set(topic, start);
    return start;
  }

  /**
   * Asks the broker groups of the topic. A silent one may be the only one that knows the start, so it gets
   * the time of a failover to respond.
   */
  async #find(topic: string): Promise<Start | null> {
    const { consumeFromWhere, consumeTimestamp } = this.#config;
    if (consumeFromWhere === 'CONSUME_FROM_FIRST_OFFSET') return 'first';
    const wanted = consumeFromWhere === 'CONSUME_FROM_TIMESTAMP' ? consumeTimestamp : this.since(topic);
    let giveUpAt: number | null = null;
    for (;;) {
      const { startedAt, answered, silent } = await this.#ask(topic);
      if (startedAt < Infinity || silent.length === 0 || answered + silent.length === 1)
        return Math.min(wanted, startedAt);
      if (answered === 0 || this.#core.stopped.aborted) {
        this.#starts.delete(topic);
        return null;
      }
      giveUpAt ??= this.#clock.monotonic() + GRACE_MS;
      if (this.#clock.monotonic() >= giveUpAt) {
        warnOfUnknownStart(this.#config, topic, silent);
        return wanted;
      }
      await sleep(this.#clock, PAUSE_MS_MAX);
      await this.#core.routes.refresh(topic).catch(() => null);
    }
  }

  async #ask(topic: string): Promise<Answers> {
    const { requests, routes } = this.#core;
    const byBroker = Map.groupBy(routes.peek(topic)?.subscribeQueues ?? [], ({ brokerName }) => brokerName);
    const silent = (routes.absentFrom(topic) ?? []).filter((name) => !byBroker.has(name));
    const times: number[] = [];
    const asking = Array.from(byBroker, async ([brokerName, queues]) => {
      try {
        times.push(await findGroupStart(requests, this.#config.consumerGroup, queues));
      } catch (error) {
        if (error instanceof RemotingConnectException) silent.push(brokerName);
        // The requests for messages get the same refusal, and report it.
        else times.push(Infinity);
      }
    });
    await Promise.all(asking);
    return { startedAt: Math.min(...times), answered: times.length, silent };
  }
}
