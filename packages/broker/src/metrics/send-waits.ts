import type { Clock } from '@ledgermq/platform';
import type { Overload } from '@ledgermq/protocol';
import { Buckets } from './counters.ts';

/** A shorter wait occurs on a healthy master while its window grows. */
const LONG_WAIT_MS = 100;
/** Long waits that end sooner are a burst. */
const LASTING_MS = 5_000;
/** An overload has ended after this time without a long wait or a refusal. */
const CALM_MS = 3_000;

/** How long sends wait before the log of a master, and whether that is an overload. Times are monotonic, in ms. */
export class SendWaits {
  /** Only sends that had to wait. */
  readonly seconds: Buckets = new Buckets([0.01, 0.05, 0.1, 0.25, 0.5, 1, 1.5, 2, 4]);
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** The first and the last long wait or refusal since it was calm. */
  #since = -Infinity;
  #until = -Infinity;
  #refusedAt = -Infinity;
  #refused = 0;
  #longestMs = 0;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  waited(ms: number, now: number): void {
    this.seconds.observe(ms / 1_000);
    if (ms < LONG_WAIT_MS) return;
    this.#note(now);
    this.#longestMs = Math.max(this.#longestMs, ms);
  }

  refused(): void {
    this.#refusedAt = this.#clock.monotonic();
    this.#note(this.#refusedAt);
    this.#refused += 1;
  }

  isCalm(now: number): boolean {
    return now - this.#until >= CALM_MS;
  }

  isRefusing(now: number): boolean {
    return now - this.#refusedAt < CALM_MS;
  }

  /** Null if there is none now. */
  overload(): Overload | null {
    const now = this.#clock.monotonic();
    if (this.isCalm(now)) return null;
    if (this.#refused === 0 && this.#until - this.#since < LASTING_MS) return null;
    return {
      lastedMs: Math.round(now - this.#since),
      waitMs: Math.round(this.#longestMs),
      refused: this.#refused,
    };
  }

  #note(now: number): void {
    if (this.isCalm(now)) {
      this.#since = now;
      this.#refused = 0;
      this.#longestMs = 0;
    }
    this.#until = now;
  }
}
