import { CheckerError } from '../errors.ts';
import type { History } from '../history/history.ts';
import type { Period } from '../history/period.ts';
import { deadLetterTopicOf, topicOf } from '../history/queue-name.ts';
import { isCount, type HistoryRecord } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { AnomalyList } from '../log/anomaly.ts';
import { parseDelivery, type Delivery } from './delivery.ts';
import { checkFates, type HandlerCall, type MessageFate } from './message-fate.ts';

/** The value of a mark `delivery-promise`. `retryMs` is the time for which a failed message may be withheld. */
interface Terms {
  readonly group: string;
  readonly topic: string;
  readonly attempts: number;
  readonly boundMs: number;
  readonly retryMs: number;
}

const OUTCOMES = { ok: 'consumed', fail: 'failed', info: 'interrupted' } as const;

/**
 * Applies `checkFates` to each group that has a mark `delivery-promise`. A message that never arrives is left to `checkDeliveries`.
 *
 * @param outages in milliseconds of the history
 * @throws CheckerError OPERATION_INVALID
 */
export function checkPromises(history: History, outages: readonly Period[], anomalies: AnomalyList): void {
  for (const terms of history.marks.filter(({ f }) => f === 'delivery-promise').map(parseTerms)) {
    const deliveries = history.operations
      .flatMap((one) => parseDelivery(one) ?? [])
      .filter(({ group }) => group === terms.group);
    const byId = Map.groupBy(deliveries, ({ id }) => id);
    const promise = { ...terms, outages, endedAt: (deliveries.at(-1)?.operation.invokedAt ?? 0) / NS_PER_MS };
    for (const { type, id, text } of checkFates(fatesOf(history, terms, byId), promise))
      anomalies.add(
        type,
        () => `${terms.group}: ${text}`,
        byId.get(id)?.map(({ operation }) => operation),
      );
  }
}

/** The ids of the dead letters of a group. */
export function deadLettersOf({ finalLogs }: History, group: string): ReadonlySet<string> {
  const logs = finalLogs.filter(({ queue }) => topicOf(queue) === deadLetterTopicOf(group));
  return new Set(logs.flatMap(({ entries }) => entries.map(([, id]) => id)));
}

function fatesOf(
  history: History,
  terms: Terms,
  byId: ReadonlyMap<string, readonly Delivery[]>,
): MessageFate[] {
  const dead = deadLettersOf(history, terms.group);
  const storedAt = new Map<unknown, number>();
  for (const { f, output, returnedAt } of history.operations)
    if (f === 'send' && Array.isArray(output)) storedAt.set(output[1], returnedAt / NS_PER_MS);
  const logs = history.finalLogs.filter(({ queue }) => topicOf(queue) === terms.topic);
  return [...new Set(logs.flatMap(({ entries }) => entries.map(([, id]) => id)))].flatMap((id) => {
    const deliveries = byId.get(id) ?? [];
    const [first] = deliveries;
    if (first === undefined && !dead.has(id)) return [];
    const calls = deliveries.map((delivery) => callOf(delivery, terms.retryMs));
    return {
      id,
      series: first === undefined || first.key === null ? null : `${first.queue} ${first.key}`,
      dueAt: storedAt.get(id) ?? calls[0]?.startedAt ?? Infinity,
      calls,
      deadAt: dead.has(id) ? (calls.at(-1)?.endedAt ?? 0) : null,
    };
  });
}

function callOf({ operation: { invokedAt, returnedAt, outcome } }: Delivery, retryMs: number): HandlerCall {
  return {
    startedAt: invokedAt / NS_PER_MS,
    endedAt: (outcome === 'info' ? invokedAt : returnedAt) / NS_PER_MS,
    outcome: OUTCOMES[outcome],
    restMs: outcome === 'ok' ? 0 : retryMs,
  };
}

function parseTerms({ value, index }: HistoryRecord): Terms {
  const { group, topic, attempts, boundMs, retryMs } = (value ?? {}) as Record<string, unknown>;
  if (
    typeof group === 'string' &&
    typeof topic === 'string' &&
    isCount(attempts) &&
    isCount(boundMs) &&
    isCount(retryMs)
  )
    return { group, topic, attempts, boundMs, retryMs };
  const text = `record ${index}: delivery-promise must have the value {group, topic, attempts, boundMs, retryMs}`;
  throw new CheckerError('OPERATION_INVALID', text, { at: index });
}
