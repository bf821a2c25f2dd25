import type { Clock } from '@ledgermq/platform';
import type { MessageQueue } from '@ledgermq/protocol';
import { type SettleAction, IN_RETRY_TOPIC } from '@ledgermq/protocol/internal';
import type { CallSource } from '../consumer/delivery.ts';
import { summaryOfFailure, type Failure } from '../consumer/failure.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { MQClientException } from '../errors.ts';
import type { OutgoingMessage } from '../producer/outgoing-message.ts';
import type { Settled, Settler } from './settler.ts';

/** A received message, which no other member of the group gets until it is settled or its time is over. */
export class Lease implements CallSource {
  readonly message: MessageExt;
  /** Monotonic times. The lease certainly lasts until `expiresAt`. */
  receivedAt: number;
  expiresAt: number;
  /** For these two, see `ReceiveResult`. */
  isSuspect = false;
  isOrdered = false;
  /** See `Overruns`. */
  hasOverrun = false;
  /** The next message of its run, which may begin only when this one has succeeded. */
  follower: Lease | null = null;
  /** This message and all that follow it. */
  runLength = 1;
  /** How the application of a `SimpleConsumer` has settled it. */
  ending: SettleAction | null = null;
  /** What its handler has emitted; null if nothing. */
  outputs: OutgoingMessage[] | null = null;
  readonly id: number;
  readonly #settler: Settler;
  #lost: AbortController | null = null;
  #isWatched = false;

  constructor(settler: Settler, message: MessageExt, id: number, receivedAt: number, expiresAt: number) {
    this.#settler = settler;
    this.message = message;
    this.id = id;
    this.receivedAt = receivedAt;
    this.expiresAt = expiresAt;
  }

  get queue(): MessageQueue {
    const { topic, brokerName } = this.#settler;
    return { topic, brokerName, queueId: this.message.queueId };
  }

  get signal(): AbortSignal {
    this.#isWatched = true;
    return (this.#lost ??= new AbortController()).signal;
  }

  get isFromRetryTopic(): boolean {
    return this.id >= IN_RETRY_TOPIC;
  }

  get isLost(): boolean {
    return this.#lost?.signal.aborted ?? false;
  }

  /** Whether its handler has an aborted `signal`, and so may return without having done its work. */
  get isAborted(): boolean {
    return this.#isWatched && this.isLost;
  }

  /** Aborts `signal`. */
  lose(reason: Error): void {
    (this.#lost ??= new AbortController()).abort(reason);
  }

  /** `ms` and `error` are those of a `Settlement`. */
  settle(action: SettleAction, settled: Settled | null, ms?: number, error?: string): void {
    const { message } = this;
    const { queueId, queueOffset } = message;
    this.#settler.add({ action, queueId, queueOffset, lease: this.id, ms, error, message, settled });
  }

  /** Extends the lease before its message begins. It is valid if the broker agrees while at least half of the new time is left. */
  confirm(action: 'extend' | 'start', clock: Clock, ms: number, done: (isValid: boolean) => void): void {
    const askedAt = clock.monotonic();
    const settled: Settled = (result) => {
      if (result === 'done') this.expiresAt = askedAt + ms;
      done(result === 'done' && clock.monotonic() - askedAt < ms / 2);
    };
    this.settle(action, settled, ms);
  }

  /** This lease and those that follow it. */
  run(): Lease[] {
    const run: Lease[] = [this];
    for (let next = this.follower; next !== null; next = next.follower) run.push(next);
    return run;
  }

  /** The message is delivered again, or becomes a dead letter. */
  fail(failure: Failure, settled: Settled): void {
    const error = summaryOfFailure(failure) ?? undefined;
    this.settle(failure.final ? 'dead-letter' : 'retry', settled, failure.retryAfterMs ?? undefined, error);
  }

  /** Like `fail` if the message has failed in this way for a minute. Until then it is given back, for at least `ms`. */
  failWithGrace(failure: Failure, ms: number, settled: Settled): void {
    this.#settler.withGrace = true;
    this.settle('release', settled, ms, summaryOfFailure(failure) ?? undefined);
  }

  /** Others can get the message after this time, and this delivery does not count as an attempt. The rest of its run goes back too. */
  giveBack(ms = 0): void {
    for (const lease of this.run()) lease.settle('release', null, ms);
    this.follower = null;
  }
}

export function leaseLost({ message }: Lease): MQClientException {
  const text = `the lease of message ${message.msgId} has ended, and another consumer may have it`;
  return new MQClientException('ERR_MQ_LEASE_LOST', text, { outcome: 'rejected' });
}
