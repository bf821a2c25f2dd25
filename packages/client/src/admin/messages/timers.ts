import {
  decodeTimerList,
  DUE_WITHIN_MS,
  RequestCode,
  SystemTopic,
  TIMERS_LISTED_MAX,
  type ListedTimer,
  type TimerEnding,
  type TimerList,
} from '@ledgermq/protocol';
import { throughOutage } from '../../network/retry-policy.ts';
import {
  readRecallKey,
  recallByKey,
  type RecallKey,
  type RecallOutcome,
} from '../../producer/recall-by-key.ts';
import type { Gaps } from '../gaps.ts';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { notPossible } from '../errors.ts';
import type { StoredMessage } from './stored-message.ts';

export interface EarliestTimers extends Pick<TimerList, 'total' | 'counts'> {
  readonly timers: readonly (ListedTimer & { readonly brokerName: string })[];
}

const RECALL_MS = 5_000;

/** Delayed messages and retries that wait for their time. */
export class Timers {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The first `count` that are due in the whole cluster, at most `TIMERS_LISTED_MAX`, and the number of all. */
  async earliest(count: number, gaps: Gaps): Promise<EarliestTimers> {
    const lists = await gaps.fromBrokers(async (brokerName) => {
      const { body } = await this.#cluster.call(brokerName, RequestCode.LEDGERMQ_LIST_TIMERS, {
        count: String(count),
      });
      return { ...decodeTimerList(body), brokerName };
    });
    const sum = (of: (list: TimerList) => number): number => lists.reduce((all, list) => all + of(list), 0);
    const timers = lists.flatMap(({ brokerName, timers: own }) =>
      own.map((timer) => ({ ...timer, brokerName })),
    );
    return {
      total: sum(({ total }) => total),
      counts: [...DUE_WITHIN_MS, Infinity].map((_, at) => sum(({ counts }) => counts[at] ?? 0)),
      timers: timers.sort((a, b) => a.dueAt - b.dueAt).slice(0, Math.min(count, TIMERS_LISTED_MAX)),
    };
  }

  /** Delivers a message now, or drops it. @throws MQBrokerException if it no longer waits. */
  async end(message: StoredMessage, action: TimerEnding): Promise<void> {
    requireDelayed(message);
    const header = { offset: String(message.record.physicalOffset), action };
    await this.#cluster.call(message.brokerName, RequestCode.LEDGERMQ_END_TIMER, header, {
      retryMs: ELECTION_MS,
    });
  }

  /** Drops the delayed messages with a deduplication key. */
  async recall(key: RecallKey): Promise<RecallOutcome> {
    const { routes, requests } = this.#cluster;
    const limits = { timeoutMs: RECALL_MS, hedged: false, retry: throughOutage(ELECTION_MS, RECALL_MS) };
    return recallByKey({ routes, requests, limits }, readRecallKey(key));
  }
}

function requireDelayed({ topic, offsetMsgId }: StoredMessage): void {
  if (topic !== SystemTopic.TIMER && topic !== SystemTopic.SCHEDULE)
    throw notPossible(`${offsetMsgId} is no delayed message; it is stored in ${topic}`);
}
