import { CheckerError } from '../errors.ts';
import type { Operation } from '../history/operation.ts';
import { isCount, type HistoryRecord } from '../history/record.ts';

/** One message passed to a listener. `ok`: consumed; `fail`: to be delivered again; `info`: the consumer died. */
export interface Delivery {
  readonly operation: Operation;
  readonly group: string;
  readonly client: string;
  /** A queue of the original topic, or of the group's retry topic. */
  readonly queue: string;
  readonly offset: number;
  readonly id: string;
  /** Number of earlier deliveries that the broker has counted. */
  readonly times: number;
  /** Null unless the group consumes it in the order of this key. */
  readonly key: string | null;
}

/**
 * The delivery that an operation describes; null if it is not a delivery.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function parseDelivery(operation: Operation): Delivery | null {
  if (operation.f !== 'deliver') return null;
  const { group, client, queue, offset, id, times, key } = (operation.input ?? {}) as Record<string, unknown>;
  const named = typeof group === 'string' && typeof queue === 'string' && typeof id === 'string';
  if (!named || typeof client !== 'string' || !isCount(offset))
    throw invalid(operation.invoked, 'deliver must have the value {group, client, queue, offset, id, times}');
  const counted = { times: isCount(times) ? times : 0, key: typeof key === 'string' ? key : null };
  return { operation, group, client, queue, offset, id, ...counted };
}

/** The consumer offset of a group in a queue, as read by a client outside the group. */
export interface CommittedOffset {
  readonly group: string;
  readonly queue: string;
  readonly offset: number;
  /** Index of the record at which it was known. */
  readonly knownAt: number;
  /** Null if it was read after the end of all operations. */
  readonly operation: Operation | null;
}

/**
 * Offsets from `query-offset` operations and from the marks with this name: `{group, queue, offset}`.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function committedOffsets(
  operations: readonly Operation[],
  marks: readonly HistoryRecord[],
  mark: 'final-offset' | 'changeover' = 'final-offset',
): CommittedOffset[] {
  const found: CommittedOffset[] = [];
  for (const operation of operations) {
    if (operation.f !== 'query-offset' || operation.outcome !== 'ok') continue;
    const { group, queue } = (operation.input ?? {}) as Record<string, unknown>;
    const { offset } = (operation.output ?? {}) as Record<string, unknown>;
    if (typeof group === 'string' && typeof queue === 'string' && isCount(offset))
      found.push({ group, queue, offset, knownAt: operation.returned, operation });
  }
  for (const { f, value, index } of marks) {
    if (f !== mark) continue;
    const { group, queue, offset } = (value ?? {}) as Record<string, unknown>;
    if (typeof group !== 'string' || typeof queue !== 'string' || !isCount(offset))
      throw invalid(index, `${mark} must have the value {group, queue, offset}`);
    found.push({ group, queue, offset, knownAt: index, operation: null });
  }
  return found;
}

function invalid(at: number, what: string): CheckerError {
  return new CheckerError('OPERATION_INVALID', `operation ${at}: ${what}`, { at });
}
