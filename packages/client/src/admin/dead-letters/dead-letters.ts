import {
  DeadLetterResend,
  DELETED_AT_ONCE_MAX,
  DLQ_TOPIC_PREFIX,
  dlqTopicOf,
  encodeDeleteLettersHeader,
  FINISHED_ASKED_MAX,
  RequestCode,
  ResponseCode,
  retryTopicOf,
  SysFlag,
  type LetterPlace,
  type MessageQueue,
} from '@ledgermq/protocol';
import { AccessDeniedException } from '../../network/access-denied.ts';
import type { MQError } from '../../errors.ts';
import { queueKey } from '../../network/message-queue.ts';
import { brokersOf, ELECTION_MS, type Cluster } from '../cluster.ts';
import { concurrently, mapConcurrently } from '../concurrently.ts';
import { NotFoundError, notPossible, refusalBy } from '../errors.ts';
import { askFinished, unfinishedOf } from '../groups/finished.ts';
import { batchesOf } from '../messages/batches.ts';
import { meets, type LetterFilter } from './letter-filter.ts';
import type { DeadLetterResendResult } from './letter-types.ts';
import { originRefusal } from './letter-origin.ts';
import { CopySender, type Copy, type CopyOutcome } from '../messages/copy-sender.ts';
import type { Messages } from '../messages/messages.ts';
import type { QueueRange, ReadOptions } from '../messages/queue-reader.ts';
import { ResendLock } from './resend-lock.ts';
import { ResentTimes, type CheckedLetter, type LetterCheck } from './resent-times.ts';
import { originTopicOf, type StoredMessage } from '../messages/stored-message.ts';
import type { TopicOnBroker, Topics } from '../topics/topics.ts';

export interface GroupLetters {
  readonly group: string;
  readonly letters: number;
  /** Store time of the newest dead letter; null if there is none any more. */
  readonly lastTimestamp: number | null;
}

export type { CheckedLetter };

/** The letters with these ids, or those that meet a filter and, with `resent`, have been resent. */
export type LetterSelection =
  | { readonly ids: readonly string[] }
  | (LetterFilter & { readonly resent?: boolean });

export interface ResendOptions {
  /** Letters per second. Default: no limit. */
  readonly rate?: number;
  /** Sends to the original topics instead of the retry topic of the group. */
  readonly toTopic: boolean;
  /** With `toTopic`: letters go to this topic even if it lacks their originals. */
  readonly trustOrigin?: string | undefined;
  /** Also those that were resent before. */
  readonly force: boolean;
  readonly dryRun: boolean;
  /** Is sent in place of the body of each letter. */
  readonly body?: Buffer | undefined;
}

export type ResendResult = { readonly letter: StoredMessage } & (
  | { readonly result: 'resent'; readonly newId: string }
  | { readonly result: 'resent-before'; readonly timestamp: number }
  | { readonly result: 'would-be-resent' }
  | { readonly result: 'failed'; readonly error: MQError }
);

/** The count to which each result adds. */
export const COUNTED_AS: Readonly<Record<ResendResult['result'], keyof DeadLetterResendResult>> = {
  resent: 'resent',
  'would-be-resent': 'resent',
  'resent-before': 'resentBefore',
  failed: 'failed',
};

interface LetterBatch extends MessageQueue {
  readonly letters: LetterPlace[];
}

const AT_ONCE = 32;

/** Messages that a group failed to process. */
export class DeadLetters {
  readonly #cluster: Cluster;
  readonly #topics: Topics;
  readonly #messages: Messages;

  constructor(cluster: Cluster, topics: Topics, messages: Messages) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#messages = messages;
  }

  /** The groups with dead letters, sorted. Letters that were resent are still counted. */
  async *groups(): AsyncGenerator<GroupLetters> {
    yield* concurrently(await this.#topicsOf(null), AT_ONCE, async ([topic, places]) => {
      const { messages, lastUpdateTimestamp } = await this.#topics.stats(topic, brokersOf(places));
      return {
        group: topic.slice(DLQ_TOPIC_PREFIX.length),
        letters: messages,
        lastTimestamp: lastUpdateTimestamp,
      };
    });
  }

  /**
   * A dead letter of this group, or of any: the one with this id, or the newest of those whose messages have it. Applications know only the
   * id of the message.
   *
   * @throws NotFoundError if there is none.
   */
  async require(id: string, group: string | null): Promise<StoredMessage> {
    const letter = await this.#messages.findByOffsetId(id);
    if (letter !== null && isTopicOf(group, letter.topic)) return letter;
    const found = await mapConcurrently(await this.#topicsOf(group), AT_ONCE, ([topic, places]) =>
      this.#messages.findByKey({ topic, key: id, uniqueKey: true }, brokersOf(places)),
    );
    const letters = found.flat().filter(({ msgId }) => msgId === id);
    const [newest] = letters.sort((a, b) => b.storeTimestamp - a.storeTimestamp);
    if (newest !== undefined) return newest;
    const owner = group === null ? '' : ` of ${group}`;
    throw new NotFoundError('dead letter', id, `there is no dead letter ${id}${owner}`);
  }

  /** The newest letters in the queues of a group's dead-letter topic, oldest first. */
  newest(
    group: string,
    queues: readonly QueueRange[],
    count: number,
    filter: LetterFilter = {},
  ): AsyncGenerator<CheckedLetter> {
    const where = (letter: StoredMessage): boolean => meets(letter, filter);
    return this.check(group, this.#messages.newest(queues, count, { where }), false);
  }

  /** All letters in the queues of a group's dead-letter topic. */
  all(group: string, queues: readonly QueueRange[], options?: ReadOptions): AsyncGenerator<CheckedLetter> {
    return this.check(group, this.#messages.read(queues, options));
  }

  /**
   * Finds out whether these letters of a group were resent.
   *
   * @param isCertain whether to reject if that needs a key index that is being rebuilt
   */
  async *check(
    group: string,
    letters: AsyncIterable<StoredMessage> | Iterable<StoredMessage>,
    isCertain: boolean = true,
  ): AsyncGenerator<CheckedLetter> {
    for await (const check of new ResentTimes(this.#cluster, this.#messages, group, isCertain).of(letters)) {
      if (check.denied !== undefined) throw check.denied;
      yield check;
    }
  }

  /** When a letter of this group was sent again, ms since 1970; null if that did not happen. */
  async resentAt(letter: StoredMessage, group: string): Promise<number | null> {
    const [checked] = await Array.fromAsync(this.check(group, [letter], false));
    return checked?.resentAt ?? null;
  }

  /** The number of resent letters whose copies the group has not finished. @throws MQError below cluster version 8. */
  async waitingCopies(group: string, brokerName: string): Promise<number> {
    const topic = retryTopicOf(group);
    const stored = await this.#messages.ranges(topic, 'start', 'end', [brokerName]);
    if (stored.every(({ from, to }) => from === to)) return 0;
    const { queues } = await askFinished(this.#cluster, brokerName, {
      consumerGroup: group,
      topic,
      places: [],
    });
    const ends = new Map(queues.map(({ queueId, finishedTo }) => [queueId, finishedTo]));
    const open = stored
      .map((range) => ({ ...range, from: Math.max(range.from, ends.get(range.queue.queueId) ?? 0) }))
      .filter(({ from, to }) => from < to);
    const copies = this.#messages.read(open, {
      where: (one) => one.properties.has(DeadLetterResend.LETTER_ID),
    });
    let count = 0;
    for await (const batch of batchesOf(copies, FINISHED_ASKED_MAX, (copy) => copy))
      count += (await unfinishedOf(this.#cluster, group, batch)).size;
    return count;
  }

  /**
   * Letters in the queues of a group's dead-letter topic, oldest first.
   *
   * @param onRead called with the number of letters that have been compared with a filter
   */
  select(
    group: string,
    queues: readonly QueueRange[],
    selection: LetterSelection,
    onRead: (count: number) => void = () => undefined,
  ): AsyncGenerator<StoredMessage> {
    if ('ids' in selection) return this.withIds(selection.ids, group);
    let read = 0;
    const where = (letter: StoredMessage): boolean => {
      onRead((read += 1));
      return meets(letter, selection);
    };
    return selection.resent === true
      ? resentOf(this.all(group, queues, { where }))
      : this.#messages.read(queues, { where });
  }

  /**
   * The letters with these ids, in the order in which each broker has stored them, so that a resend keeps the order of keys. All are
   * looked up before the first is returned.
   *
   * @param onMissing gets the error for an id without a letter. By default it throws that.
   */
  async *withIds(
    ids: readonly string[],
    group: string,
    onMissing?: (error: NotFoundError) => void,
  ): AsyncGenerator<StoredMessage> {
    // Only the places are kept, because bodies may be large. A letter has two ids.
    const places = new Map<string, QueueRange & { readonly address: number }>();
    await mapConcurrently(ids, AT_ONCE, async (id) => {
      try {
        const {
          offsetMsgId,
          brokerName,
          topic,
          queueId,
          queueOffset: from,
          record,
        } = await this.require(id, group);
        places.set(offsetMsgId, {
          queue: { brokerName, topic, queueId },
          from,
          to: from + 1,
          address: record.physicalOffset,
        });
      } catch (error) {
        if (!(error instanceof NotFoundError) || onMissing === undefined) throw error;
        onMissing(error);
      }
    });
    const sorted = [...places.values()].sort(
      (a, b) => a.queue.brokerName.localeCompare(b.queue.brokerName) || a.address - b.address,
    );
    const read = async (place: (typeof sorted)[number]): Promise<StoredMessage[]> =>
      // The topic may have been deleted and created again.
      Array.fromAsync(
        this.#messages.read([place], { where: ({ record }) => record.physicalOffset === place.address }),
      );
    for await (const found of concurrently(sorted, AT_ONCE, read)) yield* found;
  }

  /** Deletes letters for good, and returns their number. */
  async delete(letters: AsyncIterable<StoredMessage> | Iterable<StoredMessage>): Promise<number> {
    let count = 0;
    const batches = new Map<string, LetterBatch>();
    for await (const { brokerName, topic, queueId, queueOffset, record } of letters) {
      const key = queueKey({ brokerName, topic, queueId });
      const batch = batches.get(key) ?? { brokerName, topic, queueId, letters: [] };
      batches.set(key, batch);
      if (batch.letters.push({ queueOffset, physicalOffset: record.physicalOffset }) < DELETED_AT_ONCE_MAX)
        continue;
      batches.delete(key);
      count += await this.#deleteBatch(batch);
    }
    for (const batch of batches.values()) count += await this.#deleteBatch(batch);
    return count;
  }

  /** Resends letters in the queues of a group's dead-letter topic, which are locked meanwhile. */
  async *resend(
    group: string,
    queues: readonly QueueRange[],
    selection: LetterSelection,
    options: ResendOptions,
  ): AsyncGenerator<ResendResult> {
    const { rate, toTopic, force, dryRun } = options;
    const places = queues.map(({ queue }) => queue);
    const lock = dryRun ? null : await ResendLock.take(this.#cluster, places);
    try {
      const letters = this.select(group, queues, selection);
      const checks = force
        ? asNotResent(letters)
        : new ResentTimes(this.#cluster, this.#messages, group, true).of(letters);
      const checked = concurrently(checks, AT_ONCE, (check) => this.#copyOf(check, options));
      const sender = new CopySender(this.#cluster, {
        group,
        toTopic,
        letters: force ? 'again' : 'once',
        rate,
        check: () => lock?.check(),
      });
      if (dryRun) {
        for await (const { message: letter, outcome } of checked)
          yield outcome === undefined ? { letter, result: 'would-be-resent' } : resultOf(letter, outcome);
        return;
      }
      for await (const one of sender.send(checked)) {
        if (one.result === 'stored') lock?.resent(one.copy.message);
        yield resultOf(one.copy.message, one);
      }
    } finally {
      await lock?.release();
    }
  }

  async #copyOf(
    { letter, resentAt, denied }: LetterCheck,
    { toTopic, trustOrigin, body }: ResendOptions,
  ): Promise<Copy> {
    if (resentAt !== null)
      return { message: letter, outcome: { result: 'resent-before', timestamp: resentAt } };
    // Without users, the author of a letter has the rights of the operator anyway.
    const needsOriginal =
      toTopic && this.#cluster.credentials !== null && originTopicOf(letter) !== trustOrigin;
    try {
      const error = denied ?? (needsOriginal ? await originRefusal(this.#messages, letter) : null);
      if (error !== null) return { message: letter, outcome: { result: 'failed', error } };
      if (body === undefined) return { message: letter };
      return { message: withBody(letter, body), properties: [[DeadLetterResend.CORRECTED, 'true']] };
    } catch (error) {
      // A letter that names a forbidden topic must not stop the others.
      if (!(error instanceof AccessDeniedException) || error.permission === null) throw error;
      return { message: letter, outcome: { result: 'failed', error } };
    }
  }

  async #deleteBatch(batch: LetterBatch): Promise<number> {
    const { brokerName } = batch;
    const options = { masterOnly: true, retryMs: ELECTION_MS };
    const header = encodeDeleteLettersHeader(batch);
    const answer = await this.#cluster.askBroker(
      brokerName,
      RequestCode.LEDGERMQ_DELETE_LETTERS,
      header,
      options,
    );
    if (answer.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
      throw notPossible(`${brokerName} can only delete all dead letters of a group; it runs RocketMQ`);
    if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, answer);
    return batch.letters.length;
  }

  async #topicsOf(group: string | null): Promise<[string, TopicOnBroker[]][]> {
    if (group !== null) return [[dlqTopicOf(group), await this.#topics.find(dlqTopicOf(group))]];
    return (await this.#topics.list('all')).filter(([topic]) => isTopicOf(group, topic));
  }
}

async function* asNotResent(letters: AsyncIterable<StoredMessage>): AsyncGenerator<CheckedLetter> {
  for await (const letter of letters) yield { letter, resentAt: null };
}

async function* resentOf(letters: AsyncIterable<CheckedLetter>): AsyncGenerator<StoredMessage> {
  for await (const { letter, resentAt } of letters) if (resentAt !== null) yield letter;
}

/** Whether the topic has the dead letters of this group, or of any. */
function isTopicOf(group: string | null, topic: string): boolean {
  return group === null ? topic.startsWith(DLQ_TOPIC_PREFIX) : topic === dlqTopicOf(group);
}

function withBody(letter: StoredMessage, body: Buffer): StoredMessage {
  const sysFlag = letter.record.sysFlag & ~(SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK);
  return { ...letter, record: { ...letter.record, sysFlag, body } };
}

function resultOf(letter: StoredMessage, outcome: CopyOutcome): ResendResult {
  if (outcome.result === 'failed') return { letter, result: 'failed', error: outcome.error };
  if (outcome.result === 'stored') return { letter, result: 'resent', newId: outcome.id ?? letter.msgId };
  return { letter, result: 'resent-before', timestamp: outcome.timestamp };
}
