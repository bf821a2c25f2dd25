import {
  TOPICS_PER_SEARCH,
  WAITING_TOPICS,
  type AccessDeniedException,
  type StoredMessage,
} from '@ledgermq/client/internal';
import type { Static } from 'typebox';
import type { Call } from '../route.ts';
import type { MessageSummary, SearchQuery } from '../schemas/messages.ts';
import { summaryOf } from './summary.ts';

const FOUND_MAX = 50;

/** The messages that have a text as their id or as a key. Those that have not arrived in their topic count if there are no others. */
export async function searchMessages(
  call: Call,
  { text, topic, after = '' }: Static<typeof SearchQuery>,
): Promise<{ items: MessageSummary[]; unsearchedTopics: number; next: string | null }> {
  const { caller, gaps } = call;
  const copy = await caller.admin.messages.findByOffsetId(text, gaps);
  if (copy !== null) return { items: [await summaryOf(copy, call.display)], unsearchedTopics: 0, next: null };
  const topics =
    topic === undefined ? (await caller.admin.topics.names()).filter((name) => name > after).sort() : [topic];
  let found = await withKey(call, text, topics.slice(0, TOPICS_PER_SEARCH), topic !== undefined);
  if (found.length === 0 && after === '') {
    const waiting = await withKey(call, text, WAITING_TOPICS, false);
    const wanted = waiting.filter((one) => topic === undefined || one.topic === topic);
    found = [...Map.groupBy(wanted, ({ msgId }) => msgId).values()].flatMap((copies) => copies.slice(0, 1));
  }
  const unsearchedTopics = Math.max(0, topics.length - TOPICS_PER_SEARCH);
  const next = unsearchedTopics === 0 ? null : (topics[TOPICS_PER_SEARCH - 1] ?? null);
  return { items: found.slice(0, FOUND_MAX), unsearchedTopics, next };
}

/** The newest first. @param isNamed whether a topic that the user may not read is an error */
async function withKey(
  { caller, display, gaps }: Call,
  key: string,
  topics: readonly string[],
  isNamed: boolean,
): Promise<MessageSummary[]> {
  const onDenied = (error: AccessDeniedException): void => {
    if (isNamed) throw error;
    gaps.add({ source: 'topics that you may not read', reason: error.message });
  };
  const itemOf = (message: StoredMessage): Promise<MessageSummary> => summaryOf(message, display);
  const found = await caller.admin.messages.search({ key, uniqueKey: false, topics, itemOf, onDenied }, gaps);
  return found.sort((a, b) => b.storedAt - a.storedAt);
}
