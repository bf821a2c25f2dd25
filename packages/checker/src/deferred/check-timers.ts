import type { History } from '../history/history.ts';
import { type Operation, invalidValue } from '../history/operation.ts';
import type { AnomalyList } from '../log/anomaly.ts';
import { Appearances, type DeferredMessage } from './appearances.ts';
import { NS_PER_MS } from '../history/time-units.ts';

export interface TimerCheckOptions {
  /** Wall clock at time 0 of the history, in milliseconds since 1970. */
  readonly startedAt: number;
  /** How much the clocks of broker and client may differ, in milliseconds. */
  readonly toleranceMs?: number;
}

/** Upper bound for the drift between the wall clock and the monotonic clock of one machine during a run. */
const TOLERANCE_MS = 20;

/** A message that is to be delivered at a certain time or later. */
interface TimedMessage extends DeferredMessage {
  /** Milliseconds since 1970. */
  readonly due: number;
}

export interface TimerStatistics {
  readonly timers: number;
  /** Delay between due time and first delivery in milliseconds, in ascending order. */
  readonly lateMs: readonly number[];
}

/** @throws CheckerError OPERATION_INVALID */
function parseTimed(operation: Operation): TimedMessage | null {
  if (operation.f !== 'send-delayed' && operation.f !== 'transaction') return null;
  const { topic, id, due } = (operation.input ?? {}) as Record<string, unknown>;
  if (operation.f === 'transaction' && due === undefined) return null;
  if (typeof topic !== 'string' || typeof id !== 'string' || typeof due !== 'number' || due < 0)
    throw invalidValue(operation, '{topic, id, due}');
  return { operation, topic, id, due };
}

/**
 * Checks messages with a delivery time. The log checker reports those that are stored twice (`duplicate`).
 *
 * - `early-delivery`: received before it was due.
 * - `lost-timer`: acknowledged, but in no final log, although all timers were due in the end.
 * - `aborted-read`: stored, although its `recall` has succeeded.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkTimers(
  history: History,
  caughtUp: ReadonlySet<string>,
  { startedAt, toleranceMs = TOLERANCE_MS }: TimerCheckOptions,
  anomalies: AnomalyList,
): TimerStatistics {
  const timers = history.operations.map(parseTimed).filter((one) => one !== null);
  const appearances = new Appearances(
    timers.map(({ id }) => id),
    history,
  );
  const lateMs: number[] = [];
  const recalls = Map.groupBy(
    history.operations.filter(({ f, outcome }) => f === 'recall' && outcome !== 'fail'),
    recalledId,
  );
  for (const timer of timers) {
    const { operation, topic, id, due } = timer;
    const first = appearances.first(id);
    if (first !== null) {
      const { at, aheadMs = 0, rate = 1 } = first;
      const waitedMs = ((at - operation.invokedAt) / NS_PER_MS + aheadMs) * rate;
      const late = startedAt + operation.invokedAt / NS_PER_MS + waitedMs - due;
      lateMs.push(late);
      if (late < -toleranceMs) {
        anomalies.add(
          'early-delivery',
          () => `${id} was received ${Math.round(-late)} ms before it was due`,
          [operation, first.operation],
        );
      }
    }
    // Its decision says whether a transaction must arrive.
    if (operation.f === 'transaction') continue;
    appearances.checkCopies(timer, anomalies);
    const recall = recalls.get(id)?.find(({ outcome }) => outcome === 'ok');
    if (recall !== undefined && appearances.isStored(id))
      anomalies.add('aborted-read', () => `${id} was recalled, but entered its queue`, [operation, recall]);
    if (operation.outcome === 'ok' && !recalls.has(id) && caughtUp.has(topic) && appearances.isMissing(timer))
      anomalies.add('lost-timer', () => `${id} was acknowledged, but no replica has it`, [operation]);
  }
  return { timers: timers.length, lateMs: lateMs.sort((a, b) => a - b) };
}

function recalledId(operation: Operation): string {
  const { id } = (operation.input ?? {}) as Record<string, unknown>;
  if (typeof id !== 'string') throw invalidValue(operation, '{id}');
  return id;
}
