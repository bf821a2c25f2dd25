import { atDeadline, type Clock } from '@ledgermq/platform';
import type { MessageQueue } from '@ledgermq/protocol';
import type { Delivery, MessageSource } from './delivery.ts';

/** A delivery, and the index of its first message that was not taken. */
interface Waiting extends Delivery {
  next: number;
}

/** The messages that were pulled and wait for the application to request them, in the order in which they were pulled. */
export class PulledMessages {
  readonly #clock: Clock;
  readonly #isPaused: (queue: MessageQueue) => boolean;
  readonly #closed: WeakSet<MessageSource> = new WeakSet();
  #waiting: Waiting[] = [];
  #wake: (() => void) | null = null;

  constructor(clock: Clock, isPaused: (queue: MessageQueue) => boolean) {
    this.#clock = clock;
    this.#isPaused = isPaused;
  }

  readonly add = (delivery: Delivery): void => {
    this.#waiting.push({ ...delivery, next: 0 });
    this.wake();
  };

  /** Removes up to `count` messages of one queue; null if there are none. */
  take(count: number): Delivery | null {
    this.#waiting = this.#waiting.filter(
      ({ source, processQueue, next, messages }) =>
        next < messages.length && source.holds(processQueue) && !this.#closed.has(source),
    );
    const found = this.#waiting.find(({ source }) => !this.#isPaused(source.queue));
    if (found === undefined) return null;
    const { source, processQueue, firstSlot, next } = found;
    const messages = found.messages.slice(next, next + count);
    found.next += messages.length;
    return { source, processQueue, messages, firstSlot: firstSlot + next };
  }

  /** `take` returns no further messages of this queue. */
  close(source: MessageSource): void {
    this.#closed.add(source);
  }

  /** The next call of `take` returns these again. */
  giveBack(delivery: Delivery): void {
    this.#waiting.unshift({ ...delivery, next: 0 });
  }

  /** Resolves when there may be messages, or after this time. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const stopTimer = atDeadline(this.#clock, this.#clock.monotonic() + ms, () => this.wake());
      this.#wake = () => {
        stopTimer();
        resolve();
      };
    });
  }

  /** Ends `wait`. */
  wake(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}

/** The application is done with these messages. */
export function finishDelivery({ source, processQueue, firstSlot, messages }: Delivery): void {
  if (!source.holds(processQueue)) return;
  for (let i = 0; i < messages.length; i += 1) source.finish(processQueue, firstSlot + i);
}
