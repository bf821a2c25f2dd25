import type { TimerHandle } from '@ledgermq/platform';
import { forgetChanges } from '../message/message-ext.ts';
import type { Call } from './listener-calls.ts';
import type { Work, WorkPorts } from './consume-work.ts';
import type { Delivery, MessageSource } from './delivery.ts';
import type { Failure } from './failure.ts';

interface Redelivery {
  readonly dueAt: number;
  readonly delivery: Delivery;
}

/** The calls for one queue. */
interface QueueCalls {
  /** Calls that have started and whose messages are neither finished nor sent back. */
  running: number;
  /** Set when no further calls may start. */
  closed: { readonly promise: Promise<void>; readonly resolve: () => void } | null;
}

/** Messages without an order. Failed ones are sent back to the broker, which delivers them again later. */
export class UnorderedMessages {
  readonly #ports: WorkPorts;
  /** Messages that could not be sent back, in the order of their due time, because the delay is constant. */
  readonly #later: Redelivery[] = [];
  readonly #queues: WeakMap<MessageSource, QueueCalls> = new WeakMap();
  #timer: TimerHandle | null = null;
  #stopped = false;

  constructor(ports: WorkPorts) {
    this.#ports = ports;
  }

  add(delivery: Delivery): void {
    const calls = this.#callsOf(delivery.source);
    let next = 0;
    const work: Work = {
      next: () => {
        const { source, processQueue, messages } = delivery;
        if (calls.closed !== null || !source.holds(processQueue)) return null;
        const from = next;
        const count = this.#ports.batchSizeOf(source, messages, from);
        next += count;
        return count === 0 ? null : this.#callFor(delivery, from, count, calls);
      },
    };
    this.#ports.ready(work);
  }

  /**
   * Starts no further calls for a queue. Resolves when the current ones have ended. Calls start in the order of their offsets, so
   * the offset to commit is then beyond all of them.
   */
  close(source: MessageSource): Promise<void> {
    const calls = this.#callsOf(source);
    if (calls.closed === null) {
      let resolve = (): void => undefined;
      const promise = new Promise<void>((done) => {
        resolve = done;
      });
      calls.closed = { promise, resolve };
    }
    if (calls.running === 0) calls.closed.resolve();
    return calls.closed.promise;
  }

  stop(): void {
    this.#stopped = true;
    this.#later.length = 0;
    if (this.#timer !== null) this.#ports.options.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #callsOf(source: MessageSource): QueueCalls {
    let calls = this.#queues.get(source);
    if (calls === undefined) {
      calls = { running: 0, closed: null };
      this.#queues.set(source, calls);
    }
    return calls;
  }

  #callFor(delivery: Delivery, from: number, count: number, calls: QueueCalls): Call {
    calls.running += 1;
    const { source, messages } = delivery;
    return {
      source,
      messages: messages.slice(from, from + count),
      ordered: false,
      ended: (failure) => {
        if (failure === null) this.#finish(delivery, from, count);
        const sending = failure === null ? null : this.#failed(delivery, from, count, failure);
        if (sending === null) callEnded(calls);
        // Occupies a slot, so that a failing listener cannot start an unlimited number of requests.
        else this.#ports.calls.occupy(sending.then(() => callEnded(calls)));
      },
    };
  }

  #finish({ source, processQueue, firstSlot }: Delivery, from: number, count: number): void {
    for (let i = from; i < from + count; i += 1) source.finish(processQueue, firstSlot + i);
  }

  /** Null if nothing is sent back. */
  #failed(delivery: Delivery, from: number, count: number, failure: Failure): Promise<unknown> | null {
    const { source, processQueue } = delivery;
    // If the queue was assigned to another member, that member continues from the committed offset.
    if (!source.holds(processQueue)) return null;
    if (this.#ports.options.sendBack === null) {
      this.#finish(delivery, from, count);
      return null;
    }
    const sends = Array.from({ length: count }, (_, i) => this.#sendBack(delivery, from + i, failure));
    return Promise.all(sends);
  }

  async #sendBack(delivery: Delivery, index: number, failure: Failure): Promise<void> {
    const { source, processQueue, messages, firstSlot } = delivery;
    const { logger, sendBack } = this.#ports.options;
    const message = messages[index];
    if (message === undefined) return;
    try {
      await sendBack?.(message, failure);
      source.finish(processQueue, firstSlot + index);
    } catch (error) {
      const { topic, msgId } = message;
      logger.warn({ topic, msgId, error: String(error) }, 'cannot send a message back to the broker');
      forgetChanges(message);
      this.#addLater({ source, processQueue, messages: [message], firstSlot: firstSlot + index });
    }
  }

  #addLater(delivery: Delivery): void {
    if (this.#stopped) return;
    const { clock, redeliveryMs } = this.#ports.options;
    this.#later.push({ dueAt: clock.monotonic() + redeliveryMs, delivery });
    this.#timer ??= clock.setTimer(redeliveryMs, () => this.#addDue());
  }

  #addDue(): void {
    this.#timer = null;
    const { clock } = this.#ports.options;
    const now = clock.monotonic();
    for (let first = this.#later[0]; first !== undefined; first = this.#later[0]) {
      // Timers may fire a fraction of a millisecond early.
      if (first.dueAt > now + 1) {
        this.#timer = clock.setTimer(first.dueAt - now, () => this.#addDue());
        return;
      }
      this.#later.shift();
      this.add(first.delivery);
    }
  }
}

function callEnded(calls: QueueCalls): void {
  calls.running -= 1;
  if (calls.running === 0) calls.closed?.resolve();
}
