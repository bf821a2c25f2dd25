import { invalidValue, type Operation } from '../history/operation.ts';
import { isCount } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';

const ACTIONS = ['ack', 'retry', 'release', 'extend', 'hold'] as const;

/** The receipt of a leased message, or its settlement. Times are milliseconds of the history. */
export interface LeaseOperation {
  readonly operation: Operation;
  readonly group: string;
  readonly id: string;
  /** The number of earlier deliveries that the broker has counted. */
  readonly times: number;
  /** Tells the deliveries of a message apart. Default: `times`. */
  readonly lease: number;
  readonly action: 'receive' | (typeof ACTIONS)[number];
  readonly at: number;
  /** When the message was first requested; null if that is not recorded. */
  readonly askedAt: number | null;
  /** If the operation succeeds, no other member may get the message before this time. */
  readonly until: number;
  /** How often the message may fail. */
  readonly attempts: number;
}

/**
 * Null unless it is a `receive`, `deliver` or `settle`.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function parseLeaseOperation(operation: Operation): LeaseOperation | null {
  const { f } = operation;
  if (f !== 'receive' && f !== 'deliver' && f !== 'settle') return null;
  const value = (operation.input ?? {}) as Record<string, unknown>;
  const numberIn = <T>(name: string, fallback: T): number | T => {
    const field = value[name];
    if (field === undefined || typeof field === 'number') return field ?? fallback;
    throw invalidValue(operation, `an object with a number as ${name}`);
  };
  const { group, id, ms = 0 } = value;
  const times = f === 'deliver' && !isCount(value['times']) ? 0 : value['times'];
  const action = f === 'settle' ? ACTIONS.find((one) => one === value['action']) : 'receive';
  if (
    typeof group !== 'string' ||
    typeof id !== 'string' ||
    !isCount(times) ||
    action === undefined ||
    !isCount(ms)
  )
    throw invalidValue(
      operation,
      f === 'settle' ? '{group, topic, id, times, action, ms}' : '{group, id, times}',
    );
  const at = operation.invokedAt / NS_PER_MS;
  return {
    operation,
    group,
    id,
    times,
    action,
    at,
    lease: numberIn('lease', times),
    askedAt: numberIn('askedAt', null),
    until: numberIn('until', action === 'receive' || action === 'ack' ? -Infinity : at + ms),
    attempts: numberIn('attempts', Infinity),
  };
}
