import type { Clock } from '@ledgermq/platform';
import type { Faults } from '../../metrics/faults.ts';
import type { LeasedLog } from './leased-log.ts';

export interface MissingLeasesPorts {
  readonly leased: Pick<LeasedLog, 'lacksSome'>;
  readonly leaseCount: () => number;
  /** This member can read every message from this log address on. */
  readonly completeFrom: () => number;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly faults: Faults;
}

/** Time between two searches, ms. */
const SEARCH_MS = 2_000;

/**
 * Finds out whether this member lacks leased messages: its disk was full, it got a later snapshot, or it deleted them before they were
 * taken. It then asks the master to relocate them, which gives it a copy. It does not decline leadership, because a message that was
 * taken just before its deletion may be missing on all members.
 */
export class MissingLeases {
  readonly #ports: MissingLeasesPorts;
  #before = 0;
  /** Infinity while a search runs. */
  #searchAt = -Infinity;

  constructor(ports: MissingLeasesPorts) {
    this.#ports = ports;
  }

  /** The missing messages precede this log address; 0 if there are none. */
  get before(): number {
    return this.#before;
  }

  /** Must be called regularly. */
  tick(): void {
    const { leaseCount, clock, faults } = this.#ports;
    if (leaseCount() === 0) this.#before = 0;
    else if (clock.monotonic() >= this.#searchAt)
      this.#search().catch((error: unknown) =>
        faults.report('retention', 'cannot look for leased messages, retrying later', error),
      );
  }

  async #search(): Promise<void> {
    const { leased, completeFrom, clock } = this.#ports;
    this.#searchAt = Infinity;
    try {
      this.#before = (await leased.lacksSome()) ? completeFrom() : 0;
    } finally {
      this.#searchAt = clock.monotonic() + SEARCH_MS;
    }
  }
}
