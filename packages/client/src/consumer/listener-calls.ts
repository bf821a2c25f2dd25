import { atDeadline, type Clock, type TimerHandle } from '@ledgermq/platform';
import { decompressedBytes, type MessageExt } from '../message/message-ext.ts';
import type { CallbackScope } from '../options/callback-scope.ts';
import type { Logger } from '../options/config.ts';
import { inTraceOf, isObserved, observe, type OpenTelemetry } from '../options/telemetry.ts';
import type { ConsumeCode, MessageTrace } from '../trace/message-trace.ts';
import { reasonOf } from '../network/failure-reason.ts';
import { CallContext } from './call-context.ts';
import type { CallSource } from './delivery.ts';
import {
  failureOfError,
  failureOfResult,
  isPromise,
  textOfFailure,
  withoutThrottle,
  type Failure,
} from './failure.ts';
import type { MessageListener } from './message-listener.ts';
import { MissingRequesters, type WaitingRequest } from './missing-requesters.ts';

/** Messages that are passed to a listener together. */
export interface Call {
  readonly source: CallSource;
  /** At least one, all of one topic. */
  readonly messages: readonly MessageExt[];
  /** Other messages must wait until the listener has really ended, even after a timeout. */
  readonly ordered: boolean;
  /** Whether the listener may return `{ throttleFor }`. Default false. */
  readonly mayThrottle?: boolean;
  /** For a listener that gets more than a `CallContext`. */
  createContext?(stopping: AbortSignal): CallContext;
  /** Called exactly once, with null if the messages are processed. */
  ended(failure: Failure | null): void;
}

export interface ListenerCallsOptions {
  /** Maximum number of slots, which are used by listener calls and by failed messages that are being sent back. */
  readonly concurrency: number;
  /** Time after which a call counts as failed, ms; `Infinity`: never. */
  readonly handlerTimeout: number;
  /** Null if there is none. */
  readonly listenerFor: (source: CallSource, message: MessageExt) => MessageListener | null;
  readonly consumerGroup: string;
  readonly openTelemetry: OpenTelemetry | null;
  /** Null if calls are not recorded. */
  readonly trace: () => MessageTrace | null;
  readonly logger: Logger;
  readonly callbacks: CallbackScope;
  readonly clock: Clock;
}

interface RunningCall {
  readonly call: Call;
  readonly startedAt: number;
  /** Running time at which the next warning is logged. */
  warnMs: number;
  /** Cancels its `handlerTimeout`. */
  stopTimer: (() => void) | null;
}

type Ending = (failure: Failure | null) => void;
/** Adds the result of a call to the message trace. */
type Recording = (code: ConsumeCode) => void;

/** The name of the error after `handlerTimeout`, as with `AbortSignal.timeout`. */
const TIMEOUT = 'TimeoutError';
/** Running time of a call after which a warning is logged; it is repeated whenever the running time doubles. */
const LONG_CALL_MS = 60_000;
/** Interval for finding such calls. */
const LOOK_MS = 10_000;
/** No further call begins while the running ones have this many decompressed bytes. */
const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;

/**
 * Calls listeners and monitors long-running calls. A synchronous listener is done when it returns, so it needs no promise and
 * never occupies a slot.
 */
export class ListenerCalls {
  readonly #options: ListenerCallsOptions;
  readonly #onRoom: () => void;
  readonly #running: Set<RunningCall> = new Set();
  readonly #stopping: AbortController = new AbortController();
  /** What the listeners of observed calls have returned, because the tracing channel wraps it. */
  readonly #returned: WeakMap<CallContext, unknown> = new WeakMap();
  readonly #requesters: MissingRequesters;
  #places = 0;
  #decompressedBytes = 0;
  #timer: TimerHandle | null = null;
  #idleWaiters: (() => void)[] = [];

  /** @param onRoom called when a slot has become free. */
  constructor(options: ListenerCallsOptions, onRoom: () => void) {
    this.#options = options;
    this.#onRoom = onRoom;
    this.#requesters = new MissingRequesters(options.clock);
  }

  get hasRoom(): boolean {
    return this.#places < this.#options.concurrency && this.hasMemory;
  }

  get hasMemory(): boolean {
    return this.#decompressedBytes < DECOMPRESSED_BYTES_MAX;
  }

  run(call: Call): void {
    const { signal } = this.#stopping;
    const context = call.createContext?.(signal) ?? new CallContext(call.source, signal);
    const record = this.#options.trace()?.consuming(call.messages) ?? null;
    let result: unknown;
    try {
      result = this.#options.callbacks.run(() => this.#invoke(call, context));
    } catch (error) {
      context.end();
      this.#end(call, failureOfError(error), record);
      return;
    }
    if (isPromise(result)) {
      this.#await(call, context, result, record);
    } else {
      context.end();
      this.#end(call, failureOfResult(result), record);
    }
  }

  /** Occupies a slot until the promise, which must not reject, has resolved. */
  occupy(work: Promise<unknown>): void {
    this.#places += 1;
    void work.then(() => this.#release());
  }

  /** Signals running listeners to stop. */
  stop(): void {
    this.#stopping.abort();
    if (this.#running.size === 0) this.#stopLooking();
  }

  /** No longer watches the calls that are still running, so that its timers do not keep the process alive. */
  abandon(): void {
    for (const { stopTimer } of this.#running) stopTimer?.();
    this.#stopLooking();
  }

  /** Resolves to true when no slot is occupied, or to false after `timeoutMs`. */
  idle(timeoutMs: number): Promise<boolean> {
    if (this.#places === 0) return Promise.resolve(true);
    return new Promise((resolve) => {
      const { clock } = this.#options;
      const stopTimer = atDeadline(clock, clock.monotonic() + timeoutMs, () => resolve(false));
      this.#idleWaiters.push(() => {
        stopTimer();
        resolve(true);
      });
    });
  }

  #invoke(call: Call, context: CallContext): unknown {
    const first = call.messages[0] as MessageExt;
    const waiting = call.messages.length === 1 ? this.#requesters.get(first) : undefined;
    if (waiting !== undefined) return this.#invokeIfBack(waiting, call, context);
    const listener = this.#options.listenerFor(call.source, first);
    if (listener === null) throw new Error(`no listener for the topic ${first.topic}`);
    if (this.#options.openTelemetry === null && !isObserved('process'))
      return handle(listener, call.messages, context);
    return this.#invokeObserved(listener, call, context);
  }

  /** Fails as the last call did, without repeating its work, while the requester is missing. */
  async #invokeIfBack(waiting: WaitingRequest, call: Call, context: CallContext): Promise<unknown> {
    await waiting.probe();
    context.signal.throwIfAborted();
    this.#requesters.delete(call.messages[0] as MessageExt);
    return this.#invoke(call, context);
  }

  #invokeObserved(listener: MessageListener, { source, messages }: Call, context: CallContext): unknown {
    const first = messages[0] as MessageExt;
    const run = (): unknown => {
      const result = handle(listener, messages, context);
      this.#returned.set(context, result);
      return result;
    };
    const { openTelemetry, consumerGroup } = this.#options;
    const traced = openTelemetry === null ? run : () => inTraceOf(openTelemetry, first.properties, run);
    if (!isObserved('process')) return traced();
    const event = { messages, messageQueue: source.queue, consumerGroup };
    return observe('process', event, async () => traced());
  }

  #await(call: Call, context: CallContext, result: PromiseLike<unknown>, record: Recording | null): void {
    const { clock, handlerTimeout } = this.#options;
    const running: RunningCall = {
      call,
      startedAt: clock.monotonic(),
      warnMs: LONG_CALL_MS,
      stopTimer: null,
    };
    // Also those that the listener reads only later.
    const bytes = call.messages.reduce((sum, message) => sum + decompressedBytes(message), 0);
    this.#decompressedBytes += bytes;
    this.#running.add(running);
    this.#places += 1;
    this.#timer ??= clock.setTimer(LOOK_MS, () => this.#look());
    let hasEnded = false;
    let timedOut: Failure | null = null;
    const endOnce: Ending = (failure) => {
      if (hasEnded) return;
      hasEnded = true;
      this.#decompressedBytes -= bytes;
      this.#end(call, failure, record);
      this.#release();
    };
    running.stopTimer = atDeadline(clock, running.startedAt + handlerTimeout, () => {
      const text = `the handler did not end within ${handlerTimeout} ms (handlerTimeout)`;
      const error = new DOMException(text, TIMEOUT);
      timedOut = { ...failureOfError(error), timedOut: true };
      context.abort(error);
      if (!call.ordered) endOnce(timedOut);
    });
    const settle: Ending = (failure) => {
      running.stopTimer?.();
      context.end();
      this.#running.delete(running);
      if (this.#running.size === 0 && this.#stopping.signal.aborted) this.#stopLooking();
      // A handler may return without having done its work when its signal is aborted.
      endOnce(timedOut ?? failure);
    };
    Promise.resolve(result).then(
      (value) => settle(failureOfResult(value)),
      (error: unknown) =>
        settle(this.#failureOfRejection(call, error, this.#returned.get(context) ?? result)),
    );
  }

  /**
   * A handler that has returned the promise of `reply` has done all its work, even if the requester is missing. Any other may have had more to
   * do, or have undone its work, so its reply is dropped and its message is retried. The other messages of a batch need their retry anyway.
   */
  #failureOfRejection(call: Call, error: unknown, returned: unknown): Failure | null {
    const failure = failureOfError(error);
    const reason = reasonOf(error);
    if (reason?.type !== 'requester-gone') return failure;
    if (reason.reply === null || reason.reply.promise() !== returned) {
      const [message] = call.messages as [MessageExt];
      const final = call.messages.length === 1 && this.#requesters.giveUp(message, reason);
      return { ...failure, final };
    }
    reason.reply.offerAgain();
    this.#options.logger.info(detailsOf(call), 'the requester of a reply is gone');
    return null;
  }

  #end(call: Call, result: Failure | null, record: Recording | null): void {
    const failure = result === null || call.mayThrottle === true ? result : withoutThrottle(result);
    record?.(codeOf(failure));
    if (failure !== null) {
      const { logger } = this.#options;
      const details = detailsOf(call);
      if (failure.throttles === true)
        logger.info(
          { ...details, ms: failure.retryAfterMs },
          'a message handler throttled its consumer group',
        );
      else if (failure.error === null) logger.info(details, 'a message handler asked for another delivery');
      else logger.warn({ ...details, error: textOfFailure(failure) }, 'a message handler failed');
    }
    call.ended(failure);
  }

  #release(): void {
    this.#places -= 1;
    this.#onRoom();
    if (this.#places > 0) return;
    for (const waiter of this.#idleWaiters.splice(0)) waiter();
  }

  #look(): void {
    const { clock, logger } = this.#options;
    this.#timer = this.#running.size === 0 ? null : clock.setTimer(LOOK_MS, () => this.#look());
    const now = clock.monotonic();
    for (const running of this.#running) {
      const ms = Math.round(now - running.startedAt);
      if (ms < running.warnMs) continue;
      running.warnMs *= 2;
      logger.warn({ ...detailsOf(running.call), ms }, 'a message handler is still running');
    }
  }

  #stopLooking(): void {
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

function handle(listener: MessageListener, messages: readonly MessageExt[], context: CallContext): unknown {
  return listener.type === 'one'
    ? listener.handle(messages[0] as MessageExt, context)
    : listener.handle(messages, context);
}

function codeOf(failure: Failure | null): ConsumeCode {
  if (failure === null) return 'success';
  if (failure.error === null) return 'failed';
  return failure.error instanceof DOMException && failure.error.name === TIMEOUT ? 'timeout' : 'exception';
}

/** For log entries. */
export function messageDetails(message: MessageExt): object {
  const { topic, msgId, keys, reconsumeTimes } = message;
  return { topic, msgId, keys, attempt: reconsumeTimes + 1 };
}

function detailsOf({ source, messages }: Call): object {
  const [first] = messages;
  const { brokerName, queueId } = source.queue;
  const count = messages.length === 1 ? {} : { messages: messages.length };
  return { ...(first && messageDetails(first)), ...count, queue: `${brokerName} ${queueId}` };
}
