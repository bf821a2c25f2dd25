import { LinkedQueue, realTime, type Clock, type Link } from '@ledgermq/platform';
import type { MessageQueue } from '@ledgermq/protocol';
import { atMovingDeadline } from '../network/deadline.ts';
import type { PendingSend } from './pending-send.ts';
import { NEVER } from './send-deadline.ts';

/** Identifies a frame that is being filled. */
export type OpenFrame = object;

export interface KeyOrderPorts {
  readonly clock: Clock;
  /** Starts a send. Returns its frame, or null if no other send can share it. */
  ship(queue: MessageQueue, send: PendingSend): OpenFrame | null;
  /** Whether `ship` would put the send into this frame. */
  fits(frame: OpenFrame, queue: MessageQueue, send: PendingSend): boolean;
  /** Why sends to the broker group of this queue have been failing, if they have. */
  failureAt(queue: MessageQueue): Error | undefined;
}

/**
 * Keeps the sends of each sharding key in the order of their calls. A node, a replica that forwards or a gateway may reject or
 * lose one frame and accept the next, which would then overtake the retry. So the unanswered sends of a key are all in one
 * frame, which is stored as a whole, and later ones wait. The limits of pending sends also bound the waiting ones.
 *
 * A long burst needs many round trips. So the time of a waiting send starts again whenever a frame ahead of it is stored.
 */
export class KeyOrder {
  readonly #ports: KeyOrderPorts;
  /** Only keys with pending sends. */
  readonly #keyQueues: Map<string, KeyQueue> = new Map();
  #movedAt: number = NEVER;
  readonly #onMoved = (now: number): void => {
    this.#movedAt = now;
  };

  constructor(ports: KeyOrderPorts) {
    this.#ports = ports;
  }

  /** When the queue of any key last moved. That also restarts the time of sends that wait for a slot: those here may have taken them all. */
  readonly movedAt = (): number => this.#movedAt;

  /** Must be called before the send waits for anything else, because a later one may not have to. */
  join(topic: string, shardingKey: string): KeyPosition {
    const name = `${topic} ${shardingKey}`;
    let keyQueue = this.#keyQueues.get(name);
    if (keyQueue === undefined) {
      keyQueue = new KeyQueue(this.#ports, this.#onMoved, () => this.#keyQueues.delete(name));
      this.#keyQueues.set(name, keyQueue);
    }
    const position = new KeyPosition(keyQueue, this.#ports);
    keyQueue.add(position);
    return position;
  }
}

/** The pending sends of one key. */
class KeyQueue {
  /** Monotonic time at which a frame was last stored while others waited. */
  movedAt: number = NEVER;
  readonly #ports: KeyOrderPorts;
  readonly #onMoved: (now: number) => void;
  readonly #onEmpty: () => void;
  /** In the order of the calls. */
  readonly #waiting: LinkedQueue<KeyPosition> = new LinkedQueue();
  readonly #started: Set<KeyPosition> = new Set();
  /** The frame of the started sends. */
  #frame: OpenFrame | null = null;

  constructor(ports: KeyOrderPorts, onMoved: (now: number) => void, onEmpty: () => void) {
    this.#ports = ports;
    this.#onMoved = onMoved;
    this.#onEmpty = onEmpty;
  }

  add(position: KeyPosition): void {
    position.link = this.#waiting.push(position);
  }

  remove(position: KeyPosition, isStored: boolean): void {
    if (!this.#started.delete(position) && !this.#endWait(position)) return;
    if (this.#started.size > 0) return;
    if (this.#waiting.size === 0) {
      this.#onEmpty();
      return;
    }
    if (isStored) {
      this.movedAt = this.#ports.clock.monotonic();
      this.#onMoved(this.movedAt);
    }
    // Deferred, because a send may fail while its frame is being shipped.
    realTime.queueMicrotask(() => this.advance());
  }

  /** Starts the first sends, as far as they are ready and share a frame. */
  advance(): void {
    for (let position = this.#waiting.first; position !== undefined; position = this.#waiting.first) {
      const { queue, send } = position;
      if (queue === null || send === null) return;
      if (this.#started.size > 0 && (this.#frame === null || !this.#ports.fits(this.#frame, queue, send)))
        return;
      this.#endWait(position);
      this.#started.add(position);
      position.stopTimer();
      send.deadline.restart(this.movedAt);
      this.#frame = this.#ports.ship(queue, send);
    }
  }

  #endWait(position: KeyPosition): boolean {
    if (position.link === null) return false;
    this.#waiting.remove(position.link);
    position.link = null;
    return true;
  }
}

/** The position of one send among those of its key. */
export class KeyPosition {
  /** Both are null until the send is ready. */
  queue: MessageQueue | null = null;
  send: PendingSend | null = null;
  /** Null unless the send waits. */
  link: Link<KeyPosition> | null = null;
  readonly #keyQueue: KeyQueue;
  readonly #ports: KeyOrderPorts;
  #stopTimer: (() => void) | null = null;

  constructor(keyQueue: KeyQueue, ports: KeyOrderPorts) {
    this.#keyQueue = keyQueue;
    this.#ports = ports;
  }

  /** Starts the send when it is its turn, or rejects it at its deadline. */
  ready(queue: MessageQueue, send: PendingSend): void {
    this.queue = queue;
    this.send = send;
    this.#keyQueue.advance();
    if (this.link === null) return;
    const { deadline } = send;
    deadline.hasWaited = true;
    const deadlineNow = (): number => {
      deadline.restart(this.#keyQueue.movedAt);
      return deadline.at(this.#ports.clock.monotonic());
    };
    this.#stopTimer = atMovingDeadline(this.#ports.clock, deadlineNow, () =>
      send.reject(
        deadline.refusal(
          `earlier sends with the same shardingKey are still pending at ${queue.brokerName}`,
          { type: 'waited', brokerNames: [queue.brokerName] },
          this.#ports.failureAt(queue),
        ),
      ),
    );
  }

  /** The send has its result. Idempotent. */
  leave(isStored: boolean): void {
    this.stopTimer();
    this.#keyQueue.remove(this, isStored);
  }

  /** The caller has given up. A send that has started keeps its position, because it may still be retried. */
  withdraw(): void {
    if (this.link !== null) this.leave(false);
  }

  stopTimer(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
  }
}
