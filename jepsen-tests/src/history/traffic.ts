import {
  checkHistory,
  checkKeyOrder,
  collectHistory,
  describeAnomaly,
  HistoryRecorder,
  WORKLOADS,
  type Anomaly,
  type AnomalyType,
  type FinalLog,
} from '@ledgermq/checker';
import { MQError, type MessageExt, type Producer } from '@ledgermq/client';
import type { Administration } from '@ledgermq/client/internal';
import { queueName } from './queue-requests.ts';

/** A message whose body is its id, at its place. Queues are named `broker group/topic/number`. */
export interface Placed {
  readonly id: string;
  readonly queue: string;
  readonly offset: number;
}

/** What a run has deleted on purpose. What the clients saw of these messages takes the place of the stored ones. */
export interface Deletions {
  /** Whether the broker group with this name can no longer be read. */
  readonly isGone?: (brokerName: string) => boolean;
  /** Whether a queue may begin after offset 0. */
  readonly expires?: boolean;
}

const NS_PER_MS = 1e6;

/** The history of producers and consumer groups, which may span broker groups that come and go. `packages/checker` judges it. */
export class Traffic {
  readonly #recorder = new HistoryRecorder({ clock: () => performance.now() * NS_PER_MS });
  /** The ids of the acknowledged sends. */
  readonly acknowledged: string[] = [];
  /** The other sends, with their errors. */
  readonly failed: string[] = [];
  /** The ids that each consumer group has consumed. */
  readonly #consumed = new Map<string, Set<string>>();
  /** For each queue, the ids that acknowledgements and deliveries have shown at its offsets. */
  readonly #seen = new Map<string, Map<number, string>>();
  readonly #allowed: readonly AnomalyType[];
  #sends = 0;

  constructor(allowed: readonly AnomalyType[] = ['redelivered']) {
    this.#allowed = allowed;
  }

  /** Resolves to null unless it is acknowledged. Messages with one sharding key must be sent one after the other. */
  async send(
    producer: Pick<Producer, 'send'>,
    message: { readonly topic: string; readonly body: string; readonly shardingKey?: string },
  ): Promise<Placed | null> {
    const { body: id, shardingKey } = message;
    const settle = this.beginSend(id, shardingKey);
    const result = await producer.send(message).then(
      // The other states mean that the message is stored, but perhaps not safe.
      ({ sendStatus, messageQueue, queueOffset: offset }) =>
        sendStatus === 'SEND_OK' ? { id, queue: queueName(messageQueue), offset } : sendStatus,
      (error: unknown) => {
        if (error instanceof MQError) return String(error);
        throw error;
      },
    );
    settle(result);
    return typeof result === 'string' ? null : result;
  }

  /** Returns a function for the result of the send: its place, or an error after which it may be stored or not. */
  beginSend(id: string, key?: string): (result: Placed | string) => void {
    const claims = key === undefined ? [] : [{ key, seq: this.#sends++ }];
    const open = this.#recorder.invoke('send', [null, id, null, ...claims]);
    return (result) => {
      if (typeof result === 'string') {
        this.failed.push(`${id}: ${result}`);
        open.info([result]);
      } else {
        this.acknowledged.push(id);
        open.ok([result.queue, id, this.#see(result).offset]);
      }
    };
  }

  /** Like `beginSend`, for a message that gets its place later: after a delay, or in a transaction with this decision. */
  beginDeferred(
    topic: string,
    id: string,
    plan: 'delay' | 'commit' | 'rollback',
  ): (result: object | string) => void {
    const open = this.#recorder.invoke(plan === 'delay' ? 'send-delayed' : 'transaction', {
      topic,
      id,
      plan,
      due: 0,
    });
    if (plan === 'commit') this.#recorder.mark('producer', 'check-transaction', { id, answer: plan });
    return (result) => (typeof result === 'string' ? open.info([result]) : open.ok(null));
  }

  /** @param key given if the group consumes the message in the order of this key */
  deliver(group: string, placed: Placed, key: string | null = null, outcome: 'ok' | 'fail' = 'ok'): void {
    const open = this.#recorder.invoke('deliver', { group, client: group, key, ...this.#see(placed) });
    if (outcome === 'fail') return open.fail(['listener']);
    open.ok(null);
    this.#consumed.set(group, (this.#consumed.get(group) ?? new Set()).add(placed.id));
  }

  hasConsumed(group: string, ids: readonly string[]): boolean {
    return ids.every((id) => this.#consumed.get(group)?.has(id) === true);
  }

  /**
   * Applies all rules of the checker, when nothing is on its way any more.
   *
   * @param subscriptions consumer groups with their topics; the checker knows only those that have received something
   */
  anomalies(
    stored: readonly FinalLog[],
    subscriptions: readonly (readonly [group: string, topic: string])[],
    deletions: Deletions = {},
  ): Anomaly[] {
    for (const workload of WORKLOADS) this.#recorder.mark('checker', 'caught-up', { workload });
    const history = {
      ...collectHistory(this.#recorder.records),
      finalLogs: this.#complete(stored, deletions),
    };
    const verdict = checkHistory(history, { startedAt: 0, log: { retention: deletions.expires ?? false } });
    const { log, deliveries, transactions, timers } = verdict;
    const silent = subscriptions
      .filter(([group, topic]) => !deliveries.some((one) => one.group === group && one.topic === topic))
      .map(([group, topic]): Anomaly => {
        const text = `${group} has received nothing`;
        return { type: 'unseen', queue: topic, text, operations: [], nodes: [], offset: null };
      });
    const found = [log, ...deliveries, transactions, timers].flatMap(({ anomalies }) => anomalies);
    return [...found, ...checkKeyOrder(history), ...silent].filter(
      ({ type }) => !this.#allowed.includes(type),
    );
  }

  #see(placed: Placed): Placed {
    const { queue, offset, id } = placed;
    this.#seen.set(queue, (this.#seen.get(queue) ?? new Map<number, string>()).set(offset, id));
    return placed;
  }

  #complete(stored: readonly FinalLog[], { isGone, expires = false }: Deletions): FinalLog[] {
    const logs = new Map(stored.map((log) => [log.queue, log]));
    for (const [queue, seen] of this.#seen) {
      const log = logs.get(queue);
      const isDeleted = log === undefined ? isGone?.(queue.split('/')[0] ?? '') === true : expires;
      if (!isDeleted) continue;
      const deleted = [...seen].filter(([offset]) => offset < (log?.logStart ?? Infinity));
      const entries = [...deleted.sort(([one], [other]) => one - other), ...(log?.entries ?? [])];
      logs.set(queue, { queue, node: 'master', logStart: entries[0]?.[0] ?? 0, entries });
    }
    return [...logs.values()];
  }
}

export function placeOf(message: MessageExt): Placed {
  return { id: message.body.toString(), queue: queueName(message), offset: message.queueOffset };
}

/** What the masters have of a topic now. */
export async function storedLogs({ messages }: Administration, topic: string): Promise<FinalLog[]> {
  const stored: Placed[] = [];
  for await (const { body, queueOffset: offset, ...queue } of messages.read(await messages.ranges(topic)))
    stored.push({ id: String(body), queue: queueName(queue), offset });
  // Messages may have expired during the reading.
  return (await messages.ranges(topic)).map(({ queue: address, from: logStart }) => {
    const queue = queueName(address);
    const kept = stored.filter((one) => one.queue === queue && one.offset >= logStart);
    return { queue, node: 'master', logStart, entries: kept.map(({ offset, id }) => [offset, id]) };
  });
}

export function idsIn(logs: readonly FinalLog[]): string[] {
  return logs.flatMap(({ entries }) => entries.map(([, id]) => id));
}

/** One line with the number of anomalies of each type and its first example; null if there are none. */
export function summaryOf(anomalies: readonly Anomaly[]): string | null {
  const lines = [...new Set(anomalies.map(({ type }) => type))].flatMap((type) => {
    const all = anomalies.filter((one) => one.type === type);
    return all.slice(0, 1).map((first) => `${all.length} like ${describeAnomaly(first)}`);
  });
  return lines.length === 0 ? null : lines.join('\n');
}
