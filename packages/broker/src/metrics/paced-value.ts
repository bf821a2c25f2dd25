import { Turns, within, type Clock } from '@ledgermq/platform';

/** A result is used for this many times the processor time that it has cost. */
const REUSE_FACTOR = 20;
/** After this time a caller gets the previous result. Prometheus gives up after 10 s by default. */
export const WAIT_MS_MAX = 2_000;

export type PacedClock = Pick<Clock, 'monotonic' | 'immediate' | 'setTimer' | 'clearTimer'>;

/** A value whose computation may take seconds. It is computed on request, in short turns, with at most 5 % of the thread. */
export class PacedValue<Value> {
  readonly #steps: () => Iterator<void, Value>;
  readonly #clock: PacedClock;
  #value: Value;
  #validUntil = -Infinity;
  #computing: Promise<void> | null = null;

  /** @param steps may be paused wherever it yields */
  constructor(initial: Value, steps: () => Iterator<void, Value>, clock: PacedClock) {
    this.#value = initial;
    this.#steps = steps;
    this.#clock = clock;
  }

  async latest(): Promise<Value> {
    const clock = this.#clock;
    if (clock.monotonic() < this.#validUntil) return this.#value;
    const computing = (this.#computing ??= this.#compute().finally(() => {
      this.#computing = null;
    }));
    await within(clock, WAIT_MS_MAX, computing);
    return this.#value;
  }

  async #compute(): Promise<void> {
    const turns = new Turns(this.#clock);
    const steps = this.#steps();
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) if (turns.isOver) await turns.next();
    this.#value = step.value;
    this.#validUntil = this.#clock.monotonic() + REUSE_FACTOR * turns.busyMs;
  }
}
