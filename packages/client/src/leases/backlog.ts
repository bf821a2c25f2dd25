import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { Lease } from './lease.ts';

/** Time after which a message that could not be started is better off with another member. */
const WAIT_MS_MAX = 200;

/**
 * Prefetched messages, oldest first. If several messages of one sharding key were leased together, only the
 * first is listed.
 *
 * A prefetched message is hidden from the rest of the group, although nobody works on it. So one that has
 * waited for 200 ms is given back, and no message is passed to the application after its lease has ended.
 */
export class Backlog {
  readonly #clock: Clock;
  readonly #onGivenBack: () => void;
  #leases: Lease[] = [];
  #next = 0;
  #messages = 0;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, onGivenBack: () => void) {
    this.#clock = clock;
    this.#onGivenBack = onGivenBack;
  }

  get size(): number {
    return this.#leases.length - this.#next;
  }

  /** The number of prefetched messages, including those that follow the listed ones in their runs. */
  get messages(): number {
    return this.#messages;
  }

  /** Puts a message first in the list, because its predecessor in a run has succeeded. */
  continueRun(lease: Lease): void {
    if (this.#next > 0) this.#leases[(this.#next -= 1)] = lease;
    else this.#leases.unshift(lease);
    this.#messages += lease.runLength;
    this.#timer ??= this.#clock.setTimer(WAIT_MS_MAX, this.#look);
  }

  add(leases: readonly Lease[]): void {
    this.#leases = this.#leases.slice(this.#next).concat(leases);
    for (const { runLength } of leases) this.#messages += runLength;
    this.#next = 0;
    this.#timer ??= this.#clock.setTimer(WAIT_MS_MAX, this.#look);
  }

  /**
   * Removes and returns the oldest message; null if there is none. It first gives back those that have waited
   * too long, because handlers that block the event loop delay the timer. So it does with those of a throttled topic.
   */
  take(now: number): Lease | null {
    this.#giveBackUntil(now - WAIT_MS_MAX, now);
    while (this.size > 0) {
      const lease = this.#leases[this.#next++] as Lease;
      this.#messages -= lease.runLength;
      if (!lease.isThrottled) return lease;
      lease.giveBack();
      this.#onGivenBack();
    }
    return null;
  }

  /** Gives back the messages that have waited for `ms`. Returns the time until the next one has; null if none is left. */
  giveBackAfter(ms: number, now: number): number | null {
    this.#giveBackUntil(now - ms);
    const oldest = this.#leases[this.#next];
    return oldest === undefined ? null : Math.ceil(oldest.receivedAt + ms - now);
  }

  giveBackAll(): void {
    this.#giveBackUntil(Infinity);
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #giveBackUntil(receivedAt: number, expiresAt: number = receivedAt): void {
    const before = this.#next;
    for (; this.size > 0; this.#next += 1) {
      const lease = this.#leases[this.#next] as Lease;
      if (lease.receivedAt > receivedAt && lease.expiresAt > expiresAt) break;
      this.#messages -= lease.runLength;
      lease.giveBack();
    }
    if (this.#next > before) this.#onGivenBack();
  }

  readonly #look = (): void => {
    const since = this.#clock.monotonic() - WAIT_MS_MAX;
    this.#giveBackUntil(since);
    this.#leases = this.#leases.slice(this.#next);
    this.#next = 0;
    const [oldest] = this.#leases;
    this.#timer =
      oldest === undefined ? null : this.#clock.setTimer(Math.ceil(oldest.receivedAt - since), this.#look);
  };
}
