import {
  looksLikeId,
  NOT_READABLE,
  TOPICS_PER_SEARCH,
  WAITING_TOPICS,
  type AccessDeniedException,
  type StoredMessage,
} from '@ledgermq/client/internal';
import type { Static } from 'typebox';
import type { Call } from '../route.ts';
import type { FoundMessages, MessageSummary, SearchQuery } from '../schemas/messages.ts';
import { withVisibleKey } from './key-view.ts';
import { summaryOf } from './summary.ts';

const FOUND_MAX = 50;

type Found = Pick<FoundMessages, 'older' | 'unsearchedTopics' | 'next'> & { items: MessageSummary[] };

const ALL_SEARCHED = { older: null, unsearchedTopics: 0, next: null } as const;

/** The messages that have a text as their id or as a key, also those that have not arrived in their topic. */
export async function searchMessages(call: Call, query: Static<typeof SearchQuery>): Promise<Found> {
  const { caller, display, gaps } = call;
  const { text: key, topic, cursor, after } = query;
  if (after !== undefined) return withId(call, query);
  const itemOf = (message: StoredMessage): Promise<MessageSummary> => summaryOf(message, display);
  const copy = await caller.admin.messages.findByOffsetId(key, gaps);
  if (copy !== null) return { ...ALL_SEARCHED, items: [await itemOf(copy)] };
  const search = { key, topic, cursor, limit: FOUND_MAX, accepts: withVisibleKey(key, display), itemOf };
  const { items, next: older, unsearched } = await caller.admin.keys.page(search, gaps);
  gaps.add(...unsearched);
  const mayBeId = items.length === 0 && older === null && cursor === undefined;
  return mayBeId && (topic !== undefined || looksLikeId(key))
    ? withId(call, query)
    : { ...ALL_SEARCHED, items, older };
}

/** By the id of a producer. Its copies that wait count if there is no other. */
async function withId(call: Call, { text, topic, after = '' }: Static<typeof SearchQuery>): Promise<Found> {
  const { caller } = call;
  const topics =
    topic === undefined ? (await caller.admin.topics.names()).filter((name) => name > after).sort() : [topic];
  let found = await inTopics(call, text, topics.slice(0, TOPICS_PER_SEARCH), topic !== undefined);
  if (found.length === 0 && after === '') {
    const waiting = await inTopics(call, text, WAITING_TOPICS, false);
    const wanted = waiting.filter((one) => topic === undefined || one.topic === topic);
    found = [...Map.groupBy(wanted, ({ msgId }) => msgId).values()].flatMap((copies) => copies.slice(0, 1));
  }
  const unsearchedTopics = Math.max(0, topics.length - TOPICS_PER_SEARCH);
  const next = unsearchedTopics === 0 ? null : (topics[TOPICS_PER_SEARCH - 1] ?? null);
  return { items: found.slice(0, FOUND_MAX), older: null, unsearchedTopics, next };
}

/** The newest first. @param isNamed whether a topic that the user may not read is an error */
async function inTopics(
  { caller, display, gaps }: Call,
  key: string,
  topics: readonly string[],
  isNamed: boolean,
): Promise<MessageSummary[]> {
  const onDenied = (error: AccessDeniedException): void => {
    if (isNamed) throw error;
    gaps.add(NOT_READABLE);
  };
  const itemOf = (message: StoredMessage): Promise<MessageSummary> => summaryOf(message, display);
  const found = await caller.admin.messages.search({ key, uniqueKey: true, topics, itemOf, onDenied }, gaps);
  return found.sort((a, b) => b.storedAt - a.storedAt);
}
