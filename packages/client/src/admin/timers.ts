import { MessageProperty, RequestCode, RETRY_TOPIC_PREFIX, SystemTopic } from '@ledgermq/protocol';
import { decodeTimerList, type TimerEnding, type TimerList } from '@ledgermq/protocol/internal';
import { ELECTION_MS, type Cluster } from './cluster.ts';
import { notPossible } from './errors.ts';
import type { StoredMessage } from './stored-message.ts';

/** A place in the order of one broker's timers. */
export interface TimerPosition {
  readonly due: number;
  readonly address: number;
}

/** Delayed messages and retries that wait for their time. */
export class Timers {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** @param withCounts makes the master visit all its timers */
  async list(brokerName: string, from: TimerPosition, count: number, withCounts = false): Promise<TimerList> {
    const header = {
      fromDue: String(from.due),
      fromAddress: String(from.address),
      count: String(count),
      counts: String(withCounts),
    };
    return decodeTimerList(
      (await this.#cluster.call(brokerName, RequestCode.LEDGERMQ_LIST_TIMERS, header)).body,
    );
  }

  /** Delivers a message now, or drops it. @throws MQBrokerException if it no longer waits. */
  async end(message: StoredMessage, action: TimerEnding): Promise<void> {
    requireDelayed(message);
    const header = { offset: String(message.record.physicalOffset), action };
    await this.#cluster.call(message.brokerName, RequestCode.LEDGERMQ_END_TIMER, header, {
      patienceMs: ELECTION_MS,
      repeatable: false,
    });
  }
}

export function requireDelayed({ topic, offsetMsgId }: StoredMessage): void {
  if (topic !== SystemTopic.TIMER && topic !== SystemTopic.SCHEDULE)
    throw notPossible(`${offsetMsgId} is no delayed message; it is stored in ${topic}`);
}

/** The group whose retry a delayed message is; null if its producer has delayed it. */
export function retriedGroupOf({ properties }: Pick<StoredMessage, 'properties'>): string | null {
  const topic = properties.get(MessageProperty.REAL_TOPIC) ?? '';
  return topic.startsWith(RETRY_TOPIC_PREFIX) ? topic.slice(RETRY_TOPIC_PREFIX.length) : null;
}
