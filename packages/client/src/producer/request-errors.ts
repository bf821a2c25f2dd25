import {
  createRequest,
  DeadLetterFailure,
  decodeProperties,
  readRecord,
  RequestCode,
  type DeadRequest,
} from '@ledgermq/protocol';
import { DeadLetterException, MQClientException } from '../errors.ts';
import { requireSuccess, type BrokerRequests } from '../network/broker-requests.ts';

/** The caller waits for this, although its request has failed already. */
const READ_MS = 1_000;

export function duplicateRequest(topic: string): MQClientException {
  const text = `the request was not stored and gets no reply, because ${topic} has had a message with its deduplication key`;
  return new MQClientException('ERR_MQ_DUPLICATE', text, { outcome: 'rejected' });
}

/** @param error the text of the letter */
export function deadRequest({ group, reason }: DeadRequest, error: string | null): DeadLetterException {
  const text = `the request became a dead letter of ${group} (${reason})${error === null ? '' : `: ${error}`}`;
  return new DeadLetterException(text, { group, reason, error });
}

/** Reads the letter with the caller's own permissions. Null if that fails, or if the letter has no error. */
export async function errorOfLetter(
  requests: Pick<BrokerRequests, 'request'>,
  { brokerName, address }: DeadRequest,
): Promise<string | null> {
  const command = createRequest(RequestCode.VIEW_MESSAGE_BY_ID, { offset: String(address) });
  try {
    const { body } = requireSuccess(await requests.request(brokerName, command, { timeoutMs: READ_MS }));
    return decodeProperties(readRecord(body, 0).properties).get(DeadLetterFailure.ERROR) ?? null;
  } catch {
    return null;
  }
}
