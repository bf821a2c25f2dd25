import type { Clock } from '@ledgermq/platform';
import { IN_RETRY_TOPIC, type MessageQueue, type SettleAction } from '@ledgermq/protocol';
import type { CallSource } from '../consumer/delivery.ts';
import { summaryOfFailure, type Failure } from '../consumer/failure.ts';
import type { MessageExt } from '../message/message-ext.ts';
import { MQClientException } from '../errors.ts';
import type { OutgoingMessage } from '../producer/outgoing-message.ts';
import type { Settled, Settler } from './settler.ts';

/** A received message, which no other member of the group gets until it is settled or its time is over. */
export class Lease implements CallSource {
  readonly message: MessageExt;
  /** The monotonic time at which the message arrived. */
  receivedAt: number;
  /** The monotonic time until which the lease certainly lasts. */
  expiresAt: number;
  /** Whether the message may be what crashes its consumers, and has to run alone; see `Isolation`. */
  isSuspect = false;
  /** Whether the group consumes the message in order. */
  isOrdered = false;
  /** The time of the last reset that took the group back over the message; 0 if none did. */
  resetAt = 0;
  /** Whether the lease ran out while the event loop was blocked; see `Overruns`. */
  hasOverrun = false;
  /**
   * The next message of this run, which may begin only when this message has succeeded. A run is several
   * messages of one sharding key that were leased together.
   */
  follower: Lease | null = null;
  /** The number of messages in the run from this one on. */
  runLength = 1;
  /** The action with which the application of a `SimpleConsumer` has settled the message; null if it has not. */
  ending: SettleAction | 'throttle' | null = null;
  /** The messages that the handler has emitted; null if there are none. */
  outputs: OutgoingMessage[] | null = null;
  readonly id: number;
  readonly #settler: Settler;
  readonly #pauseEpoch: number;
  #lost: AbortController | null = null;
  #isWatched = false;

  constructor(settler: Settler, message: MessageExt, id: number, receivedAt: number, expiresAt: number) {
    this.#settler = settler;
    this.#pauseEpoch = settler.pause.epoch;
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

  /** Whether the group was throttled since the message was leased, so that it must not begin. */
  get isThrottled(): boolean {
    return this.#settler.pause.forbids(this.#pauseEpoch);
  }

  /** Whether the handler has an aborted `signal`, and so may return without having done its work. */
  get isAborted(): boolean {
    return this.#isWatched && this.isLost;
  }

  /** Aborts `signal`. */
  lose(reason: Error): void {
    (this.#lost ??= new AbortController()).abort(reason);
  }

  /**
   * Queues a settlement for the broker.
   *
   * @param settled gets the broker's result
   * @param ms the new time of the lease, or the delay before the next delivery
   * @param error the text of a failure, for the dead letter
   */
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

  /** Reports a failed attempt. The message is delivered again, or becomes a dead letter. */
  fail(failure: Failure, settled: Settled): void {
    const error = summaryOfFailure(failure) ?? undefined;
    this.settle(failure.final ? 'dead-letter' : 'retry', settled, failure.retryAfterMs ?? undefined, error);
  }

  /**
   * Reports a failure whose cause may pass. The broker counts it once the message has failed in this way for
   * a minute. Until then the message is given back, for at least `ms`.
   */
  failWithGrace(failure: Failure, ms: number, settled: Settled): void {
    this.#settler.withGrace = true;
    this.settle('release', settled, ms, summaryOfFailure(failure) ?? undefined);
  }

  /** Pauses the group in this topic, and gives the message back for as long, unless it is lost. This delivery does not count. */
  throttle(ms: number, settled: Settled | null): void {
    const { message, id: lease } = this;
    const { queueId, queueOffset } = message;
    this.#settler.throttleTopic(ms);
    if (this.isLost) return;
    this.#settler.add({
      action: 'release',
      queueId,
      queueOffset,
      lease,
      ms,
      message,
      settled,
      throttles: true,
    });
  }

  /**
   * Gives the message and the rest of its run back. Others can get them after `ms`, and this delivery does
   * not count as an attempt.
   */
  giveBack(ms = 0): void {
    for (const lease of this.run()) lease.settle('release', null, ms);
    this.follower = null;
  }
}

export function leaseLost({ message }: Lease): MQClientException {
  const text = `the lease of message ${message.msgId} has ended, and another consumer may have it`;
  return new MQClientException('ERR_MQ_LEASE_LOST', text, { outcome: 'rejected' });
}
