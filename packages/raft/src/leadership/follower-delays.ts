import type { LeaderView } from '../core/status.ts';

interface Delay {
  /** The entry whose acknowledgement is awaited, since when, and for how long it was seen to be missing. */
  index: number;
  since: number;
  waitedMs: number;
  /** The longest recent wait for an earlier entry, and when it ended. */
  earlierMs: number;
  earlierAt: number;
}

/**
 * Measures how long the voters take to acknowledge entries, one entry at a time and in whole ticks. A leader compares its own disk
 * with that: another leader helps only if the other disks are faster.
 */
export class FollowerDelays {
  readonly #delays = new Map<string, Delay>();
  readonly #memoryMs: number;
  /** The commit index behind which entries wait, and since when; null if none wait. */
  #stuck: { readonly index: number; readonly since: number } | null = null;
  #commitWaitMs = 0;

  /** @param memoryMs how long a wait counts at least. When a storage that all share recovers, one of the disks is the last. */
  constructor(memoryMs: number) {
    this.#memoryMs = memoryMs;
  }

  /** For how long entries have waited without any being committed. */
  get commitWaitMs(): number {
    return this.#commitWaitMs;
  }

  /** Called every few ticks on a leader. */
  look(view: LeaderView, now: number): void {
    const { lastIndex: index, commitIndex } = view;
    if (commitIndex === index) this.#stuck = null;
    else if (this.#stuck?.index !== commitIndex) this.#stuck = { index: commitIndex, since: now };
    this.#commitWaitMs = now - (this.#stuck?.since ?? now);
    for (const voter of view.configuration.voters) {
      const delay = this.#delays.get(voter);
      if (delay === undefined) {
        this.#delays.set(voter, { index, since: now, waitedMs: 0, earlierMs: 0, earlierAt: now });
      } else if ((view.progressOf(voter)?.match ?? 0) < delay.index) {
        delay.waitedMs = now - delay.since;
      } else if (delay.index < index) {
        if (delay.waitedMs >= delay.earlierMs || now - delay.earlierAt > this.#memoryMs) {
          delay.earlierMs = delay.waitedMs;
          delay.earlierAt = delay.since + delay.waitedMs;
        }
        delay.index = index;
        delay.since = now;
        delay.waitedMs = 0;
      }
    }
  }

  /** Whether `voter` acknowledges entries in less than half of `ms`. Waits that ended long before the time `since` do not count. */
  isFaster(voter: string, ms: number, since: number): boolean {
    const delay = this.#delays.get(voter);
    if (delay === undefined) return false;
    const earlierMs = delay.earlierAt + this.#memoryMs < since ? 0 : delay.earlierMs;
    return Math.max(delay.waitedMs, earlierMs) * 2 < ms;
  }

  /** Must be called when the leader changes. */
  clear(): void {
    this.#delays.clear();
    this.#stuck = null;
  }
}
