import {
  MQError,
  NoResponseError,
  offsetAt,
  pull,
  storedMessage,
  type Cluster,
  type MessageFilter,
  type Pulled,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { sleep } from '@ledgermq/platform';
import type { MessageQueue, MessageRecord } from '@ledgermq/protocol';

/** The queue has lost the message before offset `from`; reading continues at offset `to`. */
export interface Rewind {
  readonly queue: MessageQueue;
  readonly from: number;
  readonly to: number;
}

export interface FollowOptions {
  readonly filter: MessageFilter | undefined;
  readonly signal: AbortSignal;
  readonly onRewind: (rewind: Rewind) => void;
}

/** Distinguishes a message from one that later gets the same queue offset. */
interface Mark {
  readonly physicalOffset: number;
  readonly storeTimestamp: number;
}

/** How long a broker holds a pull while there is no message, ms. */
const HOLD_MS = 15_000;
/** Pause after a request that failed, ms. */
const RETRY_MS = 250;

/**
 * Reads the new messages of a queue. A promoted slave may lack messages that were read already, and gives their offsets to new
 * ones. So before the follower moves on, it checks that the last message that it passed is still there.
 */
export class QueueFollower {
  readonly queue: MessageQueue;
  readonly #cluster: Cluster;
  readonly #options: FollowOptions;
  #offset: number;
  /** The message before the offset; null if there is none, or if it could not be read. */
  #last: Mark | null = null;

  private constructor(cluster: Cluster, queue: MessageQueue, offset: number, options: FollowOptions) {
    this.queue = queue;
    this.#cluster = cluster;
    this.#offset = offset;
    this.#options = options;
  }

  static async at(
    cluster: Cluster,
    queue: MessageQueue,
    offset: number,
    options: FollowOptions,
  ): Promise<QueueFollower> {
    const follower = new QueueFollower(cluster, queue, offset, options);
    follower.#last = await follower.#markBefore(offset).catch(unlessRefused);
    return follower;
  }

  /** Ends only with an error, such as that of the aborted signal. */
  async *messages(): AsyncGenerator<StoredMessage> {
    const { filter, signal } = this.#options;
    const options = { filter, signal, holdMs: HOLD_MS, retryMs: Number.POSITIVE_INFINITY };
    for (;;) {
      const pulled = await pull(this.#cluster, this.queue, this.#offset, options).catch((error: unknown) =>
        this.#unlessMasterless(error),
      );
      // An empty response is checked too: new messages may have replaced exactly as many lost ones.
      const records = pulled === null ? null : await this.#advance(pulled).catch(unlessRefused);
      if (records === null) await sleep(this.#cluster.ports.clock, RETRY_MS);
      else for (const record of records) yield storedMessage(record, this.queue.brokerName);
    }
  }

  /**
   * Repeats a refused pull at the master, and throws if that refuses it too. The first refusal may be that of a restarted slave,
   * which may not even know the topic, and the name server lists a master for a while after it has failed.
   */
  async #unlessMasterless(error: unknown): Promise<null> {
    unlessRefused(error);
    this.#cluster.forgetInfo();
    const { filter, signal } = this.#options;
    try {
      await pull(this.#cluster, this.queue, this.#offset, { filter, signal, countMax: 1, masterOnly: true });
    } catch (repeated) {
      if (!(repeated instanceof NoResponseError)) throw repeated;
    }
    return null;
  }

  /**
   * Moves past the pulled messages and returns them, or moves back and returns none. Its requests do not wait for a master,
   * because the next master may have other messages: if one fails, nothing changes, and the pull is repeated.
   */
  async #advance({ records, nextOffset }: Pulled): Promise<readonly MessageRecord[]> {
    const newest = records.at(-1);
    const next = newest?.queueOffset === nextOffset - 1 ? markOf(newest) : await this.#markBefore(nextOffset);
    const last = this.#last;
    if (last !== null && (await this.#isLost(last))) {
      // The remaining messages are older than the lost one, and those of the new master are newer.
      const found = await offsetAt(this.#cluster, this.queue, last.storeTimestamp);
      await this.#rewind(Math.min(found, this.#offset - 1));
      return [];
    }
    if (nextOffset < this.#offset) {
      await this.#rewind(nextOffset);
      return [];
    }
    this.#offset = nextOffset;
    this.#last = next;
    return records;
  }

  async #rewind(to: number): Promise<void> {
    this.#last = await this.#markBefore(to);
    this.#options.onRewind({ queue: this.queue, from: this.#offset, to });
    this.#offset = to;
  }

  async #isLost(last: Mark): Promise<boolean> {
    const { records, nextOffset } = await this.#pullBefore(this.#offset);
    const [found] = records;
    if (found?.queueOffset === this.#offset - 1) {
      return found.physicalOffset !== last.physicalOffset || found.storeTimestamp !== last.storeTimestamp;
    }
    // The broker skips a message that has expired.
    return nextOffset < this.#offset;
  }

  async #markBefore(offset: number): Promise<Mark | null> {
    if (offset === 0) return null;
    const [found] = (await this.#pullBefore(offset)).records;
    return found?.queueOffset === offset - 1 ? markOf(found) : null;
  }

  #pullBefore(offset: number): Promise<Pulled> {
    return pull(this.#cluster, this.queue, offset - 1, { countMax: 1, signal: this.#options.signal });
  }
}

function markOf({ physicalOffset, storeTimestamp }: MessageRecord): Mark {
  return { physicalOffset, storeTimestamp };
}

/** Null if the broker refused a request or did not respond; throws other errors. */
function unlessRefused(error: unknown): null {
  if (error instanceof MQError) return null;
  throw error;
}
