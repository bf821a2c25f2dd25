import type { FinalLog } from '../history/final-log.ts';
import type { Operation } from '../history/operation.ts';
import { AnomalyList, type AnomalyType, type AnomalyVerdict } from '../log/anomaly.ts';
import { parseConsumeCall, type ConsumeCall } from './consume-call.ts';

export interface OrderCheckOptions {
  /** Number of failed calls after which consumers give up on a message and continue; default: never. */
  readonly attemptsMax?: number;
  /** Anomalies that are counted but do not make the result invalid. */
  readonly allowed?: readonly AnomalyType[];
}

/** The result for one queue and consumer group. */
export interface OrderVerdict extends AnomalyVerdict {
  readonly group: string;
  readonly queue: string;
  readonly calls: number;
  /** Number of clients that consumed the queue. */
  readonly members: number;
}

export interface OrderCheckResult {
  readonly valid: boolean;
  readonly queues: readonly OrderVerdict[];
}

/**
 * Checks orderly consumption, queue by queue:
 *
 * - `consumed-at-once`: a call began before an earlier one had ended.
 * - `consumed-past`: a call began past a message that no call had finished. Consumers may go back and repeat messages, but they must
 *   not skip any. Messages that retention has deleted are excepted, and another client may begin after any finished message: its
 *   offset commit may have arrived late.
 *
 * An `ok` call has finished its messages; a `fail` call has not: the listener suspended the queue, or its process died. The end of an
 * operation with an unknown outcome is not known, so no other call for the queue may follow.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkConsumeOrder(
  operations: readonly Operation[],
  finalLogs: readonly FinalLog[] = [],
  options: OrderCheckOptions = {},
): OrderCheckResult {
  const starts = new Map<string, number>();
  for (const { queue, logStart } of finalLogs) starts.set(queue, Math.max(starts.get(queue) ?? 0, logStart));
  const parsed = operations.map(parseConsumeCall).filter((call) => call !== null);
  const calls = Map.groupBy(parsed, ({ group, queue }) => `${group}\n${queue}`);
  const queues = [...calls.values()].map((one) => checkQueue(one, starts, options));
  return { valid: queues.every(({ valid }) => valid), queues };
}

/** `calls` are in the order of their invocation. */
function checkQueue(
  calls: readonly ConsumeCall[],
  starts: ReadonlyMap<string, number>,
  { attemptsMax = Infinity, allowed = [] }: OrderCheckOptions,
): OrderVerdict {
  const [{ group, queue } = { group: '', queue: '' }] = calls;
  const anomalies = new AnomalyList(queue);
  /** The earlier call that ended last. */
  let latest: ConsumeCall | null = null;
  let previous: ConsumeCall | null = null;
  /** First offset that no call has finished, as of the last call. */
  let next = Infinity;
  /** The messages from that of the first call up to `reached` are finished. */
  const begun = calls[0]?.first ?? 0;
  let reached = 0;
  let attempts = 0;
  for (const call of calls) {
    const { operation, client, first, last } = call;
    if (latest !== null && latest.operation.returned > operation.invoked) {
      const other = latest;
      anomalies.add(
        'consumed-at-once',
        () => `${group}: ${client} got ${first} while ${other.client} was still consuming ${other.first}`,
        [other.operation, operation],
      );
    }
    const resumes = previous?.client !== client && begun <= next && first <= reached;
    if (first > next && !resumes && first > (starts.get(queue) ?? 0)) {
      const skipped = next;
      anomalies.add(
        'consumed-past',
        () => `${group}: ${client} got ${first} before ${skipped} was finished`,
        [previous?.operation ?? null, operation],
      );
    }
    attempts = previous !== null && previous.first === first && previous.last === last ? attempts + 1 : 1;
    next = operation.outcome === 'ok' || attempts >= attemptsMax ? last + 1 : first;
    reached = Math.max(reached, next);
    if (latest === null || operation.returned >= latest.operation.returned) latest = call;
    previous = call;
  }
  const members = new Set(calls.map(({ client }) => client)).size;
  return { group, queue, calls: calls.length, members, ...anomalies.verdict(allowed) };
}
