import { INVISIBLE_MS_MAX } from '@ledgermq/protocol';
import { messageDetails } from '../consumer/listener-calls.ts';
import type { LeaseConfig } from './lease-options.ts';
import type { Lease } from './lease.ts';

/** The overruns that are remembered at most. Beyond that, the oldest are forgotten. */
const LEASES_MAX = 4_096;
/** Time after which a repeated delivery is offered again, in case the first one has failed by then. */
const REPEAT_PAUSE_MS = 1_000;

interface Overrun {
  readonly reconsumeTimes: number;
  /** Monotonic time until which a later delivery of the message is a needless repetition. */
  until: number;
}

/**
 * The leases of a worker that ran out because its event loop was blocked.
 *
 * A handler that computes for longer than `leaseTime` keeps its own lease from being extended, so the broker
 * delivers its message again. This class keeps the same worker from running that repetition, and gives
 * messages that come back a lease that outlasts the longest block so far.
 */
export class Overruns {
  readonly #config: LeaseConfig;
  readonly #byMessage = new Map<string, Overrun>();
  #blockedMs = 0;

  constructor(config: LeaseConfig) {
    this.#config = config;
  }

  /** The lease time for a message that has come back. Its handler may block for as long again. */
  get leaseTime(): number {
    return Math.min(INVISIBLE_MS_MAX, this.#config.leaseTime + 2 * this.#blockedMs);
  }

  add(lease: Lease, blockedMs: number): void {
    const { logger, leaseTime } = this.#config;
    if (this.#blockedMs === 0) {
      logger.warn(
        { ...messageDetails(lease.message), blockedMs: Math.ceil(blockedMs), leaseTime },
        'a lease ran out while the event loop was blocked, so another worker may repeat the job: raise leaseTime, or move the work to a worker thread',
      );
    }
    this.#blockedMs = Math.max(this.#blockedMs, Math.ceil(blockedMs));
    lease.hasOverrun = true;
    this.#byMessage.set(keyOf(lease), { reconsumeTimes: lease.message.reconsumeTimes, until: Infinity });
    const [oldest = ''] = this.#byMessage.keys();
    if (this.#byMessage.size > LEASES_MAX) this.#byMessage.delete(oldest);
  }

  /**
   * Notes that the handler of an overrun has ended. If the broker does not accept its success, the message
   * may run again after a lease time.
   */
  ended(lease: Lease, hasSucceeded: boolean, now: number): void {
    const overrun = this.#byMessage.get(keyOf(lease));
    if (overrun !== undefined) overrun.until = hasSucceeded ? now + this.#config.leaseTime : now;
  }

  /**
   * Gives back the messages that are running here or have just succeeded, and returns the others. A request
   * that waited during the block may have leased them again.
   */
  withoutRepeats(leases: readonly Lease[], now: number): readonly Lease[] {
    if (this.#byMessage.size === 0) return leases;
    for (const [key, { until }] of this.#byMessage) if (until <= now) this.#byMessage.delete(key);
    return leases.filter((lease) => {
      const isRepeat =
        lease.message.reconsumeTimes > (this.#byMessage.get(keyOf(lease))?.reconsumeTimes ?? Infinity);
      if (isRepeat) lease.giveBack(REPEAT_PAUSE_MS);
      return !isRepeat;
    });
  }
}

function keyOf({ queue, message, isFromRetryTopic }: Lease): string {
  return `${message.queueOffset} ${queue.queueId} ${String(isFromRetryTopic)} ${queue.topic} ${queue.brokerName}`;
}
