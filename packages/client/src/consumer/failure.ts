import { format, inspect, types } from 'node:util';
import { failureText, throttleMsOf } from '@ledgermq/protocol';
import { identify, isError, MQError } from '../errors.ts';

/** Thrown by a handler for a message that no retry can process: it goes straight to the dead letters. */
export class UnrecoverableError extends Error {
  static {
    identify(this, 'UnrecoverableError');
  }

  override readonly name: string = 'UnrecoverableError';
}

/** Why a handler did not process its messages, and what happens to them next. */
export interface Failure {
  /** What it threw; null if it returned a request for another delivery. */
  readonly error: unknown;
  /** Time until the next delivery, ms; null: as the broker or the consumer is configured. */
  readonly retryAfterMs: number | null;
  /** No further delivery. */
  readonly final: boolean;
  /** It is final because the consumer has counted the attempts itself. */
  readonly exhausted?: boolean;
  /** The handler has exceeded `handlerTimeout`, and may still be running. */
  readonly timedOut?: boolean;
  /** The handler has returned `{ throttleFor }`: the attempt does not count, and the group pauses for `retryAfterMs`. */
  readonly throttles?: boolean;
}

const RETRIES: readonly unknown[] = ['RECONSUME_LATER', 'SUSPEND_CURRENT_QUEUE_A_MOMENT'];
const LIKE_RETRY_AFTER = /^retry[_-]?(after|in|delay|at)[_-]?(ms|millis|milliseconds|s|secs?|seconds)?$/i;
const LIKE_THROTTLE_FOR = /^throttle[_-]?(for)?[_-]?(ms|millis|milliseconds|s|secs?|seconds)?$/i;
const LIKE_RETRY = /^(retry|requeue|nack)$/;
/** Ten years, the highest `timerMaxDelaySec` of a broker. */
const RETRY_AFTER_MS_MAX = 315_360_000_000;

/** Null if the messages were processed. A result means success unless it requests a redelivery or shows that the work is not done. */
export function failureOfResult(result: unknown): Failure | null {
  if (RETRIES.includes(result)) return { error: null, retryAfterMs: null, final: false };
  if (typeof result === 'function' && types.isAsyncFunction(result))
    return failureOfError(
      new TypeError('the handler returned an async function, whose code has not run; call it'),
    );
  if (typeof result !== 'object' || result === null) return null;
  const throttle = 'throttleFor' in result ? throttleIn(result) : null;
  if (throttle !== null) return throttle;
  if (!('retryAfter' in result)) {
    const mistake = mistakeIn(result);
    return mistake === null ? null : { error: mistake, retryAfterMs: null, final: false };
  }
  const { retryAfter } = result;
  // A database row may have such a column. In other ambiguous cases, redelivering is safer than dropping the message.
  if (typeof retryAfter !== 'number' && hasOtherFields(result)) return null;
  if (typeof retryAfter === 'string')
    return failureOfError(new TypeError('the handler returned retryAfter as text; return a number of ms'));
  const isTime = typeof retryAfter === 'number' && !Number.isNaN(retryAfter);
  const retryAfterMs = isTime ? Math.min(Math.max(0, Math.round(retryAfter)), RETRY_AFTER_MS_MAX) : null;
  return { error: null, retryAfterMs, final: false };
}

/** What a result with the field `throttleFor` asks for. Null if that field means nothing in it. */
function throttleIn(result: {
  readonly throttleFor: unknown;
  readonly retryAfter?: unknown;
}): Failure | null {
  const { throttleFor, retryAfter } = result;
  const isTime = typeof throttleFor === 'number';
  if (!isTime && (hasOtherFields(result) || typeof retryAfter === 'number')) return null;
  if (typeof retryAfter === 'number')
    return failureOfError(
      new TypeError('the handler returned both retryAfter and throttleFor; return one of them'),
    );
  if (!isTime) {
    const what = typeof throttleFor === 'string' ? 'as text' : 'without a time';
    return failureOfError(new TypeError(`the handler returned throttleFor ${what}; return a number of ms`));
  }
  return {
    error: null,
    retryAfterMs: throttleMsOf(throttleFor),
    final: false,
    throttles: true,
  };
}

function hasOtherFields(result: object): boolean {
  return Object.keys(result).some((name) => name !== 'retryAfter' && name !== 'throttleFor');
}

/** A consumer that pulls can neither give a message back uncounted nor pause its group, so for it a throttle is a failure. */
export function withoutThrottle(failure: Failure): Failure {
  if (failure.throttles !== true) return failure;
  const error = new TypeError(
    'the handler returned throttleFor, which needs a Worker; this attempt counts as a failure',
  );
  return { error, retryAfterMs: failure.retryAfterMs, final: false };
}

/** Why this result of a handler cannot mean success; null if it can. */
function mistakeIn(result: object): Error | null {
  if (isError(result))
    return new TypeError('the handler returned an error; throw it instead', { cause: result });
  if (types.isGeneratorObject(result) || Reflect.get(result, Symbol.toStringTag) === 'Iterator Helper')
    return new TypeError(
      'the handler returned a generator or a lazy iterator, whose code has not run; use an async function',
    );
  if (Array.isArray(result)) {
    return result.some(isPromise)
      ? new TypeError(
          'the handler returned a list of promises, which nothing awaits; return Promise.all(list)',
        )
      : null;
  }
  // A row or a report may have such a field among others. Bytes would have a key for each of them.
  const [name = '', other] = ArrayBuffer.isView(result) ? [] : Object.keys(result);
  if (other !== undefined) return null;
  const value: unknown = Reflect.get(result, name) ?? null;
  if (LIKE_THROTTLE_FOR.test(name) && (typeof value === 'number' || value === true))
    return new TypeError(`the handler returned { ${name} }; return { throttleFor } with a time in ms`);
  return (LIKE_RETRY_AFTER.test(name) && value !== null) || (LIKE_RETRY.test(name) && value === true)
    ? new TypeError(`the handler returned { ${name} }; return { retryAfter } with a time in ms`)
    : null;
}

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

export function failureOfError(error: unknown): Failure {
  const isBadBody = error instanceof MQError && error.code === 'ERR_MQ_BAD_BODY';
  // Another copy of this package may have created it.
  const hasItsName = isError(error) && error.name === 'UnrecoverableError';
  const final = isBadBody || hasItsName || error instanceof UnrecoverableError;
  return { error, retryAfterMs: null, final };
}

/** Maximum number of error causes in a log entry. */
const CAUSES_MAX = 3;

/** For log entries: the stack of the error, and those of its causes, which often say more, as with `fetch`. */
export function textOfFailure({ error }: Failure): string {
  if (error === null) return 'the handler asked for another delivery';
  return withCauses(error).map(textOf).join('\ncaused by: ');
}

/** For a dead letter: the name and message of the error and its causes, without stacks. Null if nothing was thrown. */
export function summaryOfFailure({ error }: Failure): string | null {
  if (error === null) return null;
  return failureText(withCauses(error).map(summaryOf).join('; caused by '));
}

function withCauses(error: unknown): unknown[] {
  const all = [error];
  for (let cause = causeOf(error); cause !== undefined && all.length <= CAUSES_MAX; cause = causeOf(cause))
    all.push(cause);
  return all;
}

function summaryOf(error: unknown): string {
  if (typeof error === 'string') return error;
  return isError(error)
    ? format('%s: %s', error.name, error.message)
    : inspect(error, { depth: 0, breakLength: Infinity });
}

function textOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : inspect(error);
}

function causeOf(error: unknown): unknown {
  return isError(error) ? error.cause : undefined;
}
