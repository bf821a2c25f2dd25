import type { MessageQueue } from '@ledgermq/protocol';

/** How long a busy producer stays with a broker group that has an average number of queues. */
const STAY_MS = 100;
const STAY_MESSAGES = 1_024;
/** A stay is also at most this share of the messages since the producer became busy, so that a burst reaches all consumers. */
const STAY_SHARE = 1 / 16;

/**
 * Goes through the queues of one topic in turn. While several messages share each turn, it goes through those of one broker group
 * repeatedly, because each group that gets messages at a given moment pays for a log entry of its own. Times are monotonic, in ms.
 */
export class QueueRotation {
  #position: number;
  /** Since the rotation came to the current broker group. */
  #since: number;
  #messages = 0;
  /** Whether messages have shared a turn in this round through the queues of the group. */
  #isBusy = false;
  /** Messages of the earlier stays since the producer became busy, and the time of its last turn. */
  #busyMessages = 0;
  #turnAt: number;

  /** @param position of the first queue */
  constructor(position: number, now: number) {
    this.#position = position;
    this.#turnAt = now;
    this.#since = now;
  }

  /** One more message goes to the queue that `next` has returned last. */
  shared(): void {
    this.#messages += 1;
    this.#isBusy = true;
  }

  /** @param queues at least one; those of a broker group are next to each other */
  next(queues: readonly MessageQueue[], now: number): MessageQueue {
    if (now - this.#turnAt > STAY_MS) this.#busyMessages = 0;
    this.#turnAt = now;
    this.#position %= queues.length;
    const last = queues.at(this.#position - 1) as MessageQueue;
    if (queues[this.#position]?.brokerName !== last.brokerName) this.#endRound(queues, last.brokerName, now);
    this.#messages += 1;
    return queues[this.#position++] as MessageQueue;
  }

  #endRound(queues: readonly MessageQueue[], brokerName: string, now: number): void {
    const messagesMax = Math.min(STAY_MESSAGES, this.#busyMessages * STAY_SHARE);
    const used = Math.max(this.#messages / messagesMax, (now - this.#since) / STAY_MS);
    if (this.#isBusy && used < weightOf(brokerName, queues)) {
      this.#position = queues.findIndex((queue) => queue.brokerName === brokerName);
    } else {
      this.#busyMessages = this.#isBusy ? this.#busyMessages + this.#messages : 0;
      this.#since = now;
      this.#messages = 0;
    }
    this.#isBusy = false;
  }
}

/** The number of its queues, relative to that of the average broker group. */
function weightOf(brokerName: string, queues: readonly MessageQueue[]): number {
  const names = queues.map((queue) => queue.brokerName);
  return (names.filter((name) => name === brokerName).length * new Set(names).size) / names.length;
}
