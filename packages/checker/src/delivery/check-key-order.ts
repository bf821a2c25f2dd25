import type { History } from '../history/history.ts';
import { AnomalyList, type Anomaly } from '../log/anomaly.ts';
import { parseUnplacedSend } from '../log/unplaced-sends.ts';
import { deadLettersOf } from './check-promises.ts';
import { parseDelivery, type Delivery } from './delivery.ts';

/** When a message first reached a handler, and when it was finished. Infinity means never. */
interface Turn {
  readonly start: number;
  readonly end: number;
}

/** The rule `key-overtaken`: each message of a key that started before its predecessor was finished, with that predecessor. */
export function overtakings<T extends Turn>(series: readonly T[]): (readonly [earlier: T, later: T])[] {
  return series.flatMap((later, at) => {
    const earlier = series[at - 1];
    return earlier !== undefined && later.start < earlier.end ? [[earlier, later] as const] : [];
  });
}

/** @param series the messages of one key in their order, each with its deliveries in the order of their invocations */
export function checkSeries(
  series: readonly (readonly [id: string, deliveries: readonly Delivery[]])[],
  deadLetters: ReadonlySet<string>,
  anomalies: Pick<AnomalyList, 'add'>,
): void {
  const turns = series.map(([id, deliveries]) => {
    const calls = deliveries.map(({ operation }) => operation);
    const ends = calls.filter(
      (call) => call.outcome === 'ok' || (deadLetters.has(id) && call === calls.at(-1)),
    );
    return {
      id,
      calls,
      start: calls[0]?.invoked ?? Infinity,
      end: ends.reduce((first, { returned }) => Math.min(first, returned), Infinity),
    };
  });
  for (const [earlier, { id, calls, start }] of overtakings(turns)) {
    const text = `${id} was delivered before ${earlier.id} of the same key was consumed`;
    const pending = earlier.calls.findLast(({ invoked }) => invoked < start) ?? earlier.calls[0];
    anomalies.add('key-overtaken', () => text, [pending ?? null, calls[0] ?? null]);
  }
}

/**
 * Reports `key-overtaken` by the order of the sends, so also for a key that has moved to another queue or broker group. It covers
 * acknowledged sends with `{key, seq}` whose client chose the queue, and the groups that consume by key.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkKeyOrder(history: History): Anomaly[] {
  const sends = history.operations.flatMap((operation) => {
    const send = parseUnplacedSend(operation);
    return send?.effect === 'ok' && send.sequence !== null ? { id: send.id, ...send.sequence } : [];
  });
  const keys = Map.groupBy(
    sends.sort((one, other) => one.seq - other.seq),
    ({ producer }) => producer,
  );
  const keyed = history.operations
    .flatMap((one) => parseDelivery(one) ?? [])
    .filter(({ key }) => key !== null);
  return [...Map.groupBy(keyed, ({ group }) => group)].flatMap(([group, deliveries]) => {
    const anomalies = new AnomalyList(group);
    const byId = Map.groupBy(deliveries, ({ id }) => id);
    const dead = deadLettersOf(history, group);
    for (const series of keys.values())
      checkSeries(
        series.map(({ id }) => [id, byId.get(id) ?? []]),
        dead,
        anomalies,
      );
    return anomalies.verdict().anomalies;
  });
}
