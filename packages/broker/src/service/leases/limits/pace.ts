/** The share of one broker group in a rate. */
export interface RateShare {
  readonly count: number;
  readonly period: number;
}

/** Deliveries that were close together. They all count until `endsAt`. */
interface Batch {
  readonly beganAt: number;
  endsAt: number;
  count: number;
}

/** Time for which a rate that is not used is saved up, ms. */
const CREDIT_MS = 1_000;
/** Added to each period, because responses do not all take equally long, ms. */
const MARGIN_MS = 20;
/** A period of this length is spaced as if it included the credit. That costs at most 3 %, and needs no list of deliveries. */
const LONG_PERIOD_MS = 30_000;
/** Batches in one period at most. */
const BATCHES_MAX = 200;
/** A take that comes this long after the rate allowed it shows that the consumers were busy, ms. */
const LATE_MS = 60;

/**
 * The deliveries of one consumer group in one topic, under a rate. A token bucket spaces them, and a sliding window keeps its credit from
 * exceeding the count of a period. Times are monotonic. See docs/decisions/0085-limits-of-consumer-groups.md.
 */
export class Pace {
  readonly #masterSince: number;
  /** When the last delivery was due; null before the first. */
  #lastDueAt: number | null = null;
  /** Oldest first. */
  readonly #window: Batch[] = [];
  #inWindow = 0;
  /** When a delivery last used all that was allowed. */
  #exhaustedAt = -Infinity;
  /** When more was allowed after that; Infinity once a take has come for it. */
  #refilledAt = Infinity;
  #heldUntil = -Infinity;

  /** @param masterSince an earlier master may have used all its credit at this time */
  constructor(masterSince: number) {
    this.#masterSince = masterSince;
  }

  /** The messages that takes may get now. */
  allowed(rate: RateShare, now: number): number {
    if (this.waitMs(rate, now) > 0) return 0;
    const [credit, room] = [this.#credit(rate, now), rate.count - this.#inWindow];
    const isLate = now - this.#refilledAt > LATE_MS;
    this.#refilledAt = Infinity;
    if (!isLate || room >= credit || !this.#gainsByWaiting(rate, now, room)) return Math.min(credit, room);
    this.#heldUntil = (this.#window[0] as Batch).endsAt;
    return 0;
  }

  /** Time until a message is allowed; Infinity without a share. */
  waitMs(rate: RateShare, now: number): number {
    if (rate.count === 0) return Infinity;
    while ((this.#window[0]?.endsAt ?? Infinity) <= now) this.#inWindow -= this.#window.shift()?.count ?? 0;
    const roomAt = this.#inWindow < rate.count ? now : (this.#window[0] as Batch).endsAt;
    return Math.max(this.#dueAt(rate, now), roomAt, this.#heldUntil, now) - now;
  }

  /** Whether the rate has lately decided how many messages a take got. */
  isBinding(now: number): boolean {
    return now - this.#exhaustedAt < CREDIT_MS;
  }

  delivered(rate: RateShare, now: number, count: number): void {
    this.#lastDueAt = this.#dueAt(rate, now) + (count - 1) * spacingOf(rate);
    if (rate.period < LONG_PERIOD_MS) {
      let batch = this.#window.at(-1);
      if (batch === undefined || now - batch.beganAt >= rate.period / BATCHES_MAX)
        this.#window.push((batch = { beganAt: now, endsAt: now, count: 0 }));
      batch.endsAt = now + rate.period + MARGIN_MS;
      batch.count += count;
      this.#inWindow += count;
    }
    const waitMs = this.waitMs(rate, now);
    if (waitMs > 0) [this.#exhaustedAt, this.#refilledAt] = [now, now + waitMs];
  }

  /** Whether a new instance would allow no more than this one. */
  isRested(rate: RateShare, now: number): boolean {
    return this.waitMs(rate, now) === 0 && this.#inWindow === 0 && this.#dueAt(rate, now) <= now - CREDIT_MS;
  }

  /**
   * A batch consumer that took the rest of the window now could be busy when the window frees more, and so in every period. If it waits for
   * that instead, it loses what exceeds the credit.
   */
  #gainsByWaiting(rate: RateShare, now: number, room: number): boolean {
    const [next] = this.#window;
    if (next === undefined) return false;
    const busyUntil = now + Math.min(now - this.#exhaustedAt, CREDIT_MS);
    const lostMs = (room + next.count - 1) * spacingOf(rate) - CREDIT_MS;
    return busyUntil - next.endsAt > Math.max(0, lostMs);
  }

  #credit(rate: RateShare, now: number): number {
    return 1 + Math.floor((now - this.#dueAt(rate, now)) / spacingOf(rate));
  }

  /** When the next delivery is due. A time in the past is credit. */
  #dueAt(rate: RateShare, now: number): number {
    // The window of an earlier master is unknown, so its credit is paid back first.
    const lastDueAt = this.#lastDueAt ?? this.#masterSince + (rate.period < LONG_PERIOD_MS ? CREDIT_MS : 0);
    return Math.max(lastDueAt + spacingOf(rate), now - CREDIT_MS);
  }
}

function spacingOf({ count, period }: RateShare): number {
  return (period < LONG_PERIOD_MS ? period : period + CREDIT_MS + MARGIN_MS) / count;
}
