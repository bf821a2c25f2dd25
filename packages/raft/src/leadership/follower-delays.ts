import type { LeaderView } from '../core/status.ts';

interface Sample {
  /** The entry whose acknowledgement is awaited, and since when. */
  readonly index: number;
  readonly since: number;
  waitedMs: number;
  /** The wait for the entry before. */
  readonly previousMs: number;
}

/**
 * Measures how long the voters take to acknowledge entries, one entry at a time and in whole ticks. A leader compares its own disk
 * with that: another leader helps only if the other disks are faster.
 */
export class FollowerDelays {
  readonly #samples = new Map<string, Sample>();

  /** Called every few ticks on a leader. */
  look(view: LeaderView, now: number): void {
    for (const voter of view.configuration.voters) {
      const sample = this.#samples.get(voter);
      const match = view.progressOf(voter)?.match ?? 0;
      if (sample !== undefined && match < sample.index) {
        sample.waitedMs = now - sample.since;
      } else if (sample?.index !== view.lastIndex) {
        const previousMs = sample?.waitedMs ?? 0;
        this.#samples.set(voter, { index: view.lastIndex, since: now, waitedMs: 0, previousMs });
      }
    }
  }

  /** Whether `voter` acknowledges entries in less than half of `syncMs`. */
  isFaster(voter: string, syncMs: number): boolean {
    const sample = this.#samples.get(voter);
    return sample !== undefined && Math.max(sample.waitedMs, sample.previousMs) * 2 < syncMs;
  }

  /** Must be called when the leader changes. */
  clear(): void {
    this.#samples.clear();
  }
}
