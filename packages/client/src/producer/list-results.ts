import { MQError } from '../errors.ts';
import type { SendResult } from './pending-send.ts';

/** The error of `send` for a list. It has the class, code and message of the first message that failed. */
export interface SendListError extends MQError {
  /** The number of messages that are certainly stored. */
  readonly stored: number;
  /** What happened to each message, in the order of the list, as `Promise.allSettled` reports it. */
  readonly results: readonly PromiseSettledResult<SendResult>[];
}

/** Waits for all sends of a list. If one fails, the `outcome` of the error is `unknown` unless no message can be stored. */
export async function listResults(sends: readonly Promise<SendResult>[]): Promise<SendResult[]> {
  try {
    return await Promise.all(sends);
  } catch (first) {
    const results = await Promise.allSettled(sends);
    if (!(first instanceof MQError)) {
      // It may be the application's own, as from a selector, so it keeps its identity and its fields.
      if (first instanceof Error && !Object.keys(first).includes('results'))
        Reflect.defineProperty(first, 'results', { value: results, configurable: true });
      throw first;
    }
    const outcome = results.some(mayBeStored) ? 'unknown' : first.outcome;
    const stored = results.filter(({ status }) => status === 'fulfilled').length;
    // A copy, because all sends of a frame share one error, also those of other calls.
    const error = new Error(first.message, 'cause' in first ? { cause: first.cause } : {});
    Object.setPrototypeOf(error, Object.getPrototypeOf(first) as object);
    // Not enumerable, so that logging the error does not print the whole list.
    Object.defineProperty(error, 'results', { value: results });
    throw Object.assign(error, first, { outcome, stored, stack: first.stack });
  }
}

function mayBeStored(result: PromiseSettledResult<SendResult>): boolean {
  return (
    result.status === 'fulfilled' || (result.reason instanceof MQError && result.reason.outcome === 'unknown')
  );
}
