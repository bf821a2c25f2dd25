import { ProtocolError } from '../../errors.ts';
import type { ExtFields } from '../../value/field.ts';

/** What the response to a send tells LedgerMQ's client about each of its messages. Other clients ignore these fields. */
export interface SendDetails {
  /** Null if all messages are in the queue that the response names. */
  readonly queueIds: readonly number[] | null;
}

export function encodeSendDetails({ queueIds }: SendDetails): Record<string, string> {
  return { ...(queueIds !== null && { queueIds: queueIds.join(',') }) };
}

/** @throws ProtocolError HEADER_INVALID */
export function decodeSendDetails({ queueIds }: ExtFields): SendDetails {
  if (queueIds !== undefined && !/^\d{1,9}(,\d{1,9})*$/.test(queueIds))
    throw new ProtocolError('HEADER_INVALID', 'queueIds is not a list of queue ids.', { field: 'queueIds' });
  return { queueIds: queueIds?.split(',').map(Number) ?? null };
}
