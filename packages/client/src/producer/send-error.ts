import type { MessageQueue } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import { accessDenied } from '../network/access-denied.ts';
import {
  MQBrokerException,
  MQClientException,
  RemotingConnectException,
  RemotingTimeoutException,
  type MQError,
  type SendAttempt,
  type SendOutcome,
} from '../errors.ts';
import { withReason } from '../network/failure-reason.ts';
import { isTlsFailure, tlsException } from '../options/tls-option.ts';
import type { SendAnswer } from './send-answer.ts';

export interface FailedSend {
  readonly outcome: SendOutcome;
  /** The last failed attempts. */
  readonly attempts: readonly SendAttempt[];
  readonly failures: number;
  /** The producer was shut down meanwhile. */
  readonly shutDown: boolean;
}

/** The error for a failed send; `failure` is the last response or error, null if no broker was found. */
export function sendError(
  failure: SendAnswer | Error | null,
  { brokerName, queueId }: MessageQueue,
  { outcome, attempts, failures, shutDown }: FailedSend,
): MQError {
  const tries = `${failures} attempt${failures === 1 ? '' : 's'}`;
  const where = `${brokerName} queue ${queueId}`;
  if (shutDown) {
    return new MQClientException('ERR_MQ_SHUT_DOWN', 'the producer was shut down', { outcome, attempts });
  }
  if (failure === null) {
    return new RemotingTimeoutException(`no broker of ${where} responded in time`, { outcome, attempts });
  }
  if (!(failure instanceof Error) && failure.type !== 'stored') {
    if (failure.type === 'rejected' && failure.refusal !== undefined)
      return accessDenied(failure.refusal, { outcome, attempts });
    const message = `send to ${where} failed after ${tries}: ${failure.remark}`;
    return withReason(
      new MQBrokerException(message, { outcome, attempts, responseCode: failure.code }),
      failure.reason,
    );
  }
  if (isTlsFailure(failure) && outcome !== 'unknown')
    return tlsException(failure, attempts.at(-1)?.address ?? brokerName, attempts);
  const text = failure instanceof Error ? failure.message : 'no response';
  const message = `send to ${where} failed after ${tries}: ${text}`;
  const details = { outcome, attempts, cause: failure };
  return failure instanceof ConnectionError && failure.code === 'TIMEOUT'
    ? new RemotingTimeoutException(message, details)
    : new RemotingConnectException(message, details);
}
