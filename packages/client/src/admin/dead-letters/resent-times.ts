import {
  COPIES_MAX,
  DeadLetterResend,
  decodeJourney,
  RequestCode,
  RESENT_MARKS,
  RESENT_QUESTION,
  ResponseCode,
  retryTopicOf,
  type ResentMarks,
} from '@ledgermq/protocol';
import { AccessDeniedException } from '../../network/access-denied.ts';
import { queueKey } from '../../network/message-queue.ts';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { concurrently } from '../concurrently.ts';
import { notPossible, refusalBy } from '../errors.ts';
import { batchesOf } from '../messages/batches.ts';
import { lacksMarks } from '../messages/copy-requests.ts';
import { FOUND_MAX, isIndexBuilding, type Messages } from '../messages/messages.ts';
import { originTopicOf, type StoredMessage } from '../messages/stored-message.ts';

export interface CheckedLetter {
  readonly letter: StoredMessage;
  /** When it was sent again, ms since 1970; null if that did not happen. */
  readonly resentAt: number | null;
}

/** `denied` if the user may not read a topic that has to be searched. */
export type LetterCheck = CheckedLetter & { readonly denied?: AccessDeniedException };

/** Undefined if only a search can tell. */
type Mark = number | null | undefined;

/** Upper bound for the clock difference between the nodes of a broker. */
const CLOCKS_DIFFER_MS = 60_000;
const SEARCHES_AT_ONCE = 32;
const NO_MARKS: ResentMarks = { times: [], markedFrom: Infinity };

/**
 * Finds out, for one run through dead letters of a group, when they were resent. Their marks tell that. For a letter on RocketMQ, or
 * from before cluster version 8, the copy is searched in the key index.
 */
export class ResentTimes {
  readonly #cluster: Cluster;
  readonly #messages: Messages;
  readonly #group: string;
  /** By broker. Null if an incomplete index is accepted. */
  readonly #indexes: Map<string, Promise<void>> | null;

  /** @param isCertain whether to reject if a search is needed while its broker rebuilds the key index */
  constructor(cluster: Cluster, messages: Messages, group: string, isCertain: boolean) {
    this.#cluster = cluster;
    this.#messages = messages;
    this.#group = group;
    this.#indexes = isCertain ? new Map() : null;
  }

  async *of(letters: AsyncIterable<StoredMessage> | Iterable<StoredMessage>): AsyncGenerator<LetterCheck> {
    for await (const batch of batchesOf(letters, COPIES_MAX, (letter) => letter)) {
      const marks = await this.#marksOf(batch);
      const check = async (letter: StoredMessage): Promise<LetterCheck> => {
        const mark = marks.get(letter);
        return mark === undefined ? this.#search(letter) : { letter, resentAt: mark };
      };
      yield* concurrently(batch, SEARCHES_AT_ONCE, check);
    }
  }

  async #marksOf(letters: readonly StoredMessage[]): Promise<Map<StoredMessage, Mark>> {
    const marks = new Map<StoredMessage, Mark>();
    for (const ofQueue of Map.groupBy(letters, queueKey).values()) {
      const { brokerName, topic, queueId } = ofQueue[0] as StoredMessage;
      const offsets = ofQueue.map(({ queueOffset }) => queueOffset);
      const header = { topic, ...RESENT_QUESTION.encode({ queueId, offsets }) };
      const answer = await this.#cluster.askBroker(brokerName, RequestCode.LEDGERMQ_GET_RESENT, header, {
        retryMs: ELECTION_MS,
      });
      if (answer.code !== ResponseCode.SUCCESS && !lacksMarks(answer)) throw refusalBy(brokerName, answer);
      const { times, markedFrom } = lacksMarks(answer) ? NO_MARKS : RESENT_MARKS.decode(answer.extFields);
      ofQueue.forEach((letter, i) => {
        marks.set(letter, times[i] || (letter.record.physicalOffset < markedFrom ? undefined : null));
      });
    }
    return marks;
  }

  async #search(letter: StoredMessage): Promise<LetterCheck> {
    await this.#indexes?.getOrInsertComputed(letter.brokerName, () => this.#requireKeyIndex(letter));
    try {
      return { letter, resentAt: (await this.#copyOf(letter))?.storeTimestamp ?? null };
    } catch (error) {
      if (!(error instanceof AccessDeniedException) || error.permission === null) throw error;
      return { letter, resentAt: null, denied: error };
    }
  }

  /** The journey of any id tells whether the index is complete, and needs no permission on the cluster. */
  async #requireKeyIndex({ brokerName, topic }: StoredMessage): Promise<void> {
    const query = { topic, msgId: '0' };
    const answer = await this.#cluster.askBroker(brokerName, RequestCode.LEDGERMQ_GET_JOURNEY, query);
    // RocketMQ does not tell.
    if (answer.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return;
    if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, answer);
    if (decodeJourney(answer.body).complete) return;
    throw notPossible(
      `${brokerName} is rebuilding the index in which earlier resends are found; try again later`,
    );
  }

  /** It is stored after the letter in the log of the same broker. */
  async #copyOf(letter: StoredMessage): Promise<StoredMessage | null> {
    const begin = letter.storeTimestamp - CLOCKS_DIFFER_MS;
    for (const topic of [retryTopicOf(this.#group), originTopicOf(letter)].filter((name) => name !== null)) {
      // All retries of a message have its id, and brokers return only the newest messages.
      for (let end = Number.MAX_SAFE_INTEGER; ;) {
        const query = { topic, key: letter.msgId, uniqueKey: true, begin, end };
        const found = await this.#messages.findByKey(query, [letter.brokerName]).catch((error: unknown) => {
          if (this.#indexes === null && isIndexBuilding(error)) return [];
          throw error;
        });
        const resent = found.find(
          ({ properties }) => properties.get(DeadLetterResend.LETTER_ID) === letter.offsetMsgId,
        );
        if (resent !== undefined) return resent;
        const oldest = found[0]?.storeTimestamp ?? end;
        if (found.length < FOUND_MAX / 2 || oldest >= end) break;
        end = oldest;
      }
    }
    return null;
  }
}
