import { isRetryTopic, type MessageQueue } from '@ledgermq/protocol';
import type { MessageExt } from '../message/message-ext.ts';
import type { ConsumeOptions, Work } from './consume-work.ts';
import type { Delivery, MessageSource } from './delivery.ts';
import { ListenerCalls, type Call } from './listener-calls.ts';
import { OrderedMessages } from './ordered-messages.ts';
import { UnorderedMessages } from './unordered-messages.ts';

/** If this many calls have taken longer than this, in ms, the event loop gets a turn before the next ones. */
const SLICE_CALLS = 32;
const SLICE_MS_MAX = 10;

/**
 * Passes pulled messages to the listeners, with a limit for concurrent calls. The number of waiting messages is limited by the pull
 * loops, which pause when they have too many unfinished ones.
 */
export class ConsumeService {
  readonly #options: ConsumeOptions;
  readonly #calls: ListenerCalls;
  readonly #ordered: OrderedMessages;
  readonly #unordered: UnorderedMessages;
  /** In the order of their next calls. */
  readonly #ready: Work[] = [];
  #sliceCalls = 0;
  #sliceBeganAt = 0;
  #yielding = false;
  #pumping = false;
  #suspended = false;
  #stopped = false;

  constructor(options: ConsumeOptions) {
    this.#options = options;
    this.#calls = new ListenerCalls(options, () => this.#pump());
    const ports = {
      options,
      calls: this.#calls,
      batchSizeOf: (source: MessageSource, messages: readonly MessageExt[], from: number): number =>
        this.#batchSize(source, messages, from),
      ready: (work: Work): void => {
        this.#ready.push(work);
        this.#pump();
      },
    };
    this.#ordered = new OrderedMessages(ports);
    this.#unordered = new UnorderedMessages(ports);
  }

  deliver(delivery: Delivery): void {
    const { source, processQueue, messages, firstSlot } = delivery;
    if (!isRetryTopic(source.queue.topic)) {
      this.#add(delivery);
      return;
    }
    // A retry queue has messages of all subscriptions. Those of an ordered subscription are resent dead letters.
    let from = 0;
    for (const [at, message] of messages.entries()) {
      if (messages[at + 1]?.topic === message.topic) continue;
      this.#add({
        source,
        processQueue,
        messages: messages.slice(from, at + 1),
        firstSlot: firstSlot + from,
      });
      from = at + 1;
    }
  }

  /** Requires messages of one subscription. */
  #add(delivery: Delivery): void {
    const [first] = delivery.messages;
    if (first === undefined) return;
    const order = this.#options.orderOf(delivery.source, first);
    if (order === 'none') this.#unordered.add(delivery);
    else this.#ordered.add(delivery, order);
  }

  /** Pauses listener calls until `resume`. */
  suspend(): void {
    this.#suspended = true;
  }

  resume(): void {
    this.#suspended = false;
    this.#pump();
  }

  /** Stops listener calls permanently. Running calls are signalled to end. */
  stop(): void {
    this.#stopped = true;
    this.#ready.length = 0;
    this.#ordered.stop();
    this.#unordered.stop();
    this.#calls.stop();
  }

  /** Signals running calls to end. */
  announceStop(): void {
    this.#calls.stop();
  }

  /** Ends the calls for a queue, and resolves when the last one has ended; `catchUpMs` as in `OrderedMessages.close`. */
  async close(source: MessageSource, catchUpMs: number = 0): Promise<void> {
    await Promise.all([
      this.#ordered.close(source, this.#suspended ? 0 : catchUpMs),
      this.#unordered.close(source),
    ]);
  }

  /** Whether a call is still running for a queue that was closed. */
  isBusy(queue: MessageQueue): boolean {
    return this.#ordered.isBusy(queue);
  }

  /** Resolves to true when no call is running, or to false after `timeoutMs`. */
  idle(timeoutMs: number): Promise<boolean> {
    return this.#calls.idle(timeoutMs);
  }

  #pump(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    try {
      while (this.#calls.hasRoom && !this.#yielding && !this.#suspended && !this.#stopped) {
        const work = this.#ready[0];
        if (work === undefined) break;
        const call = work.next();
        if (call === null || call.ordered) this.#ready.shift();
        if (call !== null) this.#run(call);
      }
    } finally {
      this.#pumping = false;
    }
  }

  /** A handler can become slow within a large pull. Heartbeats, commits and lock renewals must not wait for its end. */
  #run(call: Call): void {
    const { clock } = this.#options;
    if (this.#sliceCalls === 0) this.#sliceBeganAt = clock.monotonic();
    this.#calls.run(call);
    this.#sliceCalls = (this.#sliceCalls + 1) % SLICE_CALLS;
    if (this.#sliceCalls > 0 || clock.monotonic() - this.#sliceBeganAt <= SLICE_MS_MAX) return;
    this.#yielding = true;
    clock.immediate(() => {
      this.#yielding = false;
      this.#pump();
    });
  }

  /** Number of messages for one call. */
  #batchSize(source: MessageSource, messages: readonly MessageExt[], from: number): number {
    const { listenerFor, consumeMessageBatchMaxSize } = this.#options;
    const first = messages[from];
    if (first === undefined) return 0;
    if (consumeMessageBatchMaxSize === 1 || listenerFor(source, first)?.type !== 'batch') return 1;
    const end = Math.min(messages.length, from + consumeMessageBatchMaxSize);
    let at = from + 1;
    const fits = (message: MessageExt): boolean =>
      message.topic === first.topic && listenerFor(source, message)?.type === 'batch';
    while (at < end && fits(messages[at] as MessageExt)) at += 1;
    return at - from;
  }
}
