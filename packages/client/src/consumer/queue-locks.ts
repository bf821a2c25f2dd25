import type { Clock } from '@ledgermq/platform';
import {
  createRequest,
  decodeLockedQueues,
  encodeLockQueues,
  LOCK_HOLDER,
  RequestCode,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { causeOf } from '../health/fault.ts';
import { requireSuccess, type BrokerRequests, type RequestLimits } from '../network/broker-requests.ts';
import { whileReachable } from '../network/retry-policy.ts';
import { queueKey } from '../network/message-queue.ts';
import type { PushConsumerConfig } from './consumer-options.ts';

export interface QueueLocksPorts {
  readonly config: Pick<
    PushConsumerConfig,
    'consumerGroup' | 'clientId' | 'logger' | 'rebalanceLockInterval' | 'rebalanceLockMaxLiveTime'
  >;
  readonly requests: Pick<BrokerRequests, 'request'>;
  readonly clock: Pick<Clock, 'monotonic'>;
  /** Others wait only briefly for such locks, so an unlock is not repeated. Default: false. */
  readonly advisory?: boolean;
  /** Whether the consumer runs. Its health then tells of an outage, so an unlock that fails in one is no warning. Default: false. */
  readonly isRunning?: () => boolean;
  /** A lock has expired, or another member has the queue. */
  readonly onLost: (queue: MessageQueue) => void;
  /** A broker has refused an advisory lock, which this client holds. */
  readonly onHolder?: (clientId: string) => void;
}

interface Lock {
  readonly queue: MessageQueue;
  /** Monotonic time up to which this member relies on it. */
  validUntil: number;
}

/** A slave of RocketMQ would grant a second copy of a request for a lock, without asking its master. */
const ONCE: RequestLimits = { timeoutMs: 1000, repeatable: false };
/** Long enough for an election. A shutdown does not wait for a broker group that is down. */
const THROUGH_ELECTION: RequestLimits = { timeoutMs: 1000, hedged: false, retry: whileReachable(5000) };

/**
 * This member's locks on queues. The broker reassigns a lock long after this member has stopped relying
 * on it, because the member counts the lock's lifetime from the moment at which it sent the request.
 */
export class QueueLocks {
  readonly #ports: QueueLocksPorts;
  readonly #locks: Map<string, Lock> = new Map();
  /** The unlocks that are under way, by queue. */
  readonly #unlocking: Map<string, Promise<unknown>> = new Map();
  #renewAt = 0;
  #renewing: Promise<void> | null = null;

  constructor(ports: QueueLocksPorts) {
    this.#ports = ports;
  }

  /** Whether this member may consume the queue at this moment. */
  holds(queue: MessageQueue): boolean {
    const lock = this.#locks.get(queueKey(queue));
    if (lock === undefined) return false;
    if (this.#ports.clock.monotonic() < lock.validUntil) return true;
    this.#lost(lock);
    return false;
  }

  /** False while another member has the queue. Rejects if no broker responds. */
  async lock(queue: MessageQueue): Promise<boolean> {
    // A repeated unlock would release the new lock.
    while (this.#unlocking.has(queueKey(queue))) await this.#unlocking.get(queueKey(queue));
    const sentAt = this.#ports.clock.monotonic();
    const locked = await this.#request([queue]);
    if (!locked.has(queueKey(queue))) return false;
    this.#locks.set(queueKey(queue), { queue, validUntil: this.#endOf(sentAt) });
    return true;
  }

  /** Must be called every second or so. Renews the locks when they are due, and reports those that have expired. */
  check(): void {
    const now = this.#ports.clock.monotonic();
    for (const lock of this.#locks.values()) if (now >= lock.validUntil) this.#lost(lock);
    if (this.#renewing !== null || now < this.#renewAt) return;
    this.#renewAt = now + this.#ports.config.rebalanceLockInterval;
    this.#renewing = this.#renewAll().finally(() => {
      this.#renewing = null;
    });
  }

  /** Releases the queues for other members. Never rejects: the locks expire anyway. */
  async unlock(queues: readonly MessageQueue[]): Promise<void> {
    for (const queue of queues) this.#locks.delete(queueKey(queue));
    await Promise.all(
      [...byBroker(queues)].map(async ([brokerName, some]) => {
        const keys = some.map(queueKey);
        const earlier = keys.flatMap((key) => this.#unlocking.get(key) ?? []);
        const unlocking = Promise.all([this.#release(brokerName, some), ...earlier]);
        for (const key of keys) this.#unlocking.set(key, unlocking);
        await unlocking;
        for (const key of keys) if (this.#unlocking.get(key) === unlocking) this.#unlocking.delete(key);
      }),
    );
  }

  /** Releases the lock of another client, if it has one. Rejects if no broker responds. */
  async unlockFor(clientId: string, queue: MessageQueue): Promise<void> {
    await this.#ask(queue.brokerName, RequestCode.UNLOCK_BATCH_MQ, [queue], ONCE, clientId);
  }

  /** The queues that this member has locked. */
  queues(): MessageQueue[] {
    return [...this.#locks.values()].map(({ queue }) => queue);
  }

  async #release(brokerName: string, queues: readonly MessageQueue[]): Promise<void> {
    const { advisory = false, config, isRunning } = this.#ports;
    // A renewal that arrives after this request would lock them again.
    await this.#renewing;
    try {
      await this.#ask(brokerName, RequestCode.UNLOCK_BATCH_MQ, queues, advisory ? ONCE : THROUGH_ELECTION);
    } catch (error) {
      const isTold = isRunning?.() === true && causeOf(error) === 'unavailable';
      config.logger[isTold ? 'info' : 'warn'](
        { brokerName, error: String(error) },
        'queues were not unlocked',
      );
    }
  }

  /** A broker that does not respond is asked again with the next check. */
  async #renewAll(): Promise<void> {
    const locks = [...this.#locks.values()];
    const brokers = byBroker(locks.map(({ queue }) => queue));
    await Promise.all(
      [...brokers].map(async ([brokerName, queues]) => {
        const sentAt = this.#ports.clock.monotonic();
        try {
          const locked = await this.#request(queues);
          for (const lock of locks) {
            if (lock.queue.brokerName !== brokerName) continue;
            if (locked.has(queueKey(lock.queue))) lock.validUntil = this.#endOf(sentAt);
            else this.#lost(lock);
          }
        } catch (error) {
          this.#renewAt = 0;
          // It matters only if a lock ends because of it, which is logged.
          this.#ports.config.logger.debug(
            { brokerName, error: String(error) },
            'queue locks were not renewed',
          );
        }
      }),
    );
  }

  #lost(lock: Lock): void {
    const key = queueKey(lock.queue);
    // It may have been released, or locked again, in the meantime.
    if (this.#locks.get(key) !== lock) return;
    this.#locks.delete(key);
    this.#ports.onLost(lock.queue);
  }

  #endOf(sentAt: number): number {
    return sentAt + this.#ports.config.rebalanceLockMaxLiveTime;
  }

  /** Requests locks from one broker; returns the queues that this member now holds. */
  async #request(queues: readonly MessageQueue[]): Promise<ReadonlySet<string>> {
    const response = await this.#ask(queues[0]?.brokerName ?? '', RequestCode.LOCK_BATCH_MQ, queues);
    const holder = response.extFields[LOCK_HOLDER];
    if (holder !== undefined) this.#ports.onHolder?.(holder);
    return new Set(decodeLockedQueues(response.body).map(queueKey));
  }

  async #ask(
    brokerName: string,
    code: number,
    mqSet: readonly MessageQueue[],
    limits: RequestLimits = ONCE,
    clientId: string = this.#ports.config.clientId,
  ): Promise<RemotingCommand> {
    const { config, requests } = this.#ports;
    const { consumerGroup } = config;
    const body = encodeLockQueues({ consumerGroup, clientId, onlyThisBroker: false, mqSet });
    return requireSuccess(await requests.request(brokerName, createRequest(code, {}, body), limits));
  }
}

function byBroker(queues: readonly MessageQueue[]): Map<string, MessageQueue[]> {
  return Map.groupBy(queues, ({ brokerName }) => brokerName);
}
