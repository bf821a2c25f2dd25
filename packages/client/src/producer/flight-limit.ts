import { LinkedQueue, type Clock } from '@ledgermq/platform';
import { abortedBeforeSend, onAbort } from '../network/abort-signal.ts';
import { atMovingDeadline } from '../network/deadline.ts';
import { NEVER, type Deadline } from './send-deadline.ts';

/** While more sends than this wait for a slot, or more bytes, the progress of a sharding key does not move their deadlines. */
export const RENEWED_SENDS_MAX = 100_000;
export const RENEWED_BYTES_MAX: number = 256 * 1024 * 1024;
/** The same for `Deadline.extendSlotWait`. */
const EXTENDED_SENDS_MAX = 250_000;

/** A send that waits for a free slot. */
interface Waiter {
  readonly bytes: number;
  readonly enter: () => void;
}

/**
 * Limits the number and the size of pending sends. Further ones wait in call order until there is a free slot, their deadline passes or
 * their signal is aborted.
 */
export class FlightLimit {
  readonly #max: number;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #storedAt: () => number;
  readonly #failure: () => Error | undefined;
  readonly #waiters: LinkedQueue<Waiter> = new LinkedQueue();
  #inFlight = 0;
  #bytes = 0;
  #waitingBytes = 0;
  #emptyWaiters: (() => void)[] = [];

  /**
   * @param bytesMax no further send starts while the pending ones have this size
   * @param storedAt returns the monotonic time at which a send was last stored
   * @param failure returns why sends have been failing, if they have
   */
  constructor(
    max: number,
    clock: Clock,
    bytesMax: number = Number.POSITIVE_INFINITY,
    storedAt: () => number = () => NEVER,
    failure: () => Error | undefined = () => undefined,
  ) {
    this.#failure = failure;
    this.#storedAt = storedAt;
    this.#bytesMax = bytesMax;
    this.#max = max;
    this.#clock = clock;
  }

  /** Number of pending sends, including those that wait for a slot. */
  get size(): number {
    return this.#inFlight + this.#waiters.size;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** Whether several sends use more than half of the slots or bytes. */
  get isCrowded(): boolean {
    return this.#inFlight > 1 && (this.#inFlight > this.#max / 2 || this.#bytes > this.#bytesMax / 2);
  }

  /** Takes a slot if one is free and no other send is waiting. */
  tryEnter(bytes: number = 0): boolean {
    if (this.#full || this.#waiters.size > 0) return false;
    this.#inFlight += 1;
    this.#bytes += bytes;
    return true;
  }

  /**
   * Resolves when a slot was taken.
   *
   * @param movedAt returns the monotonic time from which the deadline starts again
   * @throws RemotingTooMuchRequestException at the deadline, MQClientException ERR_MQ_ABORTED.
   */
  enter(
    deadline: Deadline,
    signal: AbortSignal | undefined,
    bytes: number = 0,
    movedAt: () => number = () => NEVER,
  ): Promise<void> {
    if (this.tryEnter(bytes)) return Promise.resolve();
    deadline.hasWaited = true;
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        stopTimer();
        stopListening?.();
        this.#waiters.remove(link);
        this.#waitingBytes -= bytes;
      };
      const deadlineNow = (): number => {
        if (!this.#hasLongQueue) deadline.restart(movedAt());
        if (this.#waiters.size <= EXTENDED_SENDS_MAX && this.#waitingBytes <= RENEWED_BYTES_MAX)
          deadline.extendSlotWait(this.#storedAt());
        return deadline.at(this.#clock.monotonic());
      };
      const stopTimer = atMovingDeadline(this.#clock, deadlineNow, () => {
        leave();
        reject(deadline.refusal(this.#reason(), { type: 'producer-full' }, this.#failure()));
      });
      const stopListening =
        signal &&
        onAbort(signal, () => {
          leave();
          reject(abortedBeforeSend(signal));
        });
      const waiter: Waiter = {
        bytes,
        enter: () => {
          leave();
          deadline.restart(movedAt());
          deadline.extendSlotWait(this.#storedAt());
          resolve();
        },
      };
      const link = this.#waiters.push(waiter);
      this.#waitingBytes += bytes;
    });
  }

  #reason(): string {
    return this.#inFlight >= this.#max
      ? `${this.#max} sends are already in flight (maxInFlight)`
      : `${this.#bytesMax} bytes are already in flight (maxInFlightBytes)`;
  }

  /** Releases the slot to the sends that have waited longest. */
  exit(bytes: number = 0): void {
    this.#inFlight -= 1;
    this.#bytes -= bytes;
    if (this.#waiters.size > 0) this.#admitWaiting();
    if (this.#inFlight > 0 || this.#emptyWaiters.length === 0) return;
    const waiters = this.#emptyWaiters;
    this.#emptyWaiters = [];
    for (const waiter of waiters) waiter();
  }

  /** Resolves when no send is pending or waiting. */
  empty(): Promise<void> {
    if (this.#inFlight === 0) return Promise.resolve();
    return new Promise((resolve) => this.#emptyWaiters.push(resolve));
  }

  get #full(): boolean {
    return this.#inFlight >= this.#max || this.#bytes >= this.#bytesMax;
  }

  get #hasLongQueue(): boolean {
    return this.#waiters.size > RENEWED_SENDS_MAX || this.#waitingBytes > RENEWED_BYTES_MAX;
  }

  #admitWaiting(): void {
    for (let waiter = this.#waiters.first; waiter !== undefined; waiter = this.#waiters.first) {
      if (this.#full) return;
      this.#inFlight += 1;
      this.#bytes += waiter.bytes;
      waiter.enter();
    }
  }
}
