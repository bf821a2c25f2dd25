import { SystemClock, type Clock } from '@ledgermq/platform';

/** A server that is silent for this long hangs. That is longer than an election, and than the stalls of a busy machine. */
export const CONFIRMED_SILENCE_MS = 3_000;
/** Time is counted in steps, so that a stall of the console itself counts as one step. */
const STEP_MS = 50;
/** A source that nobody has asked for this long may have recovered unnoticed. */
const REMEMBERED_MS = 15_000;

/** Stops waiting for sources that hang. One that has missed its time gets less, until it responds again. */
export class AdaptiveTimeout {
  readonly #firstMs: number;
  readonly #laterMs: number;
  readonly #clock: Clock;
  /** When each source last missed its time. */
  readonly #silentAt: Map<string, number> = new Map();

  constructor(firstMs: number, laterMs: number, clock: Clock = new SystemClock()) {
    this.#firstMs = firstMs;
    this.#laterMs = laterMs;
    this.#clock = clock;
  }

  /** Settles as `answer` does, or rejects with the result of `late`. */
  wait<Answer>(source: string, answer: Promise<Answer>, late: () => Error): Promise<Answer> {
    return new Promise((resolve, reject) => {
      let waitedMs = 0;
      const step = (): void => {
        waitedMs += STEP_MS;
        if (waitedMs < this.#limitOf(source)) {
          timer = this.#clock.setTimer(STEP_MS, step);
          return;
        }
        this.markSilent(source);
        reject(late());
      };
      let timer = this.#clock.setTimer(STEP_MS, step);
      const responded = (value: Answer): void => {
        this.#silentAt.delete(source);
        resolve(value);
      };
      void answer.then(responded, reject).finally(() => this.#clock.clearTimer(timer));
    });
  }

  /** Shortens the waits for this source, also those that have begun. */
  markSilent(source: string): void {
    this.#silentAt.set(source, this.#clock.monotonic());
  }

  #limitOf(source: string): number {
    const ageMs = this.#clock.monotonic() - (this.#silentAt.get(source) ?? -Infinity);
    return ageMs < REMEMBERED_MS ? this.#laterMs : this.#firstMs;
  }
}
