import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { LeaseAction } from '../lease-requests.ts';

const GRACE_MS = 60_000;
/** The length of a pause, as a multiple of the time for which the message has been failing. */
const BACK_OFF = 3;
/**
 * The time for which a `Worker` gives a message back in an outage. The first and last failures of an outage
 * may look like other causes.
 */
const OUTAGE_PAUSE_MS = 5_000;

type Release = Extract<LeaseAction, { readonly type: 'release' }>;

/**
 * Decides when a failure whose cause may pass begins to count as an attempt.
 *
 * A topic that a deploy has yet to create looks like a misspelt one. Counting such failures at once would
 * make dead letters of healthy messages, and never counting them would repeat a message for ever. So they
 * count from a minute after the message's first such failure. The times are kept only in the master's memory.
 * See docs/decisions/0096-excuses-end.md.
 */
export class GracePeriods {
  /**
   * The time of each message's first such failure, by queue and offset. A queue gets at most two entries for
   * each of its rows.
   */
  #since = new WeakMap<LeasedQueue, Map<number, number>>();
  #term = -1;
  readonly #currentTerm: () => number;

  constructor(currentTerm: () => number) {
    this.#currentTerm = currentTerm;
  }

  /**
   * The release to apply: uncounted and with a growing pause during the minute, and counted afterwards. An
   * outage or a new term begins the minute again.
   */
  resolve(queue: LeasedQueue, offset: number, action: Release, now: number): Release {
    if (action.hasGrace !== true) {
      if (!action.counted && (action.delayMs ?? 0) >= OUTAGE_PAUSE_MS) this.#since.get(queue)?.delete(offset);
      return action;
    }
    if (this.#term !== this.#currentTerm()) [this.#term, this.#since] = [this.#currentTerm(), new WeakMap()];
    const times = this.#since.get(queue) ?? new Map<number, number>();
    if (times.size >= 2 * queue.rows.count)
      for (const known of times.keys()) if (queue.rows.find(known) < 0) times.delete(known);
    const since = times.get(offset) ?? now;
    this.#since.set(queue, times.set(offset, since));
    const failingMs = now - since;
    if (failingMs >= GRACE_MS) return { ...action, counted: true, delayMs: null };
    const pauseMs = Math.ceil(Math.min(BACK_OFF * failingMs, GRACE_MS - failingMs));
    return { ...action, delayMs: Math.max(action.delayMs ?? 0, pauseMs) };
  }
}
