import {
  decodeFindProgress,
  encodeFindMessagesHeader,
  FIND_COUNT_MAX,
  readRecords,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import type { AccessDeniedException } from '../../network/access-denied.ts';
import type { Cluster } from '../cluster.ts';
import { refusalBy } from '../errors.ts';
import type { Gap, Gaps } from '../gaps.ts';
import type { Topics } from '../topics/topics.ts';
import { cursorText, keyCursorOf } from './key-cursor.ts';
import { FOUND_MAX, TOPICS_PER_SEARCH, WAITING_TOPICS, type Messages } from './messages.ts';
import { sentTopicOf, storedMessage, type StoredMessage } from './stored-message.ts';

/** A search for `keys`, sharding keys and deduplication keys; see `FindMessagesHeader`. */
export interface KeyPageQuery<Item> {
  readonly key: string;
  readonly isInput?: boolean;
  readonly topic?: string | undefined;
  readonly withoutEnded?: boolean;
  readonly waitingOnly?: boolean;
  /** Store times in ms since 1970: from this one on, and before that one. */
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  /** Messages on the page. */
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly accepts?: (message: StoredMessage) => boolean;
  /** What is kept of a message, which may have megabytes. */
  readonly itemOf: (message: StoredMessage) => Item | Promise<Item>;
}

export interface KeyPage<Item> {
  /** One for each message, the newest first: its copy in its topic or, if the page has none, its newest copy. */
  readonly items: Item[];
  /** Null if the search has ended. A page that is not full may have a next one. */
  readonly next: string | null;
  /** What the broker groups that responded have not searched. */
  readonly unsearched: readonly Gap[];
}

interface Hit {
  readonly address: number;
  readonly message: StoredMessage;
}

/** The search in one broker group. */
interface Source {
  readonly brokerName: string;
  /** Received and not yet on the page, the last in the log first. */
  hits: Hit[];
  /** Where the next request continues: null at the end of the log, and 0 if nothing is left. */
  before: number | null;
  hasFailed: boolean;
}

/** It is the same whether or not anything was left out. */
export const NOT_READABLE: Gap = {
  source: 'topics and groups that you may not read',
  reason: 'the search covers only what your user may read',
};
/** Rounds of requests for one page. Only a key with a vast number of unwanted copies needs them all. */
const ROUNDS_MAX = 64;

/** Finds the messages with a key in all topics, with one request to each broker group for a page. */
export class KeyFinder {
  readonly #cluster: Cluster;
  readonly #topics: Topics;
  readonly #messages: Messages;

  constructor(cluster: Cluster, topics: Topics, messages: Messages) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#messages = messages;
  }

  /** @param gaps gets the broker groups that do not respond */
  async page<Item>(query: KeyPageQuery<Item>, gaps: Gaps): Promise<KeyPage<Item>> {
    const cursor = keyCursorOf(query.cursor);
    const sources = (await this.#cluster.brokers()).map((brokerName): Source => ({
      brokerName,
      hits: [],
      before: cursor.get(brokerName) ?? null,
      hasFailed: false,
    }));
    const unsearched = new Map<string, Gap>();
    const rows = new Rows(query);
    for (let rounds = 0; ;) {
      const empty = sources.filter((one) => one.hits.length === 0 && hasMore(one));
      if (empty.length > 0) {
        if ((rounds += 1) > ROUNDS_MAX) break;
        for (const gap of await this.#refill(empty, query, gaps)) unsearched.set(gap.source, gap);
        continue;
      }
      const [{ hits }] = sources.toSorted((a, b) => newestOf(b) - newestOf(a)) as [Source];
      if (hits[0] === undefined || !(await rows.add(hits[0].message))) break;
      hits.shift();
    }
    const places = sources.flatMap(({ brokerName, hits: [hit], before }): [string, number][] => {
      const place = hit === undefined ? before : hit.address + 1;
      return place === null ? [] : [[brokerName, place]];
    });
    const next = sources.some(hasMore) ? cursorText(new Map(places)) : null;
    return { items: rows.items(), next, unsearched: [...unsearched.values()] };
  }

  /**
   * The messages that are in a topic, wait for it, or are retries or dead letters of it. If none has the key, it may be the id that
   * a producer assigned.
   *
   * @throws MQError if no broker group can be searched.
   */
  async inTopic<Item>(
    query: KeyPageQuery<Item> & { readonly topic: string },
    gaps: Gaps,
  ): Promise<KeyPage<Item>> {
    const page = await this.page({ ...query, withoutEnded: true }, gaps);
    gaps.requireSome(await this.#cluster.brokers());
    if (page.items.length > 0 || page.next !== null || query.cursor !== undefined) return page;
    const { topic, key, from: begin, to, limit, itemOf } = query;
    const lookup = { topic, key, uniqueKey: true, begin, end: to === undefined ? undefined : to - 1 };
    const found = (await gaps.fromBrokers((name) => this.#messages.findByKey(lookup, [name]))).flat();
    const newest = found.sort((a, b) => b.storeTimestamp - a.storeTimestamp).slice(0, limit);
    return { ...page, items: await Array.fromAsync(newest, itemOf) };
  }

  async #refill(sources: readonly Source[], query: KeyPageQuery<unknown>, gaps: Gaps): Promise<Gap[]> {
    const byName = new Map(sources.map((source) => [source.brokerName, source]));
    const answers = await gaps.fromBrokers(
      async (name) => ({ name, ...(await this.#ask(name, byName.get(name)?.before ?? null, query, gaps)) }),
      [...byName.keys()],
    );
    for (const source of sources) {
      const answer = answers.find(({ name }) => name === source.brokerName);
      if (answer === undefined) source.hasFailed = true;
      else [source.hits, source.before] = [answer.hits, answer.next ?? 0];
    }
    return answers.flatMap(({ unsearched }) => unsearched);
  }

  async #ask(
    brokerName: string,
    before: number | null,
    query: KeyPageQuery<unknown>,
    gaps: Gaps,
  ): Promise<{ hits: Hit[]; next: number | null; unsearched: Gap[] }> {
    const {
      key,
      isInput = false,
      topic = null,
      withoutEnded = false,
      waitingOnly = false,
      from = null,
      to,
    } = query;
    const header = encodeFindMessagesHeader({
      ...{ key, isInput, topic, withoutEnded, waitingOnly, before, begin: from },
      end: to === undefined ? null : to - 1,
      // A message may have several copies.
      count: Math.min(2 * query.limit + 1, FIND_COUNT_MAX),
    });
    const response = await this.#cluster.askBroker(brokerName, RequestCode.LEDGERMQ_FIND_MESSAGES, header);
    const source = `the key index of ${brokerName}`;
    if (response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) {
      const reason =
        `its master runs RocketMQ or an earlier release, which finds only the newest ${FOUND_MAX} messages of a topic by \`keys\`` +
        (topic === null ? `, in ${TOPICS_PER_SEARCH} topics` : '');
      const hits = isInput || waitingOnly ? [] : await this.#askEachTopic(brokerName, query, gaps);
      return {
        hits: hits.filter(({ address }) => address < (before ?? Infinity)),
        ...{ next: null, unsearched: [{ source, reason }] },
      };
    }
    if (response.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, response);
    const { addresses, next, gap, restricted } = decodeFindProgress(response.extFields);
    const hits = readRecords(response.body).map((record, at) => ({
      address: addresses[at] ?? record.physicalOffset,
      message: storedMessage(record, brokerName),
    }));
    const unsearched = gap === null ? [] : [{ source, reason: gap }];
    return {
      hits,
      next,
      unsearched: restricted && topic === null ? [...unsearched, NOT_READABLE] : unsearched,
    };
  }

  /** With RocketMQ's request. */
  async #askEachTopic(brokerName: string, query: KeyPageQuery<unknown>, gaps: Gaps): Promise<Hit[]> {
    const { key, topic, withoutEnded = false, from: begin, to } = query;
    const search = {
      ...{ key, uniqueKey: false, begin, end: to === undefined ? undefined : to - 1 },
      itemOf: (message: StoredMessage): Hit => ({ address: message.record.physicalOffset, message }),
    };
    const inTopics = (topics: readonly string[], isNamed: boolean): Promise<Hit[]> => {
      const onDenied = (error: AccessDeniedException): void => {
        if (isNamed) throw error;
      };
      return this.#messages.search({ ...search, topics, onDenied }, gaps, [brokerName]);
    };
    const topics =
      topic === undefined ? (await this.#topics.names()).sort().slice(0, TOPICS_PER_SEARCH) : [topic];
    const stored = await inTopics(topics, topic !== undefined);
    const waiting = withoutEnded ? [] : await inTopics(WAITING_TOPICS, false);
    const wanted = waiting.filter(({ message }) => topic === undefined || sentTopicOf(message) === topic);
    return [...stored, ...wanted].sort((a, b) => b.address - a.address);
  }
}

function hasMore({ hits, before, hasFailed }: Source): boolean {
  return hits.length > 0 || (before !== 0 && !hasFailed);
}

function newestOf({ hits }: Source): number {
  return hits[0]?.message.storeTimestamp ?? -1;
}

interface Row<Item> {
  readonly item: Item;
  readonly time: number;
  /** The id of the copy, if it is in the topic. */
  readonly inTopicAs: string | null;
}

/** Gathers copies into messages. A producer may send one id twice, so each copy in a topic is a message of its own. */
class Rows<Item> {
  readonly #query: KeyPageQuery<Item>;
  readonly #rows: Row<Item>[] = [];
  readonly #byMessage: Map<string, Row<Item>[]> = new Map();

  constructor(query: KeyPageQuery<Item>) {
    this.#query = query;
  }

  /** False if the copy belongs on the next page. */
  async add(message: StoredMessage): Promise<boolean> {
    const { topic, limit, accepts, itemOf } = this.#query;
    if (accepts?.(message) === false) return true;
    const sentTo = sentTopicOf(message);
    const inTopicAs = message.topic === sentTo || message.topic === topic ? message.offsetMsgId : null;
    const name = `${sentTo} ${message.msgId}`;
    const same = this.#byMessage.get(name) ?? [];
    if (same.some((row) => inTopicAs === null || row.inTopicAs === inTopicAs)) return true;
    const replaced = same.find((row) => row.inTopicAs === null);
    if (replaced === undefined && this.#rows.length >= limit) return false;
    const row = { item: await itemOf(message), time: message.storeTimestamp, inTopicAs };
    if (replaced === undefined) this.#byMessage.set(name, [...same, row]);
    else {
      this.#rows.splice(this.#rows.indexOf(replaced), 1);
      this.#byMessage.set(name, [row]);
    }
    this.#rows.push(row);
    return true;
  }

  items(): Item[] {
    return this.#rows.toSorted((a, b) => b.time - a.time).map(({ item }) => item);
  }
}
