import { RemotingTooMuchRequestException } from '../errors.ts';
import { withReason, type FailureReason } from '../network/failure-reason.ts';
import type { LoopStalls } from '../network/loop-stalls.ts';

/** A monotonic time before all others. Finite, so that adding an infinite timeout gives a number. */
export const NEVER: number = Number.MIN_SAFE_INTEGER;
/** By this much a send may outlast a limit that the application has set, so that it can share a frame. */
const SPREAD_MS = 20;
/** By this much the wait of a default send for a slot may grow, so that a large import succeeds and lasting overload still fails. */
const SLOT_EXTENSION_MS_MAX = 20_000;

/** How much time a send has. Sends without a `timeout` share one such object. */
export interface TimeLimit {
  /** The option that has set it. Only a `timeout` runs on while the event loop is blocked. */
  readonly source: 'default' | 'retryDeadline' | 'timeout';
  readonly ms: number;
  readonly stalls: Pick<LoopStalls, 'between'>;
}

/** When a send gives up. Times are monotonic. */
export class Deadline {
  readonly limit: TimeLimit;
  /** The send has waited behind others: for a slot, for its sharding key or for the window of its broker group. */
  hasWaited: boolean = false;
  readonly #calledAt: number;
  #from: number;

  constructor(limit: TimeLimit, now: number) {
    this.limit = limit;
    this.#calledAt = now;
    this.#from = now;
  }

  /** The deadline if the event loop is never blocked. */
  get earliest(): number {
    return this.#from + this.limit.ms;
  }

  /** The deadline as of now. It only ever moves to a later time. */
  at(now: number): number {
    const { source, stalls } = this.limit;
    return source === 'timeout' ? this.earliest : this.earliest + stalls.between(this.#from, now);
  }

  /** Counts the time from the moment at which a send ahead of this one was stored, unless that was before. */
  restart(storedAt: number): void {
    if (storedAt > this.#from) this.#from = storedAt;
  }

  /** Like `restart`, for a send that waits for a slot. A limit that the application has set stays as it is. */
  extendSlotWait(storedAt: number): void {
    if (this.limit.source === 'default')
      this.restart(Math.min(storedAt, this.#calledAt + SLOT_EXTENSION_MS_MAX));
  }

  /**
   * The admission rule: whether to start an attempt whose response may take `responseMs`. If the deadline cut it short, "not stored" would
   * become "unknown". A send may always use the first half of its time.
   */
  admits(responseMs: number, now: number): boolean {
    return now < this.latestStart(responseMs, now);
  }

  latestStart(responseMs: number, now: number): number {
    return this.at(now) - Math.min(responseMs, this.limit.ms / 2);
  }

  /** Time beyond the deadline in which a default send that has waited behind a stored one may learn its outcome. The total at most doubles. */
  overtimeMs(storedAt: number): number {
    const { source, ms } = this.limit;
    if (source !== 'default' || storedAt <= this.#calledAt) return 0;
    return Math.max(0, this.#calledAt + ms - this.#from);
  }

  isNear({ earliest }: Deadline): boolean {
    return earliest === this.earliest || Math.abs(earliest - this.earliest) <= SPREAD_MS;
  }

  /** The error of a send that has used up its time behind others. @param cause why those have been failing, if they have */
  refusal(why: string, reason: FailureReason, cause: Error | undefined): RemotingTooMuchRequestException {
    const { source, ms } = this.limit;
    const option = source === 'timeout' ? source : 'retryDeadline';
    const text = `the send could not start in time: ${why}. Send fewer messages at once, or raise ${option} (${ms} ms)`;
    return withReason(new RemotingTooMuchRequestException(text, { outcome: 'unavailable', cause }), reason);
  }
}

/** A frame has the latest deadline of its sends, of which there is at least one. */
export function latestDeadline(sends: readonly { readonly deadline: Deadline }[]): Deadline {
  let latest: Deadline | undefined;
  for (const { deadline } of sends)
    if (latest === undefined || deadline.earliest > latest.earliest) latest = deadline;
  return latest as Deadline;
}
