import type { SettleAction } from '@ledgermq/protocol/internal';
import { MessageExt } from '../message/message-ext.ts';
import type { Lease } from './lease.ts';

/** A message of a `SimpleConsumer`. Unless one of its methods is called within `leaseTime`, it is delivered again. */
export interface LeasedMessage<T = Buffer> extends MessageExt<T> {
  /**
   * The message is processed. Resolves when a majority of the broker group has stored that; it is never delivered to this group again.
   *
   * @throws MQClientException ERR_MQ_LEASE_LOST if the broker no longer knows this delivery. The other methods do so as soon as the message was
   *   delivered again.
   */
  ack(): Promise<void>;
  /**
   * This attempt has failed: the message is delivered again after `ms`, or becomes a dead letter if it has no redeliveries left.
   *
   * @param error is stored with the dead letter.
   */
  retryIn(ms: number, error?: unknown): Promise<void>;
  /** Like `retryIn`, with the delay of the group's retry policy: by default 10 s, 30 s, 1 min and so on. */
  retry(error?: unknown): Promise<void>;
  /** Moves the message to the dead letters of the group, with this error as the reason. */
  deadLetter(error?: unknown): Promise<void>;
  /** Keeps the message for this many ms from now. Default: `leaseTime`. */
  extend(ms?: number): Promise<void>;
}

/** `ms` is undefined for the default. */
export type Settle = (
  lease: Lease,
  action: Exclude<SettleAction, 'release'>,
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

  deadLetter(error: unknown = null): Promise<void> {
    return this.#settle(this.#lease, 'dead-letter', undefined, error);
  }

  extend(ms?: number): Promise<void> {
    return this.#settle(this.#lease, 'extend', ms, null);
  }
}
