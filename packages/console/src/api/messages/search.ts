import { AccessDeniedException, groupBy, mapConcurrently } from '@ledgermq/client/internal';
import { SystemTopic } from '@ledgermq/protocol';
import type { Static } from 'typebox';
import type { Call } from '../route.ts';
import type { MessageSummary, SearchQuery } from '../schemas/messages.ts';
import { summaryOf } from './summary.ts';

/** The key index of a broker is by topic, so each one costs a request. */
const TOPICS_MAX = 256;
const TOPICS_AT_ONCE = 16;
const FOUND_MAX = 50;
const WAITING_TOPICS = [SystemTopic.TIMER, SystemTopic.SCHEDULE, SystemTopic.HALF];

/** The messages that have a text as their id or as a key. Those that have not arrived in their topic count if there are no others. */
export async function searchMessages(
  call: Call,
  { text, topic, after = '' }: Static<typeof SearchQuery>,
): Promise<{ items: MessageSummary[]; unsearchedTopics: number; next: string | null }> {
  const { caller, gaps } = call;
  const copy = await caller.admin.messages.findByOffsetId(text, gaps);
  if (copy !== null) return { items: [summaryOf(copy, call.display)], unsearchedTopics: 0, next: null };
  const topics =
    topic === undefined ? (await caller.admin.topics.names()).filter((name) => name > after).sort() : [topic];
  let found = await withKey(call, text, topics.slice(0, TOPICS_MAX), topic !== undefined);
  if (found.length === 0 && after === '') {
    const waiting = await withKey(call, text, WAITING_TOPICS, false);
    const wanted = waiting.filter((one) => topic === undefined || one.topic === topic);
    found = [...groupBy(wanted, ({ msgId }) => msgId).values()].flatMap((copies) => copies.slice(0, 1));
  }
  const unsearchedTopics = Math.max(0, topics.length - TOPICS_MAX);
  const next = unsearchedTopics === 0 ? null : (topics[TOPICS_MAX - 1] ?? null);
  return { items: found.slice(0, FOUND_MAX), unsearchedTopics, next };
}

/** The newest first. @param isNamed whether a topic that the user may not read is an error */
async function withKey(
  { caller, display, gaps }: Call,
  key: string,
  topics: readonly string[],
  isNamed: boolean,
): Promise<MessageSummary[]> {
  const found = await gaps.fromBrokers((name) =>
    mapConcurrently(topics, TOPICS_AT_ONCE, async (topic) => {
      try {
        const messages = await caller.admin.messages.findByKey({ topic, key, uniqueKey: false }, [name]);
        return messages.map((message) => summaryOf(message, display));
      } catch (error) {
        if (isNamed || !(error instanceof AccessDeniedException)) throw error;
        gaps.add({ source: 'topics that you may not read', reason: error.message });
        return [];
      }
    }),
  );
  return found.flat(2).sort((a, b) => b.storedAt - a.storedAt);
}
