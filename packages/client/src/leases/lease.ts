import type { MessageQueue } from '@ledgermq/protocol';
import type { SettleAction } from '@ledgermq/protocol/internal';
import type { CallSource } from '../consumer/delivery.ts';
import { summaryOfFailure, type Failure } from '../consumer/failure.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { MQClientException } from '../network/errors.ts';
import type { Settled, Settler } from './settler.ts';

/** A received message, which no other member of the group gets until it is settled or its time is over. */
export class Lease implements CallSource {
  readonly message: MessageExt;
  /** Monotonic times. */
  readonly receivedAt: number;
  expiresAt: number;
  /** Whether it may be much older than its response, because the request was repeated. */
  mayBeOlder = false;
  /** How the application of a `SimpleConsumer` has settled it. */
  ending: SettleAction | null = null;
  readonly #id: number;
  readonly #settler: Settler;
  #lost: AbortController | null = null;

  constructor(settler: Settler, message: MessageExt, id: number, receivedAt: number, leaseMs: number) {
    this.#settler = settler;
    this.message = message;
    this.#id = id;
    this.receivedAt = receivedAt;
    this.expiresAt = receivedAt + leaseMs;
  }

  get queue(): MessageQueue {
    const { topic, brokerName } = this.#settler;
    return { topic, brokerName, queueId: this.message.queueId };
  }

  get signal(): AbortSignal {
    return (this.#lost ??= new AbortController()).signal;
  }

  get isLost(): boolean {
    return this.#lost?.signal.aborted ?? false;
  }

  /** Aborts `signal`. */
  lose(reason: Error): void {
    (this.#lost ??= new AbortController()).abort(reason);
  }

  /** `ms` and `error` are those of a `Settlement`. */
  settle(action: SettleAction, settled: Settled | null, ms?: number, error?: string): void {
    const { message } = this;
    const { queueId, queueOffset } = message;
    this.#settler.add({ action, queueId, queueOffset, lease: this.#id, ms, error, message, settled });
  }

  /** The message is delivered again, or becomes a dead letter. */
  fail(failure: Failure, settled: Settled): void {
    const error = summaryOfFailure(failure) ?? undefined;
    this.settle(failure.final ? 'dead-letter' : 'retry', settled, failure.retryAfterMs ?? undefined, error);
  }

  /** Others can get the message after this time, and this delivery does not count as an attempt. */
  giveBack(ms = 0): void {
    this.settle('release', null, ms);
  }
}

export function leaseLost({ message }: Lease): MQClientException {
  const text = `the lease of message ${message.msgId} has ended, and another consumer may have it`;
  return new MQClientException('ERR_MQ_LEASE_LOST', text, { outcome: 'rejected' });
}
