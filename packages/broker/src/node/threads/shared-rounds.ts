import type { Clock } from '@ledgermq/platform';

/** After this time a round counts as stuck, and further callers do not wait for it. */
export const STUCK_MS = 5_000;

/** Runs a query one at a time for any number of callers. Each gets a round that began after its call. */
export class SharedRounds {
  readonly #query: () => Promise<void>;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #running: Promise<boolean> | null = null;
  #next: Promise<boolean> | null = null;
  #since = 0;

  constructor(query: () => Promise<void>, clock: Pick<Clock, 'monotonic'>) {
    this.#query = query;
    this.#clock = clock;
  }

  /** Resolves with false if a round is stuck. Rejects if the query does. */
  run(): Promise<boolean> {
    if (this.#running === null) {
      this.#since = this.#clock.monotonic();
      this.#running = this.#round();
      return this.#running;
    }
    if (this.#clock.monotonic() - this.#since >= STUCK_MS) return Promise.resolve(false);
    const again = (): Promise<boolean> => {
      this.#next = null;
      return this.run();
    };
    this.#next ??= this.#running.then(again, again);
    return this.#next;
  }

  async #round(): Promise<boolean> {
    try {
      await this.#query();
      return true;
    } finally {
      this.#running = null;
    }
  }
}
