import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { ConsumerOffset } from '../../machine/tables/consumer-offsets.ts';

/** The longest time by which the commit of a pull is delayed. */
export const COMMIT_PACE_MS = 100;
/** In this last part of an interval, the commits go with any other entry. */
const SHARING_MS = 30;

/**
 * Thins out the commits that come with pulls, which would otherwise cost an entry and a sync on every replica for each pull. The first
 * commit after a pause passes. While more follow, each interval has one entry, with the latest commit of each queue.
 *
 * Nobody waits for these commits, and clients repeat them, so one that is held may always be dropped.
 */
export class PacedCommits {
  readonly #clock: Clock;
  readonly #queuesMax: number;
  readonly #propose: (due: ReadonlyMap<string, ConsumerOffset>) => void;
  #held: Map<string, ConsumerOffset> = new Map();
  /** Null in a pause. */
  #timer: TimerHandle | null = null;
  /** Monotonic end of the interval. */
  #dueAt = 0;

  /** @param queuesMax the commits of further queues pass */
  constructor(clock: Clock, queuesMax: number, propose: (due: ReadonlyMap<string, ConsumerOffset>) => void) {
    this.#clock = clock;
    this.#queuesMax = queuesMax;
    this.#propose = propose;
  }

  /** False if the caller has to propose the commit itself. */
  hold(queue: string, commit: ConsumerOffset): boolean {
    const holds = this.#timer !== null && (this.#held.size < this.#queuesMax || this.#held.has(queue));
    if (holds) this.#held.set(queue, commit);
    this.#timer ??= this.#beginInterval();
    return holds;
  }

  /** A commit that is held must not follow a later one, which may move the offset back. */
  drop(queue: string): void {
    this.#held.delete(queue);
  }

  /** Proposes at once what is held. */
  flush(): void {
    if (this.#timer === null) return;
    this.#clock.clearTimer(this.#timer);
    this.#release();
  }

  /** An entry is about to be proposed anyway. */
  joinEntry(): void {
    if (this.#held.size > 0 && this.#clock.monotonic() >= this.#dueAt - SHARING_MS) this.flush();
  }

  clear(): void {
    this.#held.clear();
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #beginInterval(): TimerHandle {
    this.#dueAt = this.#clock.monotonic() + COMMIT_PACE_MS;
    return this.#clock.setTimer(COMMIT_PACE_MS, () => this.#release());
  }

  #release(): void {
    const due = this.#held;
    this.#held = new Map();
    this.#timer = due.size === 0 ? null : this.#beginInterval();
    if (due.size > 0) this.#propose(due);
  }
}
