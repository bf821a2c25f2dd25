import type { Clock } from '@ledgermq/platform';
import type { RaftConfig } from '../ports/config.ts';

export type SyncWatchConfig = Pick<
  RaftConfig,
  'slowSyncMs' | 'slowSyncCount' | 'hangingSyncMs' | 'transferRetryMsMax'
>;

/** How long one sync that hung counts against a disk that has had none since. */
const SINGLE_HANG_MS = 20_000;

/** Measures the duration of syncs. A failing disk often becomes slow first. */
export class SyncWatch {
  readonly #config: SyncWatchConfig;
  readonly #clock: Clock;
  #startedAt: number | null = null;
  #endedAt = 0;
  #slowEndedAt = -Infinity;
  #lastMs = 0;
  #longestMs = 0;
  #slowInRow = 0;
  /** The event loop was blocked during the running sync, which may therefore have taken longer than it seems. */
  #discounted = false;

  constructor(config: SyncWatchConfig, clock: Clock) {
    this.#config = config;
    this.#clock = clock;
  }

  /** Duration of the last completed sync. */
  get lastMs(): number {
    return this.#lastMs;
  }

  get longestMs(): number {
    return this.#longestMs;
  }

  /** At least `slowSyncCount` consecutive syncs took longer than `slowSyncMs` each. */
  get slow(): boolean {
    return this.#slowInRow >= this.#config.slowSyncCount;
  }

  /** For how long the running sync has lasted; 0 if there is none. */
  get runningMs(): number {
    return this.#startedAt === null ? 0 : this.#clock.monotonic() - this.#startedAt;
  }

  /** The duration of the last sync, or of the running one if that is longer. */
  get currentMs(): number {
    return Math.max(this.#lastMs, this.runningMs);
  }

  /** A slow sync is running, or has just ended. */
  get slowNow(): boolean {
    const { slowSyncMs, hangingSyncMs } = this.#config;
    return this.#clock.monotonic() - this.#slowEndedAt < hangingSyncMs || this.runningMs > slowSyncMs;
  }

  /** The running sync has taken longer than `hangingSyncMs`. */
  get hanging(): boolean {
    return this.runningMs > this.#config.hangingSyncMs;
  }

  /**
   * Whether this member should not be offered leadership, because it would transfer it away again. Observations are valid
   * for `transferRetryMsMax`, because an idle disk provides no new ones.
   */
  get unfit(): boolean {
    if (this.hanging) return true;
    const ageMs = this.#clock.monotonic() - this.#endedAt;
    if (this.#lastMs > this.#config.hangingSyncMs && ageMs < SINGLE_HANG_MS) return true;
    return this.slow && ageMs < this.#config.transferRetryMsMax;
  }

  begin(): void {
    this.#startedAt = this.#clock.monotonic();
    this.#discounted = false;
  }

  end(): void {
    if (this.#startedAt === null) return;
    this.#endedAt = this.#clock.monotonic();
    this.#lastMs = this.#endedAt - this.#startedAt;
    this.#startedAt = null;
    if (this.#lastMs > this.#longestMs) this.#longestMs = this.#lastMs;
    if (this.#lastMs > this.#config.slowSyncMs) {
      this.#slowInRow++;
      this.#slowEndedAt = this.#endedAt;
    } else if (!this.#discounted) {
      this.#slowInRow = 0;
    }
  }

  /** The event loop was blocked for `ms`: a sync that was running may have completed long ago. */
  discount(ms: number): void {
    this.#discounted = true;
    if (this.#startedAt !== null) this.#startedAt = Math.min(this.#startedAt + ms, this.#clock.monotonic());
  }

  /** Resets the count of slow syncs. */
  forget(): void {
    this.#slowInRow = 0;
  }
}
