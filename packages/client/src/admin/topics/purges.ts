import { sleep } from '@ledgermq/platform';
import { PURGE_HEADER, PURGE_STATUS, RequestCode, type PurgeStatus } from '@ledgermq/protocol';
import { asError, MQBrokerException } from '../../errors.ts';
import { ELECTION_MS, type Brokers, type Cluster } from '../cluster.ts';
import { groupsAreDown, isUnknownRequest, NotFoundError, notPossible } from '../errors.ts';
import type { Topics } from './topics.ts';

/** The result of `purgeTopic`. */
export interface PurgeResult {
  /** The name of the topic. */
  readonly topic: string;
  /**
   * The number of messages that were removed from the queues, consumed or not. Delayed messages and retries
   * are not counted.
   */
  readonly messages: number;
  /**
   * Whether brokers are still removing the topic's delayed messages. None of those will be delivered, but
   * until then they are listed and count towards the limits on delayed messages.
   */
  readonly isClearing: boolean;
}

const POLL_MS = { first: 10, max: 500 };
/** For how long a purge waits for the removal of delayed messages, which takes longer the more a broker group has. */
const CLEARING_MS = 10_000;

/** Removes the stored messages of topics. See docs/decisions/0102-purge-and-missed-messages.md. */
export class Purges {
  readonly #cluster: Cluster;
  readonly #topics: Topics;

  constructor(cluster: Cluster, topics: Topics) {
    this.#topics = topics;
    this.#cluster = cluster;
  }

  /** The broker groups that have queues of a topic. @throws NotFoundError, or NoResponseError if one of them is down. */
  async brokersOf(topic: string): Promise<string[]> {
    const { absent } = await this.#cluster.routes.lookUp(topic);
    const down = [...absent].flatMap(([name, count]) => (typeof count === 'number' ? name : []));
    if (down.length > 0)
      throw groupsAreDown(
        `${down.join(', ')} has queues of ${topic} and is down, so nothing was purged`,
        down,
      );
    const brokers = await this.#topics.routedBrokers(topic);
    if (brokers.length === 0) throw new NotFoundError('topic', topic);
    return brokers;
  }

  /** Changes nothing. @throws MQError unless each of these broker groups can purge the topic now. */
  statuses(topic: string, brokers: Brokers): Promise<PurgeStatus[]> {
    return Promise.all(brokers.map((name) => this.#status(topic, name)));
  }

  /** Removes what these broker groups have stored so far, and resolves when no consumer can get any of it. */
  async purge(topic: string, brokers: Brokers, onWait?: (text: string) => void): Promise<PurgeResult> {
    const marks = await this.statuses(topic, brokers);
    const results = await Promise.allSettled(
      marks.map(({ before, term }, at) =>
        this.#cluster.call(
          brokers[at] as string,
          RequestCode.LEDGERMQ_PURGE_TOPIC,
          PURGE_HEADER.encode({ topic, before, term }),
          { retryMs: ELECTION_MS },
        ),
      ),
    );
    const failure = results.find((result) => result.status === 'rejected');
    const done = brokers.filter((_, at) => results[at]?.status === 'fulfilled');
    if (failure !== undefined)
      throw done.length === 0 ? failure.reason : incomplete(topic, done, failure.reason);
    const isClearing = await this.#wait(topic, brokers, onWait).catch((error: unknown) => {
      throw incomplete(topic, done, error);
    });
    return { topic, messages: marks.reduce((sum, { messages }) => sum + messages, 0), isClearing };
  }

  /** Returns whether delayed messages are still being removed. */
  async #wait(topic: string, brokers: Brokers, onWait?: (text: string) => void): Promise<boolean> {
    const { clock } = this.#cluster.ports;
    const deadline = clock.monotonic() + CLEARING_MS;
    for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
      const statuses = await this.statuses(topic, brokers);
      const hasRetries = statuses.some((one) => one.hasRetries);
      const isClearing = statuses.some((one) => one.isClearing);
      if (!hasRetries && (!isClearing || clock.monotonic() >= deadline)) return isClearing;
      onWait?.(
        hasRetries ? 'removing its retries' : 'waiting for its consumers, and removing its delayed messages',
      );
      await sleep(clock, pauseMs);
    }
  }

  async #status(topic: string, brokerName: string): Promise<PurgeStatus> {
    try {
      const code = RequestCode.LEDGERMQ_GET_PURGE;
      const response = await this.#cluster.call(brokerName, code, { topic }, { retryMs: ELECTION_MS });
      return PURGE_STATUS.decode(response.extFields);
    } catch (error) {
      if (!isUnknownRequest(error)) throw error;
      throw notPossible(`${brokerName} cannot purge a topic: it runs RocketMQ`);
    }
  }
}

function incomplete(topic: string, done: Brokers, cause: unknown): MQBrokerException {
  const text = `${topic} was purged on ${done.join(', ')}, but the purge is not known to be complete (${asError(cause).message})`;
  return new MQBrokerException(text, { outcome: 'unknown', cause });
}
