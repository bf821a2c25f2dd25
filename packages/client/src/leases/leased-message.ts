import type { SettleAction } from '@ledgermq/protocol';
import { MessageExt } from '../message/message-ext.ts';
import type { Lease } from './lease.ts';

/**
 * A message that a `SimpleConsumer` has received. It is hidden from the rest of the consumer group for
 * `leaseTime`. Within that time, call `ack`, `retry`, `retryIn`, `throttleFor` or `deadLetter`, or get more time with
 * `extend`. Otherwise the attempt has failed.
 *
 * Once the message has been delivered again, these methods reject with `ERR_MQ_LEASE_LOST`. Only a late `ack`
 * usually still succeeds.
 */
export interface LeasedMessage<T = Buffer> extends MessageExt<T> {
  /**
   * Acknowledges the message, so that this consumer group does not get it again. Resolves when a majority of
   * the broker group has stored the acknowledgement.
   *
   * @throws MQClientException ERR_MQ_LEASE_LOST if the broker no longer knows this delivery.
   */
  ack(): Promise<void>;
  /**
   * Reports a failed attempt. The message is delivered again after `ms` milliseconds, or becomes a dead
   * letter if it has no retries left.
   *
   * @param error the reason, which is stored with the dead letter.
   */
  retryIn(ms: number, error?: unknown): Promise<void>;
  /**
   * Reports a failed attempt. The message is delivered again after the delay of the group's retry policy: by
   * default 10 s, 30 s, 1 min and so on. If it has no retries left, it becomes a dead letter.
   *
   * @param error the reason, which is stored with the dead letter.
   */
  retry(error?: unknown): Promise<void>;
  /**
   * Pauses the consumer group in this topic for `ms` milliseconds, and has the message delivered again afterwards. Use it when a
   * service tells you to slow down. It costs no retry and keeps the order. More than an hour counts as an hour, and `NaN`, 0 and a
   * negative time count as a second.
   */
  throttleFor(ms: number): Promise<void>;
  /** Moves the message to the dead letters of the group, with this error as the reason. */
  deadLetter(error?: unknown): Promise<void>;
  /** Makes the lease end `ms` milliseconds from now, at most 7 days. Default: `leaseTime`. */
  extend(ms?: number): Promise<void>;
}

/** Settles a lease for a method of `LeasedMessage`. `ms` is undefined for the default. */
export type Settle = (
  lease: Lease,
  action: Exclude<SettleAction, 'release'> | 'throttle',
  ms: number | undefined,
  error: unknown,
) => Promise<void>;

/** Connects a message to its lease before the application gets it. */
export let connectMessage: (lease: Lease, settle: Settle) => LeasedMessage;

export class SettlingMessage extends MessageExt implements LeasedMessage {
  static {
    connectMessage = (lease, settle) => {
      const own = lease.message as SettlingMessage;
      own.#lease = lease;
      own.#settle = settle;
      return own;
    };
  }

  #lease!: Lease;
  #settle!: Settle;

  ack(): Promise<void> {
    return this.#settle(this.#lease, 'acknowledge', undefined, null);
  }

  retryIn(ms: number, error: unknown = null): Promise<void> {
    return this.#settle(this.#lease, 'retry', ms, error);
  }

  retry(error: unknown = null): Promise<void> {
    return this.#settle(this.#lease, 'retry', undefined, error);
  }

  throttleFor(ms: number): Promise<void> {
    return this.#settle(this.#lease, 'throttle', ms, null);
  }

  deadLetter(error: unknown = null): Promise<void> {
    return this.#settle(this.#lease, 'dead-letter', undefined, error);
  }

  extend(ms?: number): Promise<void> {
    return this.#settle(this.#lease, 'extend', ms, null);
  }
}
