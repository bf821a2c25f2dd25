/** The share of one broker group in a rate. */
export interface RateShare {
  readonly count: number;
  readonly period: number;
}

/** Deliveries that were close together. All of them count towards the rate until `endsAt`. */
interface Batch {
  readonly beganAt: number;
  endsAt: number;
  count: number;
}

/** Time for which a rate that is not used is saved up, ms. */
const CREDIT_MS = 1_000;
/** The time that is added to each period, because responses do not all take equally long, ms. */
const MARGIN_MS = 20;
/**
 * The length from which a period is spaced as if it included the credit. That costs at most 3 %, and needs no
 * list of deliveries.
 */
const LONG_PERIOD_MS = 30_000;
/** Batches in one period at most. */
const BATCHES_MAX = 200;
/** The delay after the rate has allowed a delivery from which a receive shows that the consumers were busy, ms. */
const LATE_MS = 60;

/**
 * Spaces the deliveries of one consumer group in one topic, so that no period has more than the rate allows.
 *
 * A token bucket spaces the deliveries, and saves up to a second of unused credit. That credit alone could
 * exceed the count of a period, so a sliding window limits it too. Times are monotonic. See
 * docs/decisions/0085-limits-of-consumer-groups.md.
 */
export class Pace {
  readonly #masterSince: number;
  /** The time at which the last delivery was due; null before the first. */
  #lastDueAt: number | null = null;
  /** The deliveries of the last period, oldest first. */
  readonly #window: Batch[] = [];
  #inWindow = 0;
  /** The time at which a delivery last used all that was allowed. */
  #exhaustedAt = -Infinity;
  /** The time at which more was allowed after `#exhaustedAt`; Infinity once a receive has come for it. */
  #refilledAt = Infinity;
  #heldUntil = -Infinity;

  /**
   * @param masterSince the time at which this replica became master. The former master may have used all its credit then
   */
  constructor(masterSince: number) {
    this.#masterSince = masterSince;
  }

  /** The messages that receives may get now. */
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

  /** Whether the rate has lately decided how many messages a receive got. */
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
   * Whether a batch consumer gets more by waiting until the window frees its next batch. If it got the small
   * rest now, it could be busy at that moment, and so in every period. If it waits, it loses what exceeds the
   * credit.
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

  /** The time at which the next delivery is due. A time in the past is credit. */
  #dueAt(rate: RateShare, now: number): number {
    // The window of an earlier master is unknown, so its credit is paid back first.
    const lastDueAt = this.#lastDueAt ?? this.#masterSince + (rate.period < LONG_PERIOD_MS ? CREDIT_MS : 0);
    return Math.max(lastDueAt + spacingOf(rate), now - CREDIT_MS);
  }
}

function spacingOf({ count, period }: RateShare): number {
  return (period < LONG_PERIOD_MS ? period : period + CREDIT_MS + MARGIN_MS) / count;
}
