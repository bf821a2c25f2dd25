import { listed } from '@ledgermq/platform';
import {
  encodeQueryMessageHeader,
  joinHostPort,
  KEY_INDEX_BUILDING,
  normalHostPort,
  parseOffsetMsgId,
  ProtocolError,
  readRecords,
  RequestCode,
  ResponseCode,
  SystemTopic,
  type OffsetMsgId,
  parseTagExpression,
} from '@ledgermq/protocol';
import { AccessDeniedException } from '../../network/access-denied.ts';
import { asError, badOptions, MQBrokerException } from '../../errors.ts';
import { selectedTagFault, type SelectorForms } from '../../message/tag.ts';
import { Gaps } from '../gaps.ts';
import type { Brokers, Cluster } from '../cluster.ts';
import { mapConcurrently } from '../concurrently.ts';
import { refusalBy } from '../errors.ts';
import { newestRanges } from './newest-ranges.ts';
import { offsetIn, QUEUES_AT_ONCE, readInOrder } from './queue-reader.ts';
import type { QueuePosition, QueueRange, ReadOptions } from './queue-reader.ts';
import { sentTopicOf, storedMessage, type StoredMessage } from './stored-message.ts';
import type { Topics } from '../topics/topics.ts';

export interface KeyQuery {
  readonly topic: string;
  readonly key: string;
  /** The key is the id that the producer assigned. */
  readonly uniqueKey: boolean;
  /** Store times in ms since 1970, inclusive. Default: no limit. */
  readonly begin?: number | undefined;
  readonly end?: number | undefined;
}

export interface KeySearch<Item> extends Omit<KeyQuery, 'topic'> {
  readonly topics: readonly string[];
  /** What is kept of a message, which may have megabytes. */
  readonly itemOf: (message: StoredMessage) => Item | Promise<Item>;
  /** Called for a topic that the user may not read. Unless it throws, the topic is left out. */
  readonly onDenied: (error: AccessDeniedException) => void;
}

/** Brokers return at most this many messages for a key, and half as many for an id. */
export const FOUND_MAX = 64;
/** The key index of a broker is by topic, so each topic of a search costs a request. */
export const TOPICS_PER_SEARCH = 256;
/** They hold the messages that have not arrived in their topics. */
export const WAITING_TOPICS: readonly string[] = [SystemTopic.TIMER, SystemTopic.SCHEDULE, SystemTopic.HALF];
const TOPICS_PER_ID_MAX = 4_096;
const TOPICS_AT_ONCE = 16;

/** Finds and reads stored messages, without a consumer group. */
export class Messages {
  readonly #cluster: Cluster;
  readonly #topics: Topics;

  constructor(cluster: Cluster, topics: Topics) {
    this.#cluster = cluster;
    this.#topics = topics;
  }

  /** Why `subscribe` would refuse these tags, in the words of another interface; null if it would take them. */
  selectorFault(expression: string, isExact: boolean, forms: SelectorForms): string | null {
    try {
      const { tagsSet } = parseTagExpression(expression);
      return isExact ? null : (tagsSet.flatMap((tag) => selectedTagFault(tag, forms) ?? [])[0] ?? null);
    } catch (error) {
      return asError(error).message;
    }
  }

  /** RocketMQ's query: the newest messages of a topic with an id or a word of `keys`, by broker, and oldest first for each. */
  findByKey(query: KeyQuery, brokers?: Brokers): Promise<StoredMessage[]> {
    const { begin: beginTimestamp = 0, end: endTimestamp = Number.MAX_SAFE_INTEGER } = query;
    const header = encodeQueryMessageHeader({ ...query, maxNum: FOUND_MAX, beginTimestamp, endTimestamp });
    const request = { code: RequestCode.QUERY_MESSAGE, header, absent: ResponseCode.QUERY_NOT_FOUND };
    return this.#cluster.query(brokers, request, (body, brokerName) =>
      readRecords(body).map((record) => storedMessage(record, brokerName)),
    );
  }

  /** As `findByKey`, in several topics and in the broker groups that respond. */
  async search<Item>(
    { topics, itemOf, onDenied, ...query }: KeySearch<Item>,
    gaps: Gaps,
    brokers?: readonly string[],
  ): Promise<Item[]> {
    const found = await gaps.fromBrokers(
      (name) =>
        mapConcurrently(topics, TOPICS_AT_ONCE, async (topic) => {
          try {
            return await Array.fromAsync(await this.findByKey({ ...query, topic }, [name]), itemOf);
          } catch (error) {
            // What the index has of other topics is still worth having.
            if (isIndexBuilding(error)) gaps.add({ source: name, reason: error.message });
            else if (error instanceof AccessDeniedException && error.permission !== null) onDenied(error);
            else throw error;
            return [];
          }
        }),
      brokers,
    );
    return found.flat().flatMap((items): Item[] => items);
  }

  /**
   * The topic to which a producer sent the message with this id; null if no topic that the user may read has it.
   *
   * @throws MQClientException if it is found in several topics.
   */
  async topicOf(msgId: string, gaps: Gaps): Promise<string | null> {
    const all = [...WAITING_TOPICS, ...(await this.#topics.names()).slice(0, TOPICS_PER_ID_MAX)];
    const search = { key: msgId, uniqueKey: true, itemOf: sentTopicOf, onDenied: () => undefined };
    for (let at = 0; at < all.length; at += TOPICS_PER_SEARCH) {
      const topics = all.slice(at, at + TOPICS_PER_SEARCH);
      const found = [...new Set(await this.search({ ...search, topics }, gaps))];
      if (found.length > 1)
        throw badOptions(`${msgId} is stored in ${listed(found)}; name one of these topics`);
      if (found[0] !== undefined) return found[0];
    }
    return null;
  }

  /**
   * The message with an id that a broker assigned; null if the id is of another kind, or of another cluster. The id has the address
   * of a node, which name servers forget while it is down. Then all brokers are asked.
   *
   * @param gaps default: a broker that does not respond is an error only if the id names it
   */
  async findByOffsetId(id: string, gaps?: Gaps): Promise<StoredMessage | null> {
    const address = parsed(id)?.offset;
    if (address === undefined) return null;
    const named = (await this.placeOf(id))?.brokerName;
    if (named !== undefined && gaps === undefined) return this.at(named, address);
    const refusals: AccessDeniedException[] = [];
    const found = await (gaps ?? new Gaps(this.#cluster)).fromBrokers(async (brokerName) => {
      if (named !== undefined) return brokerName === named ? this.at(named, address) : null;
      try {
        const message = await this.at(brokerName, address);
        return message?.offsetMsgId === id.toUpperCase() ? message : null;
      } catch (error) {
        // It may concern another message at the same address.
        if (!(error instanceof AccessDeniedException)) throw error;
        refusals.push(error);
        return null;
      }
    });
    const message = found.find((one) => one !== null) ?? null;
    if (message === null && refusals[0] !== undefined) throw refusals[0];
    return message;
  }

  /** The broker and the log address in such an id; null unless a registered replica has assigned it. */
  async placeOf(id: string): Promise<{ readonly brokerName: string; readonly address: number } | null> {
    const place = parsed(id);
    if (place === null) return null;
    const brokers = [...(await this.#cluster.info()).brokerAddrTable.values()];
    const address = normalHostPort(joinHostPort(place));
    const broker = brokers.find(({ brokerAddrs }) =>
      [...brokerAddrs.values()].map(normalHostPort).includes(address),
    );
    return broker === undefined ? null : { brokerName: broker.brokerName, address: place.offset };
  }

  /** The message at a log address; null if there is none. @throws MQBrokerException if the broker is busy or cannot read it. */
  async at(brokerName: string, address: number): Promise<StoredMessage | null> {
    const header = { offset: String(address) };
    const answer = await this.#cluster.askBroker(brokerName, RequestCode.VIEW_MESSAGE_BY_ID, header);
    // RocketMQ has no response code for this.
    if (answer.remark?.includes('can not find message') === true) return null;
    if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, answer);
    const [record] = readRecords(answer.body);
    return record === undefined ? null : storedMessage(record, brokerName);
  }

  /** The part of each queue of a topic between two positions. Empty if the topic does not exist. */
  async ranges(
    topic: string,
    from: QueuePosition = 'start',
    to: QueuePosition = 'end',
    brokers?: Brokers,
  ): Promise<QueueRange[]> {
    return mapConcurrently(
      (await this.#topics.stats(topic, brokers)).queues,
      QUEUES_AT_ONCE,
      async (stats) => ({
        queue: stats.queue,
        from: await offsetIn(this.#cluster, stats, from),
        to: await offsetIn(this.#cluster, stats, to),
        ...(stats.lastUpdateTimestamp > 0 && { lastStoredAt: stats.lastUpdateTimestamp }),
      }),
    );
  }

  /** The messages of these queues, in the order in which they were stored. */
  read(ranges: readonly QueueRange[], options?: ReadOptions): AsyncGenerator<StoredMessage> {
    return readInOrder(this.#cluster, ranges, options);
  }

  /** As `read`, but only the newest `count` messages. They are read twice, so that only their offsets are in memory at once. */
  async *newest(
    ranges: readonly QueueRange[],
    count: number,
    options: ReadOptions = {},
  ): AsyncGenerator<StoredMessage> {
    yield* this.read(await newestRanges(this.#cluster, ranges, count, options), options);
  }
}

function parsed(id: string): OffsetMsgId | null {
  try {
    return parseOffsetMsgId(id);
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

/** Whether `findByKey` has found nothing at a broker whose key index is incomplete. */
export function isIndexBuilding(error: unknown): error is MQBrokerException {
  return error instanceof MQBrokerException && error.message.endsWith(KEY_INDEX_BUILDING);
}
