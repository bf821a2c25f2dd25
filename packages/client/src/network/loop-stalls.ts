import type { Clock, TimerHandle } from '@ledgermq/platform';

const TICK_MS = 100;
/** This much of each stall counts as running time, so that deadlines also end in a program that blocks all the time. */
const COUNTED_MS = 250;
/** Older stalls are forgotten. */
const STALLS_MAX = 256;

/** Notes when the event loop was blocked while requests were pending. A broker cannot respond to what this process does not write or read. */
export class LoopStalls {
  readonly #clock: Clock;
  readonly #isNeeded: () => boolean;
  readonly #stalls: { readonly from: number; readonly to: number }[] = [];
  #timer: TimerHandle | null = null;
  #tickedAt = 0;

  /** @param isNeeded whether requests are pending */
  constructor(clock: Clock, isNeeded: () => boolean) {
    this.#clock = clock;
    this.#isNeeded = isNeeded;
  }

  /** Must be called when a request begins. `now` is monotonic time. */
  watch(now: number): void {
    if (this.#timer !== null) return;
    this.#tickedAt = now;
    this.#timer = this.#clock.setTimer(TICK_MS, () => this.#tick());
  }

  /** For how long the event loop was blocked between two monotonic times, of which the second is the present. */
  between(start: number, now: number): number {
    let ms = this.#timer === null ? 0 : Math.max(0, now - Math.max(start, this.#tickedAt + COUNTED_MS));
    for (let i = this.#stalls.length - 1; i >= 0; i -= 1) {
      const stall = this.#stalls[i];
      if (stall === undefined || stall.to <= start) break;
      ms += stall.to - Math.max(start, stall.from);
    }
    return ms;
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #tick(): void {
    const now = this.#clock.monotonic();
    const from = this.#tickedAt + COUNTED_MS;
    if (now > from && this.#stalls.push({ from, to: now }) > STALLS_MAX) this.#stalls.shift();
    this.#timer = null;
    if (this.#isNeeded()) this.watch(now);
  }
}
