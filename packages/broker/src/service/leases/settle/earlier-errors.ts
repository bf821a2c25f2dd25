import { LRUCache } from 'lru-cache';
import type { LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';

/** The characters that are kept at most. Beyond that, the oldest errors are forgotten. */
const CHARACTERS_MAX = 2_000_000;
/** What an entry counts for besides its text. */
const ENTRY_CHARACTERS = 64;
/** How the error begins with which LedgerMQ's client reports that a handler has exceeded `handlerTimeout`. */
const TIMED_OUT = 'TimeoutError: the handler did not end';

/** Whether the text of a failure says what has gone wrong in the handler. */
export function namesCause(error: string | null): error is string {
  return error !== null && error !== '' && !error.startsWith(TIMED_OUT);
}

/**
 * The last error that consumers have reported to this master for each message that waits for a retry.
 *
 * A last attempt that only times out or crashes says little, so the dead letter also gets this error. The list is not
 * replicated, because rows have no room for texts. A reset or a deletion replaces the object of a queue, and so ends
 * its errors too.
 */
export class EarlierErrors {
  readonly #queueIds = new WeakMap<LeasedQueue, number>();
  readonly #errors = new LRUCache<string, string>({
    maxSize: CHARACTERS_MAX,
    sizeCalculation: (error) => error.length + ENTRY_CHARACTERS,
  });
  #lastQueueId = 0;

  note(queue: LeasedQueue, offset: number, error: string | null): void {
    if (error === null || error === '') return;
    if (!namesCause(error) && this.of(queue, offset) !== undefined) return;
    if (!this.#queueIds.has(queue)) this.#queueIds.set(queue, (this.#lastQueueId += 1));
    this.#errors.set(this.#keyOf(queue, offset), error);
  }

  of(queue: LeasedQueue, offset: number): string | undefined {
    return this.#errors.get(this.#keyOf(queue, offset));
  }

  #keyOf(queue: LeasedQueue, offset: number): string {
    return `${this.#queueIds.get(queue)}/${offset}`;
  }
}
