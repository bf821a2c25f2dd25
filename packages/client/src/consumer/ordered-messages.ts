import type { TimerHandle } from '@ledgermq/platform';
import { isRetryTopic, type MessageQueue } from '@ledgermq/protocol';
import { countRetry, forgetChanges, type MessageExt } from '../message/message-ext.ts';
import { queueKey } from '../network/message-queue.ts';
import type { Work, WorkPorts } from './consume-work.ts';
import type { Delivery, MessageSource } from './delivery.ts';
import type { Failure } from './failure.ts';
import type { Call } from './listener-calls.ts';
import type { ProcessQueue } from './process-queue.ts';

interface Item {
  readonly message: MessageExt;
  readonly processQueue: ProcessQueue;
  readonly slot: number;
}

/** The unfinished messages of one queue. */
interface QueueWork {
  /** By sharding key, or a single one; in a retry queue also by topic. Those without messages are removed. */
  readonly lanes: Map<string, Lane>;
  /** The latest message that was passed to a listener. */
  lastStarted: Item | null;
  /** Set when the queue takes no further messages. */
  closed: (() => void) | null;
  closing: Promise<void> | null;
  /** Ends the time for overtaken messages. */
  catchUp: TimerHandle | null;
}

const WHOLE_QUEUE = 'queue';
/**
 * Redeliveries of a resent dead letter unless `maxReconsumeTimes` is set. All subscriptions share the retry queue, and a message
 * that never finishes would stop it.
 */
const RESENT_RECONSUME_TIMES_MAX = 16;

/**
 * Messages that are passed to the listeners one call after the other: all those of a queue, or those with the same sharding key.
 * After a failure they wait, and the same messages are passed again. Others are consumed concurrently.
 */
export class OrderedMessages {
  readonly #ports: WorkPorts;
  readonly #queues: Map<MessageSource, QueueWork> = new Map();

  constructor(ports: WorkPorts) {
    this.#ports = ports;
  }

  add({ source, processQueue, messages, firstSlot }: Delivery, order: 'queue' | 'key'): void {
    let work = this.#queues.get(source);
    if (work === undefined) {
      work = { lanes: new Map(), lastStarted: null, closed: null, closing: null, catchUp: null };
      this.#queues.set(source, work);
    }
    if (work.closed !== null) return;
    const isShared = isRetryTopic(source.queue.topic);
    const changed = new Set<Lane>();
    for (const [at, message] of messages.entries()) {
      const slot = firstSlot + at;
      const key = order === 'queue' ? WHOLE_QUEUE : keyOf(message);
      const lane = this.#laneOf(source, work, isShared ? `${message.topic} ${key}` : key);
      lane.add({ message, processQueue, slot });
      changed.add(lane);
    }
    for (const lane of changed) lane.start();
  }

  stop(): void {
    for (const { lanes, catchUp } of this.#queues.values()) {
      if (catchUp !== null) this.#ports.options.clock.clearTimer(catchUp);
      for (const lane of lanes.values()) lane.stop();
    }
  }

  /**
   * Ends the calls for a queue, and resolves when the last one has ended. Messages of different keys overtake each other, so for up to
   * `catchUpMs` those that were overtaken are still passed on. The offset to commit is then beyond all finished messages.
   */
  close(source: MessageSource, catchUpMs: number = 0): Promise<void> {
    const work = this.#queues.get(source);
    if (work === undefined) return Promise.resolve();
    work.closing ??= this.#close(source, work, catchUpMs);
    return work.closing;
  }

  async #close(source: MessageSource, work: QueueWork, catchUpMs: number): Promise<void> {
    const { clock } = this.#ports.options;
    const closed = new Promise<void>((resolve) => {
      work.closed = resolve;
    });
    const stop = (): void => {
      for (const lane of [...work.lanes.values()]) lane.stop();
    };
    const { lastStarted } = work;
    if (lastStarted === null || catchUpMs === 0) stop();
    else for (const lane of [...work.lanes.values()]) lane.endAt(lastStarted);
    this.#removeIfDone(source, work);
    work.catchUp = work.lanes.size === 0 || catchUpMs === 0 ? null : clock.setTimer(catchUpMs, stop);
    await closed;
    if (work.catchUp !== null) clock.clearTimer(work.catchUp);
  }

  /** Whether a queue has unfinished messages. After `close`, these are only those of running calls. */
  isBusy(queue: MessageQueue): boolean {
    const key = queueKey(queue);
    return [...this.#queues.keys()].some((source) => queueKey(source.queue) === key);
  }

  #laneOf(source: MessageSource, work: QueueWork, key: string): Lane {
    let lane = work.lanes.get(key);
    if (lane === undefined) {
      lane = new Lane(this.#ports, source, work, () => {
        work.lanes.delete(key);
        this.#removeIfDone(source, work);
      });
      work.lanes.set(key, lane);
    }
    return lane;
  }

  #removeIfDone(source: MessageSource, work: QueueWork): void {
    if (work.lanes.size > 0) return;
    this.#queues.delete(source);
    work.closed?.();
  }
}

function isHeld({ processQueue: { held }, message }: Item): boolean {
  return held.size > 0 && held.has(message.queueOffset);
}

/** A message without a sharding key never waits for another message. */
function keyOf({ shardingKey, queueOffset }: MessageExt): string {
  return shardingKey === undefined ? `offset ${queueOffset}` : `key ${shardingKey}`;
}

/** Messages that are consumed one call after the other. */
class Lane implements Work {
  readonly #ports: WorkPorts;
  readonly #source: MessageSource;
  readonly #work: QueueWork;
  readonly #onEmpty: () => void;
  #items: Item[] = [];
  #state: 'idle' | 'ready' | 'running' | 'suspended' = 'idle';
  #timer: TimerHandle | null = null;
  #stopped = false;

  constructor(ports: WorkPorts, source: MessageSource, work: QueueWork, onEmpty: () => void) {
    this.#ports = ports;
    this.#source = source;
    this.#work = work;
    this.#onEmpty = onEmpty;
  }

  add(item: Item): void {
    this.#items.push(item);
  }

  /** Continues with the next messages unless they have to wait. */
  start(): void {
    if (this.#state !== 'idle') return;
    if (this.#items.length === 0 || this.#stopped) {
      this.#onEmpty();
      return;
    }
    this.#state = 'ready';
    this.#ports.ready(this);
  }

  /** Drops the messages after `last`. Stops if the first one has failed or is held, because the offset to commit cannot pass it. */
  endAt(last: Item): void {
    this.#items = this.#items.filter(
      ({ processQueue, slot }) => processQueue === last.processQueue && slot <= last.slot,
    );
    if (this.#items.length === 0 || this.#state === 'suspended' || this.#state === 'idle') this.stop();
  }

  /** Makes no further calls. */
  stop(): void {
    this.#stopped = true;
    this.#items = [];
    if (this.#timer !== null) this.#ports.options.clock.clearTimer(this.#timer);
    this.#timer = null;
    if (this.#state !== 'running') this.#onEmpty();
  }

  next(): Call | null {
    if (this.#state !== 'ready') return null;
    this.#state = 'idle';
    const source = this.#source;
    // Messages pulled before an offset reset are dropped.
    while (this.#items[0] !== undefined && !source.holds(this.#items[0].processQueue)) this.#items.shift();
    const { options, batchSizeOf } = this.#ports;
    const first = this.#items.slice(0, options.consumeMessageBatchMaxSize);
    const heldAt = first.findIndex(isHeld);
    if (heldAt === 0) {
      this.#awaitRelease(first[0] as Item);
      return null;
    }
    if (heldAt > 0) first.length = heldAt;
    const messages = first.map(({ message }) => message);
    const batch = first.slice(0, batchSizeOf(source, messages, 0));
    if (batch.length === 0) {
      this.#onEmpty();
      return null;
    }
    // A queue that this member may no longer consume is revoked.
    if (!options.mayConsume(source.queue)) return null;
    this.#state = 'running';
    const last = batch.at(-1) as Item;
    const before = this.#work.lastStarted;
    if (before?.processQueue !== last.processQueue || before.slot < last.slot) this.#work.lastStarted = last;
    return {
      source,
      messages: messages.slice(0, batch.length),
      ordered: true,
      ended: (failure) => {
        if (failure === null) this.#finish(batch);
        else this.#failed(batch, failure);
      },
    };
  }

  #awaitRelease({ processQueue, message }: Item): void {
    const resume = (): void => {
      if (this.#items.length > 0) this.start();
    };
    if (this.#work.closed === null) processQueue.held.set(message.queueOffset, resume);
    else this.stop();
  }

  #finish(batch: readonly Item[]): void {
    this.#remove(batch);
    this.#state = 'idle';
    this.start();
  }

  #remove(batch: readonly Item[]): void {
    for (const item of batch) {
      this.#source.finish(item.processQueue, item.slot);
      const at = this.#items.indexOf(item);
      if (at >= 0) this.#items.splice(at, 1);
    }
  }

  #failed(batch: readonly Item[], failure: Failure): void {
    const maxReconsumeTimes = this.#maxReconsumeTimes();
    const exhausted = batch.filter(
      ({ message }) =>
        failure.final || (maxReconsumeTimes >= 0 && message.reconsumeTimes >= maxReconsumeTimes),
    );
    if (exhausted.length === 0) {
      this.#pause(batch, failure);
      return;
    }
    // The lane stays in the state `running`, because its next message has to wait.
    const givenUp = this.#giveUp(exhausted, failure).then((complete) => {
      if (complete && exhausted.length === batch.length) this.#finish([]);
      else this.#pause(batch, failure);
    });
    this.#ports.calls.occupy(givenUp);
  }

  /** Negative if there is no limit. */
  #maxReconsumeTimes(): number {
    const { maxReconsumeTimes } = this.#ports.options;
    const isResent = isRetryTopic(this.#source.queue.topic);
    return maxReconsumeTimes < 0 && isResent ? RESENT_RECONSUME_TIMES_MAX : maxReconsumeTimes;
  }

  /** False if a message could not be stored. It is passed to the listener again. */
  async #giveUp(exhausted: readonly Item[], failure: Failure): Promise<boolean> {
    const { logger, sendBack } = this.#ports.options;
    for (const item of exhausted) {
      const { message, processQueue } = item;
      try {
        if (this.#source.holds(processQueue))
          await sendBack?.(message, { ...failure, final: true, exhausted: !failure.final });
      } catch (error) {
        const { topic, msgId } = message;
        logger.warn({ topic, msgId, error: String(error) }, 'cannot move a message to the dead letters');
        return false;
      }
      this.#remove([item]);
    }
    return true;
  }

  /** Retries after a delay with the messages of the batch that did not become dead letters. */
  #pause(batch: readonly Item[], { retryAfterMs }: Failure): void {
    for (const item of batch) if (this.#items.includes(item)) countRetry(item.message);
    for (const { message } of batch) forgetChanges(message);
    this.#state = 'idle';
    if (this.#stopped || this.#work.closed !== null) {
      this.stop();
      return;
    }
    const { clock, suspendCurrentQueueTimeMillis } = this.#ports.options;
    this.#state = 'suspended';
    this.#timer = clock.setTimer(retryAfterMs ?? suspendCurrentQueueTimeMillis, () => {
      this.#timer = null;
      this.#state = 'idle';
      this.start();
    });
  }
}
