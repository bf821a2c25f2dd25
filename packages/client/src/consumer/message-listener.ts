import type { MessageQueue } from '@ledgermq/protocol';
import type { MessageExt } from '../message/message-ext.ts';

/** Result of a listener for several messages. */
export type ConsumeStatus = 'CONSUME_SUCCESS' | 'RECONSUME_LATER';

/** Result of an orderly listener for several messages. */
export type ConsumeOrderlyStatus = 'SUCCESS' | 'SUSPEND_CURRENT_QUEUE_A_MOMENT';

/** Returned by a handler to have its message redelivered after this time. It counts as one of the redeliveries. */
export interface RetryAfter {
  /**
   * Time until the next delivery, ms, up to 24 days. A negative time counts as 0. With `NaN`, the delay is
   * the same as if the handler had thrown. RocketMQ brokers round it up to the next delay level.
   */
  readonly retryAfter: number;
}

/**
 * Returned by the handler of a `Worker` when a service tells it to slow down, as with HTTP status 429. The consumer group
 * pauses in this topic, on all its workers, and then gets the message again. That costs no retry and keeps the order.
 */
export interface ThrottleFor {
  /**
   * The length of the pause, ms. More than an hour counts as an hour. `NaN`, 0 and a negative time, as from a missing
   * `Retry-After` header, count as a second.
   */
  readonly throttleFor: number;
}

/** The context that a handler gets with its message. */
export interface ConsumeContext {
  /**
   * The queue that the message came from. With a `Consumer`, a retry can come from the retry queue of the
   * consumer group.
   */
  readonly messageQueue: MessageQueue;
  /**
   * A signal that tells the handler to stop, because its message will be delivered again. It is aborted after
   * `handlerTimeout`, when the lease was lost or the queue was assigned to another member, and when the grace
   * period of a shutdown is over. The handler's result is then ignored. Pass it to `fetch` and similar calls.
   */
  readonly signal: AbortSignal;
  /**
   * A signal that is aborted as soon as `shutdown` is called, so that a long-running handler can end early.
   * The handler's result still counts, so one that gives up must throw, for example with
   * `stopping.throwIfAborted()`.
   */
  readonly stopping: AbortSignal;
}

/**
 * Receives one message at a time. The message is processed when the handler returns or its promise resolves.
 * It is delivered again if the handler throws or returns `{ retryAfter }`, `'RECONSUME_LATER'` or
 * `'SUSPEND_CURRENT_QUEUE_A_MOMENT'`, and becomes a dead letter if the handler throws an `UnrecoverableError`.
 * Returning an `Error`, a generator or a list of promises is a failed attempt too.
 */
export type MessageHandler<T = Buffer> = (message: MessageExt<T>, context: ConsumeContext) => unknown;

/**
 * Receives up to `consumeMessageBatchMaxSize` messages of one topic. The result applies to all of them, and means the same as
 * that of a `MessageHandler`.
 */
export type MessageListenerConcurrently = (
  messages: readonly MessageExt[],
  context: ConsumeContext,
) => unknown;

/**
 * Receives the messages of each queue in order, for consumers with the option `orderly`. After a failure the queue waits, and the same
 * messages are passed again.
 */
export type MessageListenerOrderly = MessageListenerConcurrently;

/** Either kind of listener. */
export type MessageListener =
  | { readonly type: 'one'; readonly handle: MessageHandler }
  | { readonly type: 'batch'; readonly handle: MessageListenerConcurrently };
