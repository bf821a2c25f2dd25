import type { Clock } from '@ledgermq/platform';

/** The value of the promise, or undefined if it has none after this time. */
export function within<Value>(clock: Clock, ms: number, promise: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(Math.max(0, ms), () => resolve(undefined));
    void promise.then(resolve, reject).finally(() => clock.clearTimer(timer));
  });
}

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(ms, resolve));
}

/** A promise with the function that resolves it. */
export class Signal {
  readonly raised: Promise<undefined>;
  #resolve: (value: undefined) => void = () => undefined;
  #isRaised = false;

  constructor() {
    this.raised = new Promise((resolve) => (this.#resolve = resolve));
  }

  get isRaised(): boolean {
    return this.#isRaised;
  }

  raise(): void {
    this.#isRaised = true;
    this.#resolve(undefined);
  }
}
