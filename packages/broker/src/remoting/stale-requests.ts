import type { Clock, TimerHandle } from '@ledgermq/platform';
import { untilBeat } from '@ledgermq/platform/internal';
import type { RemotingCommand } from '@ledgermq/protocol';
import { CLIENT_EPOCH, decodeClientEpoch } from '@ledgermq/protocol/internal';
import { LRUCache } from 'lru-cache';
import { RETRY_MS_MAX } from '../service/common/caller.ts';

/** Clients whose epoch is remembered. Only those that have abandoned an attempt need a place. */
const CLIENTS_MAX = 10_000;
const TICK_MS = 500;
/** The usual timeout of clients. After a shorter stall they still wait. */
const ABANDONED_MS = 3_000;
/** Time to read what has gathered in the sockets during a stall. */
const BACKLOG_MS = 1_000;

/** Recognises requests that their clients have abandoned. See docs/decisions/0086-abandoned-attempts.md. */
export class StaleRequests {
  readonly #clock: Clock;
  readonly #epochs = new LRUCache<string, number>({ maxSize: CLIENTS_MAX, sizeCalculation: () => 1 });
  #timer: TimerHandle | null = null;
  /** Monotonic time at which this thread was last seen running. */
  #ranAt = Infinity;
  /** Monotonic time at which its last long stall ended. */
  #wokeAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Idempotent. */
  start(): void {
    this.#noteRunning();
    this.#timer ??= this.#clock.setTimer(untilBeat(this.#clock, TICK_MS), () => {
      this.#timer = null;
      this.start();
    });
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Records the epoch of a request that the master is about to execute. Returns whether its client has already sent a higher one. */
  isSuperseded({ extFields }: RemotingCommand): boolean {
    const client = decodeClientEpoch(extFields[CLIENT_EPOCH]);
    if (client === null) return false;
    const highest = this.#epochs.get(client.id) ?? 0;
    if (client.epoch > highest) this.#epochs.set(client.id, client.epoch);
    return client.epoch < highest;
  }

  /**
   * Whether a request may have waited through a stall of this thread that was longer than its client's timeout.
   *
   * @param arrivedAt monotonic time at which it was read
   */
  mayPrecedeStall(arrivedAt: number): boolean {
    if (this.#timer !== null) this.#noteRunning();
    return arrivedAt < this.#wokeAt + BACKLOG_MS;
  }

  /**
   * Whether a send is so old that it could be stored beside its retry.
   *
   * @param bornAt the time on the client's wall clock
   */
  isOldSend(bornAt: number, isDeduplicated: boolean): boolean {
    return this.#clock.now() - bornAt > (isDeduplicated ? RETRY_MS_MAX : ABANDONED_MS);
  }

  #noteRunning(): void {
    const now = this.#clock.monotonic();
    if (now - this.#ranAt > TICK_MS + ABANDONED_MS) this.#wokeAt = now;
    this.#ranAt = now;
  }
}
