import { ProtocolError } from '../../errors.ts';
import type { ExtFields } from '../../value/field.ts';

/**
 * The queue offset of a duplicate whose key was copied from another broker group, which has its first message.
 */
export const OFFSET_ELSEWHERE: number = 2 ** 48 - 1;

/** What the response to a send tells LedgerMQ's client about each of its messages. Other clients ignore these fields. */
export interface SendDetails {
  /** Null if all messages are in the queue that the response names. */
  readonly queueIds: readonly number[] | null;
  /** Whether another message had its deduplication key first. Null if no key was looked up. */
  readonly duplicates: readonly boolean[] | null;
}

export function encodeSendDetails({ queueIds, duplicates }: SendDetails): Record<string, string> {
  return {
    ...(duplicates !== null && { duplicates: duplicates.map(Number).join('') }),
    ...(queueIds !== null && { queueIds: queueIds.join(',') }),
  };
}

/** @throws ProtocolError HEADER_INVALID */
export function decodeSendDetails({ queueIds, duplicates }: ExtFields): SendDetails {
  if (queueIds !== undefined && !/^\d{1,9}(,\d{1,9})*$/.test(queueIds))
    throw new ProtocolError('HEADER_INVALID', 'queueIds is not a list of queue ids.', { field: 'queueIds' });
  return {
    queueIds: queueIds?.split(',').map(Number) ?? null,
    duplicates: duplicates?.split('').map((flag) => flag === '1') ?? null,
  };
}
