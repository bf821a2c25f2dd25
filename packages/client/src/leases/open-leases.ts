import { atDeadline, type Clock } from '@ledgermq/platform';
import { INVISIBLE_MS_MAX, lapseNoticeMs, throttleMsOf } from '@ledgermq/protocol';
import { summaryOfFailure, type Failure } from '../consumer/failure.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { badOptions, shutDownError } from '../errors.ts';
import { leaseLost, type Lease } from './lease.ts';
import { connectMessage, type LeasedMessage, type Settle } from './leased-message.ts';
import type { Settled } from './settler.ts';

export interface OpenLeasesPorts {
  readonly clock: Clock;
  readonly leaseTime: number;
  /** Called when the application has settled a message. */
  readonly onEnded: (lease: Lease) => void;
  readonly onDeadLetter: (message: MessageExt, failure: Failure) => void;
}

/** The multiple of the notice time within which ending leases share a report. */
const REPORTED_TOGETHER = 1.25;

/**
 * The messages that the application of a `SimpleConsumer` has received and not yet settled.
 *
 * The broker cannot tell a lease that the application lets run out from one whose process has crashed, and
 * only the first is a failure. So this class reports such a lease shortly before it ends. It also rejects a
 * second, different settlement of a message, and makes a shutdown wait for the open ones.
 */
export class OpenLeases {
  readonly #ports: OpenLeasesPorts;
  readonly #open: Set<Lease> = new Set();
  /** Messages for which a shutdown does not wait. */
  readonly #left: WeakSet<MessageExt<unknown>> = new WeakSet();
  /** Leases whose end needs no report, because it has been reported, or the application has tried to settle them. */
  readonly #accounted: WeakSet<Lease> = new WeakSet();
  #report: { readonly at: number; readonly cancel: () => void } | null = null;
  #prunedAt = -Infinity;
  #onChange: (() => void) | null = null;
  #closed = false;

  constructor(ports: OpenLeasesPorts) {
    this.#ports = ports;
  }

  get size(): number {
    this.#forgetExpired(this.#ports.clock.monotonic());
    return this.#open.size;
  }

  open(lease: Lease): LeasedMessage {
    this.#forgetExpired(lease.receivedAt);
    this.#open.add(lease);
    this.#watch(lease);
    return connectMessage(lease, this.#settle);
  }

  /**
   * Stops a shutdown from waiting for a message, because the loop that had it has ended. The message can still be settled.
   */
  leave(message: MessageExt<unknown>): void {
    this.#left.add(message);
    this.#onChange?.();
  }

  /** Waits up to `graceMs` until all messages are settled, and has the remaining ones delivered again at once. */
  async close(graceMs: number): Promise<void> {
    const { clock } = this.#ports;
    this.#report?.cancel();
    this.#report = { at: -Infinity, cancel: () => undefined };
    await new Promise<void>((resolve) => {
      const stopTimer = atDeadline(clock, clock.monotonic() + graceMs, resolve);
      this.#onChange = () => {
        const now = clock.monotonic();
        for (const { message, expiresAt } of this.#open)
          if (!this.#left.has(message) && expiresAt > now) return;
        stopTimer();
        resolve();
      };
      this.#onChange();
    });
    this.#closed = true;
    // The leases end now. That is no failure: the application may have stopped at another message of their batch.
    for (const lease of this.#open.values()) lease.settle('extend', null, 0);
    this.#open.clear();
  }

  /**
   * Settles a message for the application. It creates only one promise and one callback, because a batch has
   * thousands of messages.
   */
  readonly #settle: Settle = (lease, action, given, error) =>
    new Promise<void>((resolve, reject) => {
      const { clock, leaseTime, onDeadLetter } = this.#ports;
      if (this.#closed) throw shutDownError();
      requireTime(action, given);
      if (lease.ending !== null && lease.ending !== action)
        throw badOptions(`the message ${lease.message.msgId} is already settled (${lease.ending})`);
      const isExtension = action === 'extend';
      const ms = isExtension ? (given ?? leaseTime) : given;
      const extendedTo = isExtension ? clock.monotonic() + (ms ?? 0) : 0;
      const failure =
        action === 'acknowledge'
          ? null
          : { error, retryAfterMs: ms ?? null, final: action === 'dead-letter' };
      const onResult: Settled = (result) => {
        if (result === 'stale') return reject(leaseLost(lease));
        if (typeof result !== 'string') {
          if (!isExtension) this.#reopen(lease);
          return reject(result);
        }
        if (isExtension) this.#extended(lease, extendedTo);
        if (result === 'dead-letter' && failure !== null) onDeadLetter(lease.message, failure);
        return resolve();
      };
      if (action === 'throttle') lease.throttle(throttleMsOf(ms), onResult);
      else lease.settle(action, onResult, ms, (failure && summaryOfFailure(failure)) ?? undefined);
      if (isExtension) return void this.#accounted.add(lease);
      lease.ending = action;
      this.#open.delete(lease);
      this.#ports.onEnded(lease);
      this.#onChange?.();
    });

  #extended(lease: Lease, expiresAt: number): void {
    lease.expiresAt = expiresAt;
    this.#accounted.delete(lease);
    this.#watch(lease);
  }

  #watch({ expiresAt }: Lease): void {
    const { clock, leaseTime } = this.#ports;
    const at = expiresAt - lapseNoticeMs(leaseTime);
    if (this.#report !== null && this.#report.at <= at) return;
    this.#report?.cancel();
    this.#report = { at, cancel: atDeadline(clock, at, () => this.#reportLapses()) };
  }

  /**
   * Tells the broker that the leases which are about to run out count as failures. The broker alone could not
   * tell them from a crash.
   */
  #reportLapses(): void {
    const { clock, leaseTime } = this.#ports;
    const now = clock.monotonic();
    this.#report = null;
    for (const lease of this.#open) {
      const leftMs = Math.floor(lease.expiresAt - now);
      if (leftMs <= 0 || this.#accounted.has(lease)) continue;
      if (leftMs > REPORTED_TOGETHER * lapseNoticeMs(leaseTime)) this.#watch(lease);
      else {
        this.#accounted.add(lease);
        lease.settle('start', null, leftMs);
      }
    }
  }

  /** Opens a lease again whose settlement has failed, so that the application may settle it in another way. */
  #reopen(lease: Lease): void {
    lease.ending = null;
    this.#accounted.add(lease);
    this.#open.add(lease);
  }

  /** Limits the memory for messages that the application never settles. */
  #forgetExpired(now: number): void {
    if (now - this.#prunedAt < this.#ports.leaseTime) return;
    this.#prunedAt = now;
    for (const lease of this.#open) if (lease.expiresAt <= now) this.#open.delete(lease);
  }
}

function requireTime(action: string, ms: number | undefined): void {
  if (ms === undefined) return;
  if (typeof ms !== 'number' || (Number.isNaN(ms) && action !== 'throttle'))
    throw badOptions(`a time must be a number of ms, not ${ms}`);
  if (action === 'extend' && !(ms >= 1 && ms <= INVISIBLE_MS_MAX))
    throw badOptions(`a lease can be extended by 1 to ${INVISIBLE_MS_MAX} ms, not ${ms}`);
}
