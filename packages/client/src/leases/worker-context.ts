import { OUTPUT_TOPICS_MAX, STEP_OUTPUTS_MAX } from '@ledgermq/protocol';
import { CallContext } from '../consumer/call-context.ts';
import type { ConsumeContext } from '../consumer/message-listener.ts';
import type { MessageExt } from '../message/message-ext.ts';
import type { Topic } from '../message/topic.ts';
import {
  badMessage,
  type MessageInit,
  type OutgoingMessage,
  type ValueInit,
} from '../producer/outgoing-message.ts';
import { messageOf } from '../producer/typed-message.ts';
import { withInput } from './input-link.ts';
import type { Lease } from './lease.ts';

/** The context that the handler of a `Worker` gets with its message. */
export interface WorkerContext extends ConsumeContext {
  /**
   * Adds an output: a message that is stored when the handler has succeeded. `emit` itself sends nothing, and
   * the outputs of a handler that fails are dropped. If a broker refuses an output, the attempt has failed.
   *
   * The outputs and the acknowledgement of the handler's message are stored atomically, so a crash neither
   * loses nor repeats an output.
   *
   * In a cluster of several broker groups, the topic of an output needs queues in the broker group of the
   * handler's message, and only there if the output has a sharding key or a deduplication key. The option
   * `colocateWith` of `ensureTopic` arranges both. Otherwise the attempt fails and stores nothing, unless one
   * of the two topics has `oneBrokerGroup: false`. Such outputs are then sent just before the acknowledgement,
   * and remain stored if the attempt does not succeed.
   *
   * Throws an `MQClientException` with the code `ERR_MQ_BAD_MESSAGE` for an invalid message, after the
   * handler has ended, and beyond 256 outputs, 32 topics or 8 MiB in one call of the handler.
   */
  readonly emit: {
    (message: Omit<MessageInit, 'messageQueue'>): void;
    <T>(topic: Topic<unknown, T>, message: Omit<ValueInit<T>, 'messageQueue'>): void;
  };
}

/**
 * The function that a `Worker` calls for each message. It can send further messages with `context.emit`.
 *
 * The message is acknowledged when the handler returns or its promise resolves. It is retried if the handler
 * throws or returns `{ retryAfter }`, `'RECONSUME_LATER'` or `'SUSPEND_CURRENT_QUEUE_A_MOMENT'`. It becomes a
 * dead letter at once if the handler throws an `UnrecoverableError`. Returning an `Error`, a generator or a list
 * of promises is a failed attempt too. Returning `{ throttleFor }` pauses the group, and costs no retry.
 */
export type WorkerHandler<T = Buffer> = (message: MessageExt<T>, context: WorkerContext) => unknown;

/** Checks and encodes an output. It refuses any `options`, which only a JavaScript caller can pass. */
type OutputEncoder = (message: MessageInit, options: object) => OutgoingMessage;

const STEP_BYTES_MAX = 8 * 1024 * 1024;

export function bytesOf(outputs: readonly OutgoingMessage[]): number {
  return outputs.reduce((sum, { body, properties }) => sum + body.length + properties.length, 0);
}

/** The context of one handler call. It collects the call's outputs in its lease. */
export class StepContext extends CallContext implements WorkerContext {
  readonly #lease: Lease;
  readonly #encode: OutputEncoder;
  #hasEnded = false;

  constructor(lease: Lease, stopping: AbortSignal, encode: OutputEncoder) {
    super(lease, stopping);
    this.#lease = lease;
    this.#encode = encode;
  }

  /** The `emit` of this call, as a function that also works when it is taken out of the context. */
  get emit(): WorkerContext['emit'] {
    return <T>(first: MessageInit | Topic<unknown, T>, second?: ValueInit<T>, third?: object) => {
      const { message, options } = messageOf(first, second, third);
      this.#add(message, options);
    };
  }

  override end(): void {
    this.#hasEnded = true;
    super.end();
  }

  #add(message: MessageInit, options: object): void {
    if (this.#hasEnded) throw badMessage('emit was called after its handler had ended');
    if ((message.messageQueue ?? null) !== null) throw badMessage('an output cannot have a messageQueue');
    const encoded = withInput(this.#encode(message, options), this.#lease.message.msgId);
    const outputs = [...(this.#lease.outputs ?? []), encoded];
    if (
      outputs.length > STEP_OUTPUTS_MAX ||
      bytesOf(outputs) > STEP_BYTES_MAX ||
      (outputs.length > OUTPUT_TOPICS_MAX &&
        new Set(outputs.map(({ topic }) => topic)).size > OUTPUT_TOPICS_MAX)
    ) {
      throw badMessage(
        `a handler can emit ${STEP_OUTPUTS_MAX} messages, to ${OUTPUT_TOPICS_MAX} topics, of ${STEP_BYTES_MAX} bytes in all`,
      );
    }
    this.#lease.outputs = outputs;
  }
}
