import type { Clock } from '@ledgermq/platform';
import { ProtocolError, ResponseCode, unknownOutcomeRemark, type ResponseParts } from '@ledgermq/protocol';
import { DONE, refusalOf } from '../../service/common/refusal.ts';
import type { Done, NotDone, Refusal, RefusalReason } from '../../service/common/refusal.ts';
import type { RequestContext } from './request-context.ts';

/** The parts of a response, whose code is 0 by default, or a result of the service that has no data. */
export type Reply = (ResponseParts & { readonly code?: number }) | Done | NotDone;

/**
 * Codes to which clients react best: 14 makes them try another broker, 2 makes them slow down, 13 prevents producers
 * from retrying.
 */
const CODES: Readonly<Record<RefusalReason, number>> = {
  overloaded: ResponseCode.SYSTEM_BUSY,
  'table-full': ResponseCode.SYSTEM_BUSY,
  limit: ResponseCode.SYSTEM_BUSY,
  'too-many-transactions': ResponseCode.SYSTEM_BUSY,
  'transaction-ended': ResponseCode.SYSTEM_ERROR,
  'decision-late': ResponseCode.ILLEGAL_OPERATION,
  'disk-full': ResponseCode.SERVICE_NOT_AVAILABLE,
  starting: ResponseCode.SERVICE_NOT_AVAILABLE,
  stopping: ResponseCode.SERVICE_NOT_AVAILABLE,
  'topic-missing': ResponseCode.TOPIC_NOT_EXIST,
  // With this code, a sender that does not read the remark renews its route too.
  'key-moved': ResponseCode.TOPIC_NOT_EXIST,
  'keys-switching': ResponseCode.SERVICE_NOT_AVAILABLE,
  'held-up': ResponseCode.SERVICE_NOT_AVAILABLE,
  'group-missing': ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
  forbidden: ResponseCode.NO_PERMISSION,
  'parameter-illegal': ResponseCode.INVALID_PARAMETER,
  'message-illegal': ResponseCode.MESSAGE_ILLEGAL,
  'body-too-large': ResponseCode.MESSAGE_ILLEGAL,
  'properties-too-large': ResponseCode.MESSAGE_ILLEGAL,
  'message-type-unsupported': ResponseCode.MESSAGE_ILLEGAL,
  'too-large': ResponseCode.MESSAGE_ILLEGAL,
  'subscription-missing': ResponseCode.SUBSCRIPTION_NOT_EXIST,
  'subscription-outdated': ResponseCode.SUBSCRIPTION_NOT_LATEST,
  'subscription-illegal': ResponseCode.SUBSCRIPTION_PARSE_FAILED,
  'filter-unsupported': ResponseCode.SYSTEM_ERROR,
  'message-missing': ResponseCode.SYSTEM_ERROR,
  'slaves-missing': ResponseCode.SYSTEM_ERROR,
  'master-missing': ResponseCode.SYSTEM_ERROR,
  'too-late': ResponseCode.ILLEGAL_OPERATION,
  'needs-upgrade': ResponseCode.VERSION_NOT_SUPPORTED,
  'consumer-timeout': ResponseCode.CONSUME_MSG_TIMEOUT,
  'condition-failed': ResponseCode.ILLEGAL_OPERATION,
  invalid: ResponseCode.SYSTEM_ERROR,
  failed: ResponseCode.SYSTEM_ERROR,
};

export function responseCodeOf(reason: RefusalReason): number {
  return CODES[reason];
}

/**
 * Runs a part of a request. If it throws, the error becomes the response to this request. An error in a processor never
 * affects the connection or the process.
 */
export function guarded(context: RequestContext, run: () => void): void {
  try {
    run();
  } catch (error) {
    answerThrown(context, error);
  }
}

export function answerThrown(context: RequestContext, error: unknown): void {
  answerRefused(context, refusalOf(error));
}

/**
 * An exception is a rejection only while nothing was proposed, and bad input only if it is a `ProtocolError` at that time.
 * All other exceptions are bugs or disk failures, and are reported.
 */
function answerRefused(context: RequestContext, { reason, remark, thrown }: Refusal): void {
  const unknown = thrown !== undefined && context.mayHaveProposed;
  if (thrown !== undefined && (unknown || !(thrown.error instanceof ProtocolError)))
    context.report(thrown.error);
  if (unknown) context.respond(ResponseCode.SYSTEM_ERROR, { remark: unknownOutcomeRemark(remark) });
  else context.respond(CODES[reason], { remark });
}

export function answer(context: RequestContext, reply: Reply | Promise<Reply>): void {
  if ('then' in reply) {
    reply.then((later) => answer(context, later)).catch((error: unknown) => answerThrown(context, error));
  } else if (!('type' in reply)) context.respond(reply.code ?? ResponseCode.SUCCESS, reply);
  else if (reply.type === 'done') context.respond(ResponseCode.SUCCESS);
  else if (reply.type === 'refused') answerRefused(context, reply);
  else if (reply.type === 'not-master') context.retry();
  else context.respond(ResponseCode.SYSTEM_ERROR, { remark: unknownOutcomeRemark(reply.reason) });
}

/** The callback for an operation of the service. It responds with the result, which `encode` gets if it is a success. */
export function answering<Result extends { readonly type: string } = Done>(
  context: RequestContext,
  encode: (result: Result) => Reply | Promise<Reply> = () => DONE,
): (result: Result | NotDone) => void {
  return (result) => answer(context, isNotDone(result) ? result : encode(result));
}

function isNotDone(result: { readonly type: string }): result is NotDone {
  return result.type === 'refused' || result.type === 'not-master' || result.type === 'unknown';
}

/** For a long reply. Wherever `steps` yields, it continues in the next event-loop iteration. */
export function answerInTurns(
  clock: Pick<Clock, 'immediate'>,
  context: RequestContext,
  steps: Iterator<void, Reply>,
): void {
  guarded(context, () => {
    const step = steps.next();
    if (step.done === true) answer(context, step.value);
    else clock.immediate(() => answerInTurns(clock, context, steps));
  });
}
