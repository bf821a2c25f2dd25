import type { Clock } from '@ledgermq/platform';

/** Connects one client to the master. Returns false if it needs no new connection, and otherwise calls `onServed` at the first response. */
export type Move = (onServed: () => void) => boolean;

/** A sender's connection waits behind at most this many. With a master 40 ms away, 800 clients still move in a second. */
export const MOVES_AT_ONCE = 64;
/** A move stops counting after this time, because a client that only has long polls gets no response. */
export const MOVE_MS_MAX = 200;

/**
 * Moves idle clients to a new master no faster than it serves them. A node accepts one connection in each turn of its event loop, so a
 * sender that connected behind thousands of idle consumers would wait for seconds. A client that makes a request does not wait here.
 */
export class IdleMoves {
  readonly #clock: Pick<Clock, 'setTimer' | 'clearTimer'>;
  readonly #whenThereIsTime: (task: () => void) => void;
  /** At most one for each client, also if the master changes again. */
  readonly #waiting = new Set<Move>();
  #running = 0;

  constructor(clock: Pick<Clock, 'setTimer' | 'clearTimer'>, whenThereIsTime: (task: () => void) => void) {
    this.#clock = clock;
    this.#whenThereIsTime = whenThereIsTime;
  }

  add(move: Move): void {
    this.#waiting.add(move);
    this.#startNext();
  }

  remove(move: Move): void {
    this.#waiting.delete(move);
  }

  #startNext(): void {
    if (this.#running >= MOVES_AT_ONCE) return;
    const [move] = this.#waiting;
    if (move === undefined) return;
    this.#waiting.delete(move);
    this.#running += 1;
    this.#whenThereIsTime(() => this.#run(move));
  }

  #run(move: Move): void {
    let hasEnded = false;
    const end = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      this.#clock.clearTimer(timer);
      this.#running -= 1;
      this.#startNext();
    };
    const timer = this.#clock.setTimer(MOVE_MS_MAX, end);
    if (!move(end)) end();
  }
}
