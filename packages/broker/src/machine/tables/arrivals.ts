import type { Queue } from './queues.ts';

/** A queue received messages; `maxOffset` is the offset after the last one. */
export type ArrivalListener = (
  topic: string,
  queueId: number,
  maxOffset: number,
  /** Low 32 bits of the hash of the tag, signed. */
  tagsCode: number,
) => void;

interface Arrival {
  readonly queue: Queue;
  maxOffset: number;
  readonly tagsCodes: number[];
}

/** Above this many different tags, a queue's tag hashes are no longer checked for duplicates. */
const TAGS_COMPARED_MAX = 16;

/**
 * Collects the queues that received messages in one batch of entries. Each queue is announced once per distinct
 * tag, because a waiting pull with a tag filter must be notified even if messages with other tags follow.
 */
export class Arrivals {
  readonly #byQueueNumber = new Map<number, Arrival>();
  #last: Arrival | null = null;

  add(queue: Queue, maxOffset: number, tagsCode: number): void {
    let arrival = this.#last;
    if (arrival === null || arrival.queue !== queue) {
      arrival = this.#byQueueNumber.get(queue.number) ?? null;
      if (arrival === null) {
        this.#last = { queue, maxOffset, tagsCodes: [tagsCode] };
        this.#byQueueNumber.set(queue.number, this.#last);
        return;
      }
      this.#last = arrival;
    }
    arrival.maxOffset = maxOffset;
    const { tagsCodes } = arrival;
    if (tagsCodes[tagsCodes.length - 1] === tagsCode) return;
    if (tagsCodes.length >= TAGS_COMPARED_MAX || !tagsCodes.includes(tagsCode)) tagsCodes.push(tagsCode);
  }

  /** Discards the arrivals of a queue whose topic was deleted. */
  forget(queueNumber: number): void {
    this.#byQueueNumber.delete(queueNumber);
    this.#last = null;
  }

  /** Announces the collected arrivals and clears them. */
  flush(listener: ArrivalListener): void {
    if (this.#byQueueNumber.size === 0) return;
    for (const { queue, maxOffset, tagsCodes } of this.#byQueueNumber.values()) {
      for (const tagsCode of tagsCodes) listener(queue.topicName, queue.queueId, maxOffset, tagsCode);
    }
    this.clear();
  }

  clear(): void {
    this.#byQueueNumber.clear();
    this.#last = null;
  }
}
