import { CheckerError } from '../errors.ts';
import type { HistoryRecord } from '../history/record.ts';

/** The value of a mark of the process `observer`, which reads queues directly. Times are milliseconds of the history. */
export interface Observation {
  readonly id: string;
  /** `visible`: how far the master's clock may be ahead, and how fast it may run. Default: it is exact. */
  readonly aheadMs?: number;
  readonly rate?: number;
  /** `kept`: when this copy entered its queue. */
  readonly since?: number;
  /** `kept`: the broker was not obliged to recognise this copy as a repetition. */
  readonly mayRepeat?: boolean;
}

/**
 * - `visible`: a consumer could read the message now.
 * - `kept`: a copy has entered a queue, and no promotion has discarded it. It stands in for a final log that retention has shortened.
 * - `waiting`: the message is still delayed at the end.
 */
export type ObservationKind = 'visible' | 'kept' | 'waiting';

/** @throws CheckerError OPERATION_INVALID */
export function observationsOf(
  marks: readonly HistoryRecord[],
  kind: ObservationKind,
): (Observation & Pick<HistoryRecord, 'index' | 'time'>)[] {
  return marks
    .filter(({ f }) => f === kind)
    .map(({ value, index, time }) => {
      const { id, aheadMs = 0, rate = 1, since = 0 } = (value ?? {}) as Record<string, unknown>;
      if (typeof id === 'string' && [aheadMs, rate, since].every((one) => typeof one === 'number'))
        return { ...(value as Observation), index, time };
      const text = `record ${index}: ${kind} must have an id, and numbers as aheadMs, rate and since`;
      throw new CheckerError('OPERATION_INVALID', text, { at: index });
    });
}
