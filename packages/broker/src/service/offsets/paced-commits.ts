import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { ConsumerOffset } from '../../machine/consumer-offsets.ts';

/** The longest time by which the commit of a pull is delayed. */
export const COMMIT_PACE_MS = 100;

/**
 * Thins out the commits that come with pulls, which would otherwise cost an entry and a sync on every replica for each pull. The first
 * commit of a queue passes. While more follow, only the latest of each interval is proposed, together with those of other queues.
 *
 * Nobody waits for these commits, and clients repeat them, so one that is held may always be dropped.
 */
export class PacedCommits {
  readonly #clock: Clock;
  readonly #queuesMax: number;
  readonly #propose: (due: ReadonlyMap<string, ConsumerOffset>) => void;
  /** The queues that have had a commit in this interval or the one before, with the commit that is held. */
  readonly #busy: Map<string, ConsumerOffset | null> = new Map();
  #timer: TimerHandle | null = null;

  /** @param queuesMax the commits of further queues pass */
  constructor(clock: Clock, queuesMax: number, propose: (due: ReadonlyMap<string, ConsumerOffset>) => void) {
    this.#clock = clock;
    this.#queuesMax = queuesMax;
    this.#propose = propose;
  }

  /** False if the caller has to propose the commit itself. */
  hold(queue: string, commit: ConsumerOffset): boolean {
    const isBusy = this.#busy.has(queue);
    if (isBusy || this.#busy.size < this.#queuesMax) this.#busy.set(queue, isBusy ? commit : null);
    this.#timer ??= this.#clock.setTimer(COMMIT_PACE_MS, () => this.#release());
    return isBusy;
  }

  /** A commit that is held must not follow a later one, which may move the offset back. */
  drop(queue: string): void {
    if (this.#busy.has(queue)) this.#busy.set(queue, null);
  }

  /** Proposes at once what is held. */
  flush(): void {
    if (this.#timer === null) return;
    this.#clock.clearTimer(this.#timer);
    this.#release();
  }

  clear(): void {
    this.#busy.clear();
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #release(): void {
    const due = new Map<string, ConsumerOffset>();
    for (const [queue, commit] of this.#busy) {
      if (commit === null) this.#busy.delete(queue);
      else {
        due.set(queue, commit);
        this.#busy.set(queue, null);
      }
    }
    this.#timer = due.size === 0 ? null : this.#clock.setTimer(COMMIT_PACE_MS, () => this.#release());
    if (due.size > 0) this.#propose(due);
  }
}
