import { ProtocolError } from '../errors.ts';
import type { ExtFields } from '../value/field.ts';

/** RECALL_MESSAGE for the delayed messages of a topic that have a deduplication key. LedgerMQ only. */
export const RecallByKey = {
  /** The field of the request. */
  KEY: 'deduplicationKey',
  /** Stands in for the handle, so that a broker without this feature refuses the request with `HANDLE_INVALID`. */
  HANDLE: 'by-key',
  HANDLE_INVALID: 'recall handle is invalid',
  /** The fields of the response. */
  OUTCOME: 'outcome',
  /** When the message that the outcome describes was first stored, in ms since 1970; 0 if there is none. */
  STORED_AT: 'storedAt',
} as const;

const OUTCOMES = ['recalled', 'delivered', 'not-found', 'moved'] as const;

/** What became of the latest message with the key in one broker group. `moved`: another broker group has taken it over. */
export type KeyRecallOutcome = (typeof OUTCOMES)[number];

/** @throws ProtocolError if the response has none. */
export function readRecallOutcome(extFields: ExtFields): KeyRecallOutcome {
  const outcome = OUTCOMES.find((one) => one === extFields[RecallByKey.OUTCOME]);
  if (outcome === undefined) throw new ProtocolError('HEADER_INVALID', 'the recall has no known outcome');
  return outcome;
}
