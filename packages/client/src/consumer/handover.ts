import type { Clock, TimerHandle } from '@ledgermq/platform';
import { HANDOVER_GROUP_SUFFIX, type MessageQueue } from '@ledgermq/protocol';
import { onAbort } from '../network/abort-signal.ts';
import type { BrokerRequests } from '../network/broker-requests.ts';
import { queueKey } from '../network/message-queue.ts';
import { atMost } from '../network/silence.ts';
import type { ConsumerConfig } from './consumer-options.ts';
import type { PullLoop } from './pull-loop.ts';
import { QueueLocks } from './queue-locks.ts';
import type { LockAttempt, QueueOwnership } from './rebalance.ts';

export interface HandoverPorts {
  readonly config: Pick<ConsumerConfig, 'consumerGroup' | 'clientId' | 'logger' | 'handoverTimeout'>;
  readonly requests: Pick<BrokerRequests, 'request'>;
  readonly clock: Clock;
  /** Passes no further messages of the queue to the application, and resolves when it has finished those that it has. */
  readonly drain: (loop: PullLoop) => Promise<void>;
  /** Runs a round of rebalancing. Never rejects. */
  readonly rebalance: () => Promise<void>;
}

const RENEWAL_MS = 20_000;
/** Time after which brokers end a lock that is not renewed. */
const LOCK_LIFE_MS = 60_000;
/** Time for the previous owner to learn of the change and to commit, in addition to `handoverTimeout`. */
const MARGIN_MS = 2_000;
const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 500;
/** Interval between attempts to lock the queues that were taken without a lock. */
const RELOCK_MS = 5_000;
/** Former members whose locks are released. */
const DEPARTED_MAX = 16;

/**
 * Passes queues that are not consumed in order from member to member without repeating messages. The owner holds a lock, which it
 * releases after its last commit, and the next owner waits for that. The lock is only advice: after a bounded time, or if the broker
 * fails, a member takes the queue without it.
 */
export class Handover implements QueueOwnership {
  readonly #ports: HandoverPorts;
  readonly #locks: QueueLocks;
  /** The queues that this member consumes, with or without their lock. */
  readonly #owned: Map<string, MessageQueue> = new Map();
  #members: readonly string[] = [];
  /** Monotonic time at which each former member was first missed. */
  readonly #departed: Map<string, number> = new Map();
  /** Clients that had a lock which this member wanted. A member without queues gets no notices, so it may never have seen them. */
  readonly #holders: Set<string> = new Set();
  #relockAt = 0;
  #retry: TimerHandle | null = null;
  #onSettled: (() => void) | null = null;
  #stopped = false;

  constructor(ports: HandoverPorts) {
    const { config, requests, clock } = ports;
    this.#ports = ports;
    // A lock that fails costs at most some repeated messages.
    const debug = (details: object, message: string): void => config.logger.debug(details, message);
    this.#locks = new QueueLocks({
      config: {
        consumerGroup: config.consumerGroup + HANDOVER_GROUP_SUFFIX,
        clientId: config.clientId,
        logger: { debug, info: debug, warn: debug, error: debug },
        rebalanceLockInterval: RENEWAL_MS,
        rebalanceLockMaxLiveTime: LOCK_LIFE_MS,
      },
      requests,
      clock,
      advisory: true,
      onLost: () => undefined,
      onHolder: (id) => this.#holders.add(id),
    });
  }

  /** Called with the members of the group before their queues are assigned. */
  membersAre(members: readonly string[]): void {
    const now = this.#ports.clock.monotonic();
    const present = new Set(members);
    for (const id of [...this.#members, ...this.#holders]) if (!present.has(id)) this.#departed.set(id, now);
    this.#holders.clear();
    this.#members = members;
    for (const [id, since] of this.#departed) {
      if (present.has(id) || now - since > LOCK_LIFE_MS || this.#departed.size > DEPARTED_MAX)
        this.#departed.delete(id);
    }
  }

  /** Never rejects. */
  async lock(queue: MessageQueue, { waitedMs }: LockAttempt): Promise<boolean> {
    const { config } = this.#ports;
    const isHeld = await this.#isHeldByAnother(queue);
    if (isHeld && this.#members.length > 1) {
      if (waitedMs < config.handoverTimeout + MARGIN_MS) {
        this.#retryAfter(Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, waitedMs / 2)));
        return false;
      }
      // A failover may have lost the release. An owner that is still at work warns itself.
      config.logger.info({ messageQueue: queue }, 'taking a queue that its previous owner has not released');
    }
    this.#owned.set(queueKey(queue), queue);
    return true;
  }

  async close(loop: PullLoop): Promise<void> {
    const { config, clock, drain } = this.#ports;
    let stopListening = (): void => undefined;
    const revoked = new Promise<void>((resolve) => {
      stopListening = onAbort(loop.signal, resolve);
    });
    const ended = await atMost(clock, config.handoverTimeout, Promise.race([drain(loop), revoked]));
    stopListening();
    if (ended === null) {
      config.logger.warn({ messageQueue: loop.queue }, 'handing over a queue with unfinished messages');
    }
  }

  unlock(queues: readonly MessageQueue[]): Promise<void> {
    for (const queue of queues) this.#owned.delete(queueKey(queue));
    return this.#locks.unlock(queues.filter((queue) => this.#locks.holds(queue)));
  }

  /** Must be called every second or so. */
  check(): void {
    this.#locks.check();
    const now = this.#ports.clock.monotonic();
    if (now < this.#relockAt) return;
    this.#relockAt = now + RELOCK_MS;
    for (const queue of this.#owned.values()) if (!this.#locks.holds(queue)) void this.#relock(queue);
  }

  /** Resolves when this member waits for no queue. */
  settled(): Promise<void> {
    if (this.#retry === null) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onSettled = resolve;
    });
  }

  /** Releases all queues. Their offsets must have been committed. */
  stop(): Promise<void> {
    this.#stopped = true;
    if (this.#retry !== null) this.#ports.clock.clearTimer(this.#retry);
    this.#retry = null;
    this.#onSettled?.();
    this.#owned.clear();
    return this.#locks.unlock(this.#locks.queues());
  }

  /** Tries to lock the queue. A member that has left the group without releasing its lock is not waited for. */
  async #isHeldByAnother(queue: MessageQueue): Promise<boolean> {
    try {
      if (await this.#locks.lock(queue)) return false;
      if (this.#departed.size === 0) return true;
      await Promise.all([...this.#departed.keys()].map((id) => this.#locks.unlockFor(id, queue)));
      return !(await this.#locks.lock(queue));
    } catch (error) {
      this.#ports.config.logger.debug({ messageQueue: queue, error: String(error) }, 'cannot lock a queue');
      return false;
    }
  }

  async #relock(queue: MessageQueue): Promise<void> {
    await this.#isHeldByAnother(queue);
    if (!this.#owned.has(queueKey(queue))) await this.unlock([queue]);
  }

  #retryAfter(ms: number): void {
    if (this.#stopped) return;
    this.#retry ??= this.#ports.clock.setTimer(ms, () => void this.#retryNow());
  }

  async #retryNow(): Promise<void> {
    this.#retry = null;
    await this.#ports.rebalance();
    if (this.#retry === null) this.#onSettled?.();
  }
}
