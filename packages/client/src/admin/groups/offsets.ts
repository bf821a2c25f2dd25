import {
  decodeConsumeStats,
  decodeLeaseResets,
  decodeResetOffsetBody,
  decodeTimeSpans,
  encodeConsumeStatsHeader,
  encodeResetOffsetHeader,
  encodeResetTargets,
  isRetryTopic,
  RequestCode,
  RESET_TARGETS_MAX,
  ResponseCode,
  retryTopicOf,
  unfinishedText,
  type ConsumedQueueStats,
  type MessageQueue,
  type QueueNumber,
  type ResetTarget,
} from '@ledgermq/protocol';
import { queueKey } from '../../network/message-queue.ts';
import { brokersOf, type Brokers, type Cluster } from '../cluster.ts';
import { mapConcurrently, onEach } from '../concurrently.ts';
import { offsetIn, QUEUES_AT_ONCE, type QueuePosition } from '../messages/queue-reader.ts';
import { isUnknownRequest, notPossible } from '../errors.ts';
import { resetTotals, type ResetTotals } from './reset-effect.ts';
import { saysSkip } from './reset-position.ts';
import type { Topics } from '../topics/topics.ts';

/** How far a group has consumed a topic. */
export interface TopicProgress {
  readonly group: string;
  readonly topic: string;
  /** Stored messages that the group has not consumed. */
  readonly lag: number;
  /** Age of the oldest of them, ms; 0 without a lag. */
  readonly oldestAgeMs: number;
  /** Messages that are kept for a filter without members, and are no lag; absent if there are none. */
  readonly setAside?: number;
  /** During the last minute. */
  readonly consumedPerSecond: number;
  /** Store time of the message that was consumed last; null if there is none. */
  readonly lastConsumedTimestamp: number | null;
}

export interface QueueProgress extends MessageQueue {
  readonly group: string;
  /** Next offset to consume. */
  readonly consumerOffset: number;
  /** Next offset of the queue. */
  readonly brokerOffset: number;
  readonly lag: number;
  /** See `TopicProgress`. */
  readonly setAside?: number;
  readonly lastConsumedTimestamp: number | null;
}

/** Where a group is to continue in a topic. */
export interface Reset {
  readonly group: string;
  readonly topic: string;
  readonly to: QueuePosition;
  /** Only this queue of each broker. */
  readonly queueId?: number | undefined;
  /** Whether unfinished messages before the position may be dropped. Default: see `saysSkip`. */
  readonly skip?: boolean | undefined;
}

/** What a reset does in one queue. */
export interface QueueReset extends MessageQueue, ResetTotals {
  readonly group: string;
  /** Next offset to consume before and after the reset. With leases, later ones may be acknowledged already. */
  readonly fromOffset: number;
  readonly toOffset: number;
}

/** This time resets the offset to the end of the queue. */
const END_OF_QUEUE = -1;

/** Beside an offset, the time tells whether leased messages before the start of the queue are meant to come again. */
function timestampOf(to: QueuePosition): number {
  return to === 'start' ? 0 : typeof to === 'number' ? to : END_OF_QUEUE;
}

/** The field `setAside` for all of these queues. */
export function setAsideIn(queues: readonly QueueProgress[]): { readonly setAside?: number } {
  const setAside = queues.reduce((sum, queue) => sum + (queue.setAside ?? 0), 0);
  return setAside > 0 ? { setAside } : {};
}

/** The offsets of consumer groups. */
export class Offsets {
  readonly #cluster: Cluster;
  readonly #topics: Topics;

  constructor(cluster: Cluster, topics: Topics) {
    this.#cluster = cluster;
    this.#topics = topics;
  }

  /** Progress in all topics of the group, or in one. The retry topic is omitted if it has no backlog. */
  async byTopic(group: string, only?: string, brokers?: Brokers): Promise<TopicProgress[]> {
    const topics = Map.groupBy(await this.byQueue(group, only, brokers), ({ topic }) => topic);
    const found = [...topics].map(async ([topic, queues]) => {
      const lag = queues.reduce((sum, queue) => sum + queue.lag, 0);
      if (lag === 0 && isRetryTopic(topic)) return [];
      const last = queues.reduce((latest, queue) => Math.max(latest, queue.lastConsumedTimestamp ?? 0), 0);
      const [stats, oldestAgeMs] = await Promise.all([
        this.#stats(group, [topic], brokers),
        lag === 0 ? 0 : this.#oldestAge(group, topic, brokers),
      ]);
      const consumedPerSecond = stats.reduce((sum, { consumeTps }) => sum + consumeTps, 0);
      return {
        group,
        topic,
        lag,
        ...setAsideIn(queues),
        oldestAgeMs,
        consumedPerSecond,
        lastConsumedTimestamp: last === 0 ? null : last,
      };
    });
    return (await Promise.all(found)).flat();
  }

  /** Progress in the queues of all topics of the group, or of one. */
  async byQueue(group: string, only?: string, brokers?: Brokers): Promise<QueueProgress[]> {
    const queues = await this.#queues(group, only, brokers);
    const behind = new Set(
      queues.filter((one) => one.brokerOffset > one.consumerOffset).map(({ queue }) => queue.topic),
    );
    // Messages that were deleted meanwhile do not count.
    const stats = await Promise.all([...behind].map((topic) => this.#topics.stats(topic, brokers)));
    const firsts = new Map(
      stats.flatMap((one) => one.queues).map((one) => [queueKey(one.queue), one.minOffset]),
    );
    return queues.map(
      ({ queue, brokerOffset, consumerOffset, acknowledgedAhead, setAside = 0, lastTimestamp }) => ({
        group,
        ...queue,
        consumerOffset,
        brokerOffset,
        lag: Math.max(
          0,
          // With leases, the broker has allowed for them.
          brokerOffset -
            (acknowledgedAhead === undefined
              ? Math.max(consumerOffset, firsts.get(queueKey(queue)) ?? 0)
              : consumerOffset + acknowledgedAhead + setAside),
        ),
        ...(setAside > 0 && { setAside }),
        lastConsumedTimestamp: lastTimestamp === 0 ? null : lastTimestamp,
      }),
    );
  }

  /** Stores that a group begins at the start of an empty queue, so that its consumers do not choose. */
  async begin(consumerGroup: string, { topic, brokerName, queueId }: MessageQueue): Promise<void> {
    const header = { consumerGroup, topic, queueId: String(queueId), commitOffset: '0' };
    await this.#cluster.call(brokerName, RequestCode.UPDATE_CONSUMER_OFFSET, header);
  }

  /** The reset with `skip` decided. That depends on the time, so it must be called as soon as the position is known. */
  decided(reset: Reset): Reset & { readonly skip: boolean } {
    return { ...reset, skip: reset.skip ?? saysSkip(reset.to, this.#cluster.ports.clock.now()) };
  }

  /**
   * The current and the new offset of each queue, and what that means for its messages. Changes nothing.
   *
   * @throws MQBrokerException if a broker would refuse the reset, so that no other one makes it.
   */
  async planReset(reset: Reset, brokers: Brokers): Promise<QueueReset[]> {
    const { group, topic, to, queueId, skip } = this.decided(reset);
    const [consumed, { queues }] = await Promise.all([
      this.#queues(group, topic, brokers),
      this.#topics.stats(topic, brokers),
    ]);
    const offsets = new Map(consumed.map(({ queue, consumerOffset }) => [queueKey(queue), consumerOffset]));
    const wanted = queues.filter(({ queue }) => queueId === undefined || queue.queueId === queueId);
    const planned = await mapConcurrently(wanted, QUEUES_AT_ONCE, async (stats): Promise<QueueReset> => {
      const fromOffset = Math.max(offsets.get(queueKey(stats.queue)) ?? 0, stats.minOffset);
      const toOffset = await offsetIn(this.#cluster, stats, to);
      const moved = {
        repeated: Math.max(0, fromOffset - toOffset),
        skipped: Math.max(0, toOffset - fromOffset),
      };
      const unfinished = (offsets.get(queueKey(stats.queue)) ?? 0) > 0 ? moved.skipped : 0;
      const rest = { kept: 0, restarted: 0, unfinished, estimated: false };
      return { group, ...stats.queue, fromOffset, toOffset, ...moved, ...rest };
    });
    const leased = new Set(
      consumed.filter((one) => one.acknowledgedAhead !== undefined).map(({ queue }) => queueKey(queue)),
    );
    const unsure = planned
      .filter((one) => leased.has(queueKey(one)) || (one.skipped > 0 && !skip))
      .map((one) => ({ ...one, estimated: leased.has(queueKey(one)) }));
    const effects = await this.#effects(reset, unsure);
    const all = planned.map((one) => ({ ...one, ...effects.get(queueKey(one)) }));
    // A reset to the start also keeps the leases before it, which a master of 0.5.0 does not count.
    if (to === 'start')
      return all.map((one) => ({ ...one, kept: one.kept + one.skipped, skipped: 0, unfinished: 0 }));
    const { unfinished, estimated } = resetTotals(all);
    if (unfinished > 0 && !skip) throw notPossible(unfinishedText(group, topic, unfinished, estimated));
    return all;
  }

  /** By `queueKey`. Only the master knows which of the messages between two offsets are finished. */
  async #effects(
    { group: consumerGroup, topic, to }: Reset,
    planned: readonly QueueReset[],
  ): Promise<Map<string, ResetTotals>> {
    const effects = new Map<string, ResetTotals>(planned.map((one) => [queueKey(one), one]));
    const subject = encodeConsumeStatsHeader({ consumerGroup, topics: [topic] });
    const ask = async ([brokerName, own]: [string, QueueReset[]]): Promise<void> => {
      for (let at = 0; at < own.length; at += RESET_TARGETS_MAX) {
        const targets = encodeResetTargets(own.slice(at, at + RESET_TARGETS_MAX), timestampOf(to));
        const code = RequestCode.LEDGERMQ_GET_GROUP_QUEUES;
        const { body } = await this.#cluster.call(brokerName, code, { ...subject, ...targets });
        for (const { queueId, ...effect } of decodeLeaseResets(body).resets ?? []) {
          const { restarted = 0, unfinished = effect.skipped } = effect;
          effects.set(queueKey({ topic, brokerName, queueId }), { ...effect, restarted, unfinished });
        }
      }
    };
    await onEach([...Map.groupBy(planned, ({ brokerName }) => brokerName)], (own) =>
      ask(own).catch((error: unknown) => {
        // RocketMQ has no leases, so the offsets say it all.
        if (!isUnknownRequest(error)) throw error;
      }),
    );
    return effects;
  }

  /**
   * Returns the new offsets. Running members resume from them. They stop consuming for a few seconds after each request, so
   * each broker gets a single one if possible.
   *
   * @param planned the result of `planReset`, if the caller has it
   */
  async reset(
    reset: Reset,
    brokers: Brokers,
    planned?: readonly Omit<QueueReset, keyof ResetTotals>[],
  ): Promise<QueueNumber[]> {
    const decided = this.decided(reset);
    const { group, topic, to, skip } = decided;
    const send = async (
      brokerName: string,
      timestamp: number,
      one?: ResetTarget,
    ): Promise<readonly QueueNumber[]> => {
      const place = { queueId: one?.queueId ?? null, offset: one?.toOffset ?? null };
      const header = encodeResetOffsetHeader({ topic, group, timestamp, force: true, skip, ...place });
      // A second reset would undo what the group has consumed since the first.
      const code = RequestCode.INVOKE_BROKER_TO_RESET_OFFSET;
      const { body } = await this.#cluster.call(brokerName, code, header);
      return decodeResetOffsetBody(body);
    };
    const timestamp = timestampOf(to);
    if (typeof to !== 'object' && reset.queueId === undefined) {
      // Each broker checks only its own queues.
      if (planned === undefined && !skip && to !== 'start') await this.planReset(decided, brokers);
      const names = planned === undefined ? brokers : brokersOf(planned);
      return (await onEach(names, (name) => send(name, timestamp))).flat();
    }
    const queues = planned ?? (await this.planReset(decided, brokers));
    const offsets: QueueNumber[] = [];
    await onEach([...Map.groupBy(queues, ({ brokerName }) => brokerName)], async ([name, own]) => {
      // It would move all queues of the topic.
      await this.#cluster.requireNewer(name, 'resetting single queues or to an offset');
      for (const one of own) offsets.push(...(await send(name, timestamp, one)));
    });
    return offsets;
  }

  /** Brokers list only the topics from which the group has consumed. There may be retries that it has never received. */
  async #queues(group: string, only?: string, brokers?: Brokers): Promise<ConsumedQueueStats[]> {
    const ask = async (...topics: string[]): Promise<ConsumedQueueStats[]> =>
      (await this.#stats(group, topics, brokers)).flatMap(({ queues }) => queues);
    if (only !== undefined) return ask(only);
    const [known, retries] = await Promise.all([ask(), ask(retryTopicOf(group))]);
    return [...known.filter(({ queue }) => !isRetryTopic(queue.topic)), ...retries];
  }

  #stats(
    consumerGroup: string,
    topics: string[],
    brokers?: Brokers,
  ): Promise<ReturnType<typeof decodeConsumeStats>[]> {
    const request = {
      code: RequestCode.GET_CONSUME_STATS,
      header: encodeConsumeStatsHeader({ consumerGroup, topics }),
    };
    return this.#cluster.query(brokers, request, (body) => [decodeConsumeStats(body)]);
  }

  /** Age of the oldest message that the group has not consumed in this topic, ms; 0 if there is none. */
  async #oldestAge(group: string, topic: string, brokers?: Brokers): Promise<number> {
    const code = RequestCode.QUERY_CONSUME_TIME_SPAN;
    const request = { code, header: { group, topic }, absent: ResponseCode.TOPIC_NOT_EXIST };
    const spans = await this.#cluster.query(brokers, request, decodeTimeSpans);
    return spans.reduce((oldest, { delayTime }) => Math.max(oldest, delayTime), 0);
  }
}
