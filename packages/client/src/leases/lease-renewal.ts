import type { Clock } from '@ledgermq/platform';
import { RepeatingTimer } from '@ledgermq/protocol/net';
import { messageDetails } from '../consumer/listener-calls.ts';
import type { LeaseConfig } from './lease-options.ts';
import { leaseLost, type Lease } from './lease.ts';
import type { Overruns } from './overruns.ts';

/** The fraction of its time after which a lease is extended. That leaves the rest for a change of master. */
const RENEWED_AFTER = 1 / 3;
const LOOKS_PER_LEASE = 10;
/** The time that the broker has, after a blocked event loop, to say whether the leases still hold. */
const GRACE_MS = 1_000;

/**
 * Extends the leases of a worker's running handlers.
 *
 * A lease must be short, so that the messages of a frozen worker return soon, but a handler may run for much
 * longer. So each lease is extended after a third of its time. `Lease.expiresAt` moves only when the broker
 * has confirmed that. If it passes first, another worker may have the message, and the handler's signal is
 * aborted.
 */
export class LeaseRenewal {
  readonly #config: LeaseConfig;
  readonly #clock: Clock;
  readonly #overruns: Overruns;
  readonly #leases: Set<Lease> = new Set();
  /** The time until which each lease lasts if its latest extension succeeds. All times are monotonic. */
  readonly #askedUntil: WeakMap<Lease, number> = new WeakMap();
  #timer: RepeatingTimer | null = null;
  #tickedAt = 0;
  #renewedAt = 0;
  #graceUntil = 0;

  constructor(config: LeaseConfig, clock: Clock, overruns: Overruns) {
    this.#config = config;
    this.#clock = clock;
    this.#overruns = overruns;
  }

  /** Starts the timer. Must be called before a handler begins. */
  start(now: number): void {
    if (this.#timer !== null) return;
    this.#tickedAt = this.#renewedAt = now;
    this.#timer = new RepeatingTimer(this.#clock, this.#config.leaseTime / LOOKS_PER_LEASE, () =>
      this.#tick(),
    );
  }

  add(lease: Lease): void {
    this.#leases.add(lease);
  }

  delete(lease: Lease, now: number): void {
    this.#noteOverrun(lease, now);
    this.#leases.delete(lease);
  }

  /** Stops the timer. Returns the leases whose handlers are still running. */
  stop(): Lease[] {
    this.#timer?.stop();
    const leases = [...this.#leases];
    this.#leases.clear();
    return leases;
  }

  /** Extends the leases that are due. It does not wait for earlier extensions, because a blocked event loop reads no responses. */
  renew(now: number): void {
    const { leaseTime } = this.#config;
    for (const lease of this.#leases) {
      this.#noteOverrun(lease, now);
      const ms = lease.hasOverrun || lease.message.reconsumeTimes > 0 ? this.#overruns.leaseTime : leaseTime;
      if (this.#endOf(lease) - now <= ms - leaseTime * RENEWED_AFTER) this.#extend(lease, now, ms);
    }
    this.#renewedAt = now;
  }

  #tick(): void {
    const now = this.#clock.monotonic();
    if (this.#isBlock(now - this.#tickedAt)) this.#graceUntil = now + GRACE_MS;
    this.#tickedAt = now;
    for (const lease of this.#leases)
      if (now >= Math.max(lease.expiresAt, this.#graceUntil)) this.#lose(lease);
    this.renew(now);
  }

  #noteOverrun(lease: Lease, now: number): void {
    const ms = now - this.#renewedAt;
    if (this.#isBlock(ms) && now >= this.#endOf(lease)) this.#overruns.add(lease, ms);
  }

  #isBlock(ms: number): boolean {
    return ms > this.#config.leaseTime / 2;
  }

  #endOf(lease: Lease): number {
    return this.#askedUntil.get(lease) ?? lease.expiresAt;
  }

  #extend(lease: Lease, now: number, ms: number): void {
    this.#askedUntil.set(lease, now + ms);
    const extended = (result: string | Error): void => {
      if (result === 'done') lease.expiresAt = Math.max(lease.expiresAt, now + ms);
      else if (result instanceof Error) this.#askedUntil.delete(lease);
      else this.#lose(lease);
    };
    lease.settle('extend', extended, ms);
  }

  #lose(lease: Lease): void {
    if (!this.#leases.delete(lease)) return;
    if (!lease.hasOverrun)
      this.#config.logger.warn(messageDetails(lease.message), 'the lease of a running handler was lost');
    lease.lose(leaseLost(lease));
  }
}
