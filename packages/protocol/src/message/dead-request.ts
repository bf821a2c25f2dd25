import { readOffset, readText, type ExtFields } from '../value/field.ts';
import type { DeadLetterReason } from './dead-letter-failure.ts';

/** A requester whose correlation id begins with this understands a `DeadRequest`. Any other would take it for a reply. */
export const WANTS_FAILURES = 'LEDGERMQ-';

/**
 * Says that a request has become a dead letter. A broker sends it in place of a reply, as PUSH_REPLY_MESSAGE_TO_CLIENT. It lacks the
 * consumer's error: the requester reads that from the letter, if it is allowed to. LedgerMQ only.
 */
export interface DeadRequest {
  readonly correlationId: string;
  /** Where the consumer group has received the request. */
  readonly topic: string;
  readonly group: string;
  readonly reason: DeadLetterReason;
  /** The broker group and the log address of the letter. */
  readonly brokerName: string;
  readonly address: number;
  /** False while another consumer group may still reply. */
  readonly isFinal: boolean;
}

export function encodeDeadRequest(notice: DeadRequest): Record<string, string> {
  const { correlationId: deadRequest, topic, group, reason, brokerName: letterBroker } = notice;
  const [offset, final] = [String(notice.address), String(notice.isFinal)];
  return { deadRequest, topic, group, reason, letterBroker, offset, final };
}

/** Null for a reply. */
export function decodeDeadRequest(extFields: ExtFields): DeadRequest | null {
  const correlationId = extFields['deadRequest'];
  if (correlationId === undefined) return null;
  return {
    correlationId,
    topic: readText(extFields, 'topic'),
    group: readText(extFields, 'group'),
    reason: extFields['reason'] === 'rejected' ? 'rejected' : 'exhausted',
    brokerName: readText(extFields, 'letterBroker'),
    address: readOffset(extFields, 'offset'),
    isFinal: extFields['final'] === 'true',
  };
}
