import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import {
  asError,
  identify,
  MQError,
  MQBrokerException,
  MQClientException,
  RemotingConnectException,
} from '../errors.ts';
import { reasonInRemark, withReason } from '../network/failure-reason.ts';

export type MissingKind =
  | 'broker'
  | 'topic'
  | 'consumer group'
  | 'message'
  | 'dead letter'
  | 'user'
  | 'schedule';

/** What a call refers to does not exist. */
export class NotFoundError extends MQClientException {
  static {
    identify(this, 'NotFoundError');
  }

  override readonly name: string = 'MQClientException';
  readonly kind: MissingKind;
  /** The name or the id. */
  readonly subject: string;

  constructor(kind: MissingKind, subject: string, message: string = `the ${kind} ${subject} does not exist`) {
    super(kind === 'topic' ? 'ERR_MQ_NO_ROUTE' : 'ERR_MQ_BAD_OPTIONS', message, { outcome: 'rejected' });
    this.kind = kind;
    this.subject = subject;
  }
}

/** Each replica of a broker is unreachable, or says that it cannot serve a request now. */
export class NoResponseError extends RemotingConnectException {
  static {
    identify(this, 'NoResponseError');
  }

  override readonly name: string = 'RemotingConnectException';
}

/** The error for a call that needs broker groups that are down. */
export function groupsAreDown(text: string, brokerNames: readonly string[]): NoResponseError {
  return withReason(new NoResponseError(text, { outcome: 'unavailable' }), { type: 'waited', brokerNames });
}

/** The error for a response that is no success. */
export function refusalBy(
  brokerName: string,
  { code, remark }: Pick<RemotingCommand, 'code' | 'remark'>,
): MQBrokerException {
  const outcome = remark?.startsWith('[UNKNOWN_OUTCOME]') === true ? 'unknown' : 'rejected';
  const text = `${brokerName}: ${remark ?? `response code ${code}`}`;
  return withReason(new MQBrokerException(text, { outcome, responseCode: code }), reasonInRemark(remark));
}

/** The state of the cluster does not allow an operation. */
export function notPossible(text: string): MQBrokerException {
  return new MQBrokerException(text, { outcome: 'rejected' });
}

/** Whether a server has answered that it does not know a request. */
export function isUnknownRequest(error: unknown): boolean {
  return error instanceof MQError && error.responseCode === ResponseCode.REQUEST_CODE_NOT_SUPPORTED;
}

/** Why a question was not answered, for an operator. */
export function problemOf(error: unknown): string {
  return isUnknownRequest(error) ? 'it runs RocketMQ, which does not report this' : asError(error).message;
}
