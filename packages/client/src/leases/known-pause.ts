import type { Clock } from '@ledgermq/platform';
import { THROTTLED_MS } from '@ledgermq/protocol';
import { GRACE_MS, type Fault } from '../health/fault.ts';

/**
 * What a client knows of the throttle of its group in one topic at one broker group.
 *
 * The master keeps the pause, and hands out nothing during it. The client only must not begin the messages that
 * were leased before. So it needs no timer, and a test that moves the time of the cluster ends the pause.
 */
export class KnownPause {
  readonly #clock: Clock;
  /** Changes whenever the messages received so far may be from before a pause. */
  #epoch = 0;
  /** The requests for a pause that have not ended yet. */
  #asking = 0;
  /** The monotonic time at which a pause ends that is long enough to report; 0 if there is none. */
  #reportedUntil = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A number to keep with a message that arrives now. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether a message that has arrived at this epoch must be given back instead of begun. */
  forbids(epoch: number): boolean {
    return this.#asking > 0 || epoch !== this.#epoch;
  }

  /** Notes that this client is about to ask for a pause. `answered` must follow. */
  asked(): void {
    this.#asking += 1;
  }

  answered(): void {
    this.#asking -= 1;
    this.#epoch += 1;
  }

  /** Reads the fields of a successful response. */
  heard(fields: Readonly<Record<string, string>>): void {
    const leftMs = Number(fields[THROTTLED_MS] ?? 0);
    if (!(leftMs > 0)) {
      this.#reportedUntil = 0;
      return;
    }
    const now = this.#clock.monotonic();
    this.#epoch += 1;
    if (leftMs >= GRACE_MS || this.#reportedUntil > now) this.#reportedUntil = now + leftMs;
  }

  /** The reason why the consumer gets nothing. Short pauses are part of its normal work. */
  faults(topic: string, brokerName: string): Fault[] {
    if (this.#reportedUntil <= this.#clock.monotonic()) return [];
    const reason = `a handler has returned throttleFor, so the consumer group pauses in ${topic}; it goes on by itself`;
    return [{ cause: 'throttled', key: `throttled ${topic}`, reason, topic, brokerName, isLasting: true }];
  }
}
