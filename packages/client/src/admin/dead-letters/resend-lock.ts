import {
  decodeLockedQueues,
  encodeLockQueues,
  RequestCode,
  RESENT_LETTERS,
  TOOLS_GROUP,
  type MessageQueue,
} from '@ledgermq/protocol';
import { RepeatingTimer } from '@ledgermq/protocol/net';
import { uniqueName } from '../../options/config.ts';
import { asError } from '../../errors.ts';
import { queueKey } from '../../network/message-queue.ts';
import type { Cluster } from '../cluster.ts';
import { notPossible } from '../errors.ts';

/** A lock expires at the broker if it is not renewed for a minute. */
const RENEW_MS = 15_000;

/**
 * Locks queues of dead letters at their brokers, so that two operators cannot resend one letter at the same time. The lock ends with
 * `release`, or a minute after this process exits.
 */
export class ResendLock {
  readonly #cluster: Cluster;
  readonly #queues: readonly MessageQueue[];
  readonly #clientId: string;
  readonly #timer: RepeatingTimer;
  /** Resent letters by `queueKey`. */
  readonly #resent: Map<string, number> = new Map();
  /** Set when a lock could not be renewed. */
  #lost: Error | null = null;

  private constructor(cluster: Cluster, queues: readonly MessageQueue[]) {
    this.#cluster = cluster;
    this.#queues = queues;
    this.#clientId = `ledgermq_cli@${uniqueName(cluster.ports.process)}`;
    this.#timer = new RepeatingTimer(cluster.ports.clock, RENEW_MS, () => {
      this.#lock().catch((error: unknown) => {
        this.#lost = asError(error);
      });
    });
  }

  /** Rejects if another command has the lock. */
  static async take(cluster: Cluster, queues: readonly MessageQueue[]): Promise<ResendLock> {
    const lock = new ResendLock(cluster, queues);
    try {
      await lock.#lock();
    } catch (error) {
      await lock.release();
      throw error;
    }
    return lock;
  }

  /** @throws if the lock was lost, so that another command may resend the same letters. */
  check(): void {
    if (this.#lost !== null) throw this.#lost;
  }

  /** Counts a letter for the entry that `release` makes in the audit log. */
  resent(letter: MessageQueue): void {
    this.#resent.set(queueKey(letter), (this.#resent.get(queueKey(letter)) ?? 0) + 1);
  }

  async release(): Promise<void> {
    this.#timer.stop();
    const releases = this.#queues.map((queue) => {
      const count = this.#resent.get(queueKey(queue));
      return this.#request(
        RequestCode.UNLOCK_BATCH_MQ,
        queue,
        count === undefined ? {} : { [RESENT_LETTERS]: String(count) },
      );
    });
    await Promise.allSettled(releases);
  }

  async #lock(): Promise<void> {
    for (const queue of this.#queues) {
      const answer = await this.#request(RequestCode.LOCK_BATCH_MQ, queue);
      if (decodeLockedQueues(answer.body).length > 0) continue;
      throw notPossible(
        'these dead letters are being resent by another command; if it was killed, try again in a minute',
      );
    }
  }

  #request(
    code: number,
    queue: MessageQueue,
    header: Record<string, string> = {},
  ): ReturnType<Cluster['call']> {
    const body = encodeLockQueues({
      // The locks of this group do not affect the consumers of the dead letters.
      consumerGroup: TOOLS_GROUP,
      clientId: this.#clientId,
      onlyThisBroker: false,
      mqSet: [queue],
    });
    return this.#cluster.call(queue.brokerName, code, header, { body, retryMs: RENEW_MS });
  }
}
