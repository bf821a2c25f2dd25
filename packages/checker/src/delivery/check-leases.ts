import { groupBy } from '@ledgermq/platform/internal';
import type { History } from '../history/history.ts';
import { invalidValue, type Operation } from '../history/operation.ts';
import { isCount } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { AnomalyList } from '../log/anomaly.ts';
import { deadLettersOf } from './check-promises.ts';
import { committedOffsets, parseDelivery, type Delivery } from './delivery.ts';

/** How much the clocks of broker and client may drift apart during one lease, ms. */
const TOLERANCE_MS = 20;

/** `settle`: what a client asked the broker to do with the delivery that had this number of earlier ones (`times`). */
interface Settlement {
  readonly operation: Operation;
  readonly group: string;
  readonly id: string;
  readonly times: number;
  readonly action: 'ack' | 'retry' | 'extend';
  /** For how long no other member may get the message. */
  readonly ms: number;
}

/**
 * Checks what leases promise beyond delivery at least once. Returns the number of settlements.
 *
 * - `acknowledged-redelivered`: delivered after its acknowledgement had succeeded, or from below the offset at which the group
 *   changed over from pulling. If the result of the acknowledgement is `late`, its lease may have run out, and one delivery may be under way.
 * - `leased-early`: delivered before the time of a successful `retry` or `extend` had passed.
 * - `key-overtaken`: delivered before an earlier message with the same key had been consumed, or had failed for the last time.
 *
 * A delivery can reach its client later than the next delivery of the message reaches another one, so they are ordered by `times`.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkLeases(history: History, anomalies: AnomalyList): number {
  const { operations, marks } = history;
  const deliveries = operations.map(parseDelivery).filter((one) => one !== null);
  const byMessage = groupBy(deliveries, ({ group, id }) => `${group} ${id}`);
  const settlements = operations.map(parseSettlement).filter((one) => one !== null);
  for (const settlement of settlements) {
    if (settlement.operation.outcome !== 'ok') continue;
    const own = byMessage.get(`${settlement.group} ${settlement.id}`) ?? [];
    for (const delivery of own) checkAfter(settlement, delivery, delivery === own.at(-1), anomalies);
  }
  for (const { group, queue, offset, knownAt } of committedOffsets([], marks, 'changeover')) {
    for (const one of deliveries) {
      if (one.group !== group || one.queue !== queue || one.offset >= offset) continue;
      if (one.operation.invoked < knownAt) continue;
      const text = `${one.id} at offset ${one.offset} was delivered after a changeover at ${offset}`;
      anomalies.add('acknowledged-redelivered', () => text, [one.operation]);
    }
  }
  const keyed = deliveries.filter(({ key }) => key !== null);
  for (const ofKey of groupBy(keyed, ({ group, queue, key }) => `${group} ${queue} ${key}`).values())
    checkKey(ofKey, deadLettersOf(history, ofKey[0]?.group ?? ''), anomalies);
  return settlements.length;
}

function checkAfter(
  settlement: Settlement,
  delivery: Delivery,
  isLast: boolean,
  anomalies: AnomalyList,
): void {
  const { operation, id, times, action, ms } = settlement;
  const proof = [operation, delivery.operation];
  if (action === 'ack') {
    const isUnderWay = operation.output === 'late' && delivery.times > times && isLast;
    if (!isUnderWay && delivery.times >= times && delivery.operation.invoked > operation.returned)
      anomalies.add('acknowledged-redelivered', () => `${id} was delivered after its acknowledgement`, proof);
    return;
  }
  // A retry also succeeds if another member has acknowledged the message meanwhile.
  if (action === 'retry' && delivery.operation.invoked < operation.returned) return;
  const earlyMs = ms - (delivery.operation.invokedAt - operation.invokedAt) / NS_PER_MS;
  if (delivery.times > times && earlyMs > TOLERANCE_MS)
    anomalies.add('leased-early', () => `${id} was delivered again ${Math.round(earlyMs)} ms early`, proof);
}

/** @param deliveries of one key, in the order of their invocations. */
function checkKey(
  deliveries: readonly Delivery[],
  deadLetters: ReadonlySet<string>,
  anomalies: AnomalyList,
): void {
  const messages = [...groupBy(deliveries, ({ offset }) => String(offset))].sort(
    ([a], [b]) => Number(a) - Number(b),
  );
  for (const [at, [, [first]]] of messages.entries()) {
    const [, before = []] = messages[at - 1] ?? [];
    const last = before.at(-1);
    if (first === undefined || last === undefined) continue;
    const { invoked } = first.operation;
    if (before.some(({ operation }) => operation.outcome === 'ok' && operation.returned < invoked)) continue;
    if (deadLetters.has(last.id) && last.operation.returned < invoked) continue;
    const text = `${first.id} was delivered before ${last.id} of the same key was consumed`;
    anomalies.add('key-overtaken', () => text, [last.operation, first.operation]);
  }
}

/** @throws CheckerError OPERATION_INVALID */
function parseSettlement(operation: Operation): Settlement | null {
  if (operation.f !== 'settle') return null;
  const { group, id, times, action, ms = 0 } = (operation.input ?? {}) as Record<string, unknown>;
  const isAction = action === 'ack' || action === 'retry' || action === 'extend';
  if (typeof group !== 'string' || typeof id !== 'string' || !isCount(times) || !isAction || !isCount(ms))
    throw invalidValue(operation, '{group, topic, id, times, action, ms}');
  return { operation, group, id, times, action, ms };
}
