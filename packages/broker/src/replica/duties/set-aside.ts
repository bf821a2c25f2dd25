import type { Clock } from '@ledgermq/platform';
import { errorText, type Faults } from '../../metrics/faults.ts';

/** A message that a duty could not handle. It stays in the log, and the duty tries again later. */
export interface SetAsideItem {
  readonly duty: string;
  /** Log address of the message. */
  readonly physicalOffset: number;
  readonly failures: number;
  /** The last one. */
  readonly error: string;
  readonly retryInMs: number;
}

/** The messages that a master cannot deliver, check or relocate for now. */
export interface SetAsideStatus {
  readonly setAsideCount: number;
  /** The first of them. */
  readonly setAside: readonly SetAsideItem[];
}

interface Entry {
  readonly failures: number;
  readonly error: string;
  readonly retryAt: number;
  readonly stillWaits: () => boolean;
}

/** Messages per duty. Further ones that fail are reported, but neither listed nor held back. */
export const SET_ASIDE_MAX = 10_000;
/** The pause doubles with each failure. */
const BACK_OFF_MS_MIN = 1_000;
const BACK_OFF_MS_MAX = 60_000;
/** Minimum time between two searches of a full table for messages that are gone. */
const PRUNE_MS = 1_000;

/** The messages that one duty has set aside, by log address. */
export class SetAside {
  readonly #duty: string;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #faults: Faults;
  readonly #entries: Map<number, Entry> = new Map();
  #prunedAt = -Infinity;

  constructor(duty: string, clock: Pick<Clock, 'monotonic'>, faults: Faults) {
    this.#duty = duty;
    this.#clock = clock;
    this.#faults = faults;
  }

  get full(): boolean {
    if (this.#entries.size < SET_ASIDE_MAX) return false;
    if (this.#clock.monotonic() - this.#prunedAt >= PRUNE_MS) this.#prune();
    return this.#entries.size >= SET_ASIDE_MAX;
  }

  /** Whether the duty must pass over the message for now. */
  has(address: number): boolean {
    const entry = this.#entries.get(address);
    return entry !== undefined && entry.retryAt > this.#clock.monotonic();
  }

  /** @param stillWaits false when the message has been handled, by this duty or in another way such as a recall */
  add(address: number, error: unknown, stillWaits: () => boolean): void {
    const failures = (this.#entries.get(address)?.failures ?? 0) + 1;
    const fields = { physicalOffset: address, failures };
    this.#faults.report(this.#duty, 'a message was set aside, retrying later', error, fields);
    if (failures === 1 && this.full) return;
    const pauseMs = Math.min(BACK_OFF_MS_MIN * 2 ** (failures - 1), BACK_OFF_MS_MAX);
    const retryAt = this.#clock.monotonic() + pauseMs;
    this.#entries.set(address, { failures, error: errorText(error), retryAt, stillWaits });
  }

  /** The duty has handled a message that continues to wait. */
  delete(address: number): void {
    this.#entries.delete(address);
  }

  list(): SetAsideItem[] {
    this.#prune();
    const now = this.#clock.monotonic();
    return Array.from(this.#entries, ([physicalOffset, { failures, error, retryAt }]) => {
      const retryInMs = Math.max(0, Math.ceil(retryAt - now));
      return { duty: this.#duty, physicalOffset, failures, error, retryInMs };
    });
  }

  #prune(): void {
    this.#prunedAt = this.#clock.monotonic();
    for (const [address, { stillWaits }] of this.#entries) if (!stillWaits()) this.#entries.delete(address);
  }
}
