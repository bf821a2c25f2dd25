import type { Clock } from '@ledgermq/platform';

/** The first step of a handshake takes milliseconds, and cannot be interrupted. */
const HANDSHAKES_PER_TURN = 4;

/** Begins a few TLS handshakes in each turn of the event loop, oldest first, so that a wave of them does not stall open connections. */
export class HandshakeQueue {
  readonly #clock: Pick<Clock, 'immediate'>;
  readonly #waiting = new Map<() => void, (() => boolean) | undefined>();
  #scheduled = false;

  constructor(clock: Pick<Clock, 'immediate'>) {
    this.#clock = clock;
  }

  /** @param isNeeded if it returns false, `begin` is still called, but does not count as a handshake */
  add(begin: () => void, isNeeded?: () => boolean): void {
    this.#waiting.set(begin, isNeeded);
    this.#schedule();
  }

  delete(begin: () => void): void {
    this.#waiting.delete(begin);
  }

  #schedule(): void {
    if (this.#scheduled || this.#waiting.size === 0) return;
    this.#scheduled = true;
    this.#clock.immediate(() => {
      this.#scheduled = false;
      let left = HANDSHAKES_PER_TURN;
      for (const [begin, isNeeded] of this.#waiting) {
        if (isNeeded?.() !== false && left-- === 0) break;
        this.#waiting.delete(begin);
        begin();
      }
      this.#schedule();
    });
  }
}
