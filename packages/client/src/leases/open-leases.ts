import type { Clock } from '@ledgermq/platform';
import { INVISIBLE_MS_MAX } from '@ledgermq/protocol/internal';
import { summaryOfFailure, type Failure } from '../consumer/failure.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { atDeadline } from '../network/deadline.ts';
import { badOptions, shutDownError, type MQClientException } from '../network/errors.ts';
import { leaseLost, type Lease } from './lease.ts';
import { connectMessage, type LeasedMessage, type Settle } from './leased-message.ts';

export interface OpenLeasesPorts {
  readonly clock: Clock;
  readonly leaseTime: number;
  readonly onDeadLetter: (message: MessageExt, failure: Failure) => void;
}

/** The messages that the application of a `SimpleConsumer` has received and not yet settled. */
export class OpenLeases {
  readonly #ports: OpenLeasesPorts;
  readonly #open: Map<MessageExt<unknown>, Lease> = new Map();
  /** Messages for which a shutdown does not wait. */
  readonly #left: WeakSet<MessageExt<unknown>> = new WeakSet();
  #prunedAt = -Infinity;
  #onChange: (() => void) | null = null;
  #closed = false;

  constructor(ports: OpenLeasesPorts) {
    this.#ports = ports;
  }

  get size(): number {
    this.#forgetExpired();
    return this.#open.size;
  }

  open(lease: Lease): LeasedMessage {
    this.#forgetExpired();
    this.#open.set(lease.message, lease);
    let ending: string | null = null;
    return connectMessage(lease.message, async (action, ms, error) => {
      if (this.#closed) throw shutDownError();
      requireTime(action, ms);
      if (ending !== null && ending !== action)
        throw badOptions(`the message ${lease.message.msgId} is already settled (${ending})`);
      if (action !== 'extend') ending = action;
      try {
        await this.#settle(lease, action, ms, error);
      } catch (failure) {
        // The application may settle it in another way.
        if (action !== 'extend' && (failure as MQClientException).code !== 'ERR_MQ_LEASE_LOST') {
          ending = null;
          this.#open.set(lease.message, lease);
        }
        throw failure;
      }
    });
  }

  /** The loop that had this message has ended. It can still be settled. */
  leave(message: MessageExt<unknown>): void {
    this.#left.add(message);
    this.#onChange?.();
  }

  /** Waits up to `graceMs` until all are settled, and has the others delivered again at once. */
  async close(graceMs: number): Promise<void> {
    const { clock } = this.#ports;
    await new Promise<void>((resolve) => {
      const stopTimer = atDeadline(clock, clock.monotonic() + graceMs, resolve);
      this.#onChange = () => {
        const now = clock.monotonic();
        for (const [message, { expiresAt }] of this.#open)
          if (!this.#left.has(message) && expiresAt > now) return;
        stopTimer();
        resolve();
      };
      this.#onChange();
    });
    this.#closed = true;
    for (const lease of this.#open.values()) lease.settle('retry', null, 0);
    this.#open.clear();
  }

  #settle(lease: Lease, ...[action, given, error]: Parameters<Settle>): Promise<void> {
    const { clock, leaseTime, onDeadLetter } = this.#ports;
    const ms = action === 'extend' ? (given ?? leaseTime) : given;
    const failure = { error, retryAfterMs: ms ?? null, final: action === 'dead-letter' };
    const askedAt = clock.monotonic();
    if (action !== 'extend') this.#open.delete(lease.message);
    const settled = new Promise<void>((resolve, reject) => {
      const onResult = (result: string | Error): void => {
        if (result instanceof Error || result === 'stale') {
          reject(result instanceof Error ? result : leaseLost(lease));
          return;
        }
        if (action === 'extend') lease.expiresAt = askedAt + (ms ?? 0);
        if (result === 'dead-letter') onDeadLetter(lease.message, failure);
        resolve();
      };
      lease.settle(action, onResult, ms, summaryOfFailure(failure) ?? undefined);
    });
    this.#onChange?.();
    return settled;
  }

  /** Limits the memory for messages that the application never settles. */
  #forgetExpired(): void {
    const { clock, leaseTime } = this.#ports;
    const now = clock.monotonic();
    if (now - this.#prunedAt < leaseTime) return;
    this.#prunedAt = now;
    for (const [message, { expiresAt }] of this.#open) if (expiresAt <= now) this.#open.delete(message);
  }
}

function requireTime(action: string, ms: number | undefined): void {
  if (ms === undefined) return;
  if (typeof ms !== 'number' || Number.isNaN(ms))
    throw badOptions(`a time must be a number of ms, not ${ms}`);
  if (action === 'extend' && !(ms >= 1 && ms <= INVISIBLE_MS_MAX))
    throw badOptions(`a lease can be extended by 1 to ${INVISIBLE_MS_MAX} ms, not ${ms}`);
}
