import type { ConsumerConfig } from './consumer-options.ts';

type PullLimits = Pick<ConsumerConfig, 'pullBatchSize' | 'pullBatchSizeMax'>;

/** A pull grows only as long as the handlers finish its messages within this time, in ms. */
const HANDLING_MS_MAX = 2;

/**
 * Decides how many messages the pulls of one queue ask for. Large pulls cost less per message. But their messages are handled in one
 * go, so with slow handlers the other queues would wait, and with synchronous ones the event loop. Times are monotonic, in ms.
 */
export class PullSize {
  readonly #limits: PullLimits;
  /** Of the last response: its time, its messages, and whether all earlier ones were finished. */
  #receivedAt = 0;
  #received = 0;
  #wasIdle = false;
  #msPerMessage = Infinity;

  constructor(limits: PullLimits) {
    this.#limits = limits;
  }

  /** @param unfinished messages of earlier responses */
  received(count: number, unfinished: number, now: number): void {
    this.#receivedAt = now;
    this.#received = count;
    this.#wasIdle = unfinished === 0;
  }

  /** All messages are finished. */
  finished(now: number): void {
    this.#msPerMessage = this.#wasIdle ? (now - this.#receivedAt) / this.#received : Infinity;
  }

  /** @param unfinished messages of the queue, which count towards `pullBatchSizeMax` */
  next(unfinished: number): number {
    const { pullBatchSize, pullBatchSizeMax } = this.#limits;
    const handled = this.#wasIdle ? Math.floor(HANDLING_MS_MAX / this.#msPerMessage) : 0;
    return Math.max(pullBatchSize, Math.min(2 * this.#received, handled, pullBatchSizeMax - unfinished));
  }
}
