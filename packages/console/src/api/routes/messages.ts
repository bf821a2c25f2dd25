import { isJobProperty } from '@ledgermq/admin';
import type { Explanation } from '@ledgermq/client';
import {
  AccessDeniedException,
  isOwnProperty,
  ledgermq,
  operand,
  mapConcurrently,
  type StoredMessage,
} from '@ledgermq/client/internal';
import type { Static } from 'typebox';
import { MASKED_PROPERTY } from '../../display/mask.ts';
import { Problem } from '../../errors.ts';
import { WHOLE } from '../messages/body.ts';
import { withVisibleKey } from '../messages/key-view.ts';
import { shownJobFields } from '../messages/masking.ts';
import { LIMIT, newestPage, rangesOf, timeCursorOf, type Page } from '../messages/newest-page.ts';
import { searchMessages } from '../messages/search.ts';
import { flagsOf, momentOf, summaryOf } from '../messages/summary.ts';
import { requireTags } from '../messages/tags.ts';
import { pageOf } from '../paging.ts';
import { route, type Call, type Route } from '../route.ts';
import { Explanations, ExplanationsQuery, FoundMessages, Message, MessagePath } from '../schemas/messages.ts';
import {
  MessageQuery,
  Messages,
  MessagesQuery,
  SearchQuery,
  type MessageSummary,
} from '../schemas/messages.ts';

const GROUPS_AT_ONCE = 4;

export const messageRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/messages',
    id: 'listMessages',
    summary: 'The newest messages of a topic, or those with a key or tag, or from a span of time',
    query: MessagesQuery,
    answer: Messages,
    async handle(call) {
      const { topic, key, tag, exactTags, since, until } = call.query;
      if (key !== undefined && tag !== undefined)
        throw new Problem('invalid-request', 'give either key or tag');
      requireTags(call, tag, exactTags);
      const page = await listed(call, call.query);
      // With `--since` the command begins at that time, and the page ends there.
      const oldest = since === undefined || key !== undefined ? undefined : page.items.at(-1)?.storedAt;
      const flags = flagsOf({
        ...{
          key,
          tag,
          'exact-tags': tag !== undefined && exactTags,
          since: momentOf(oldest ?? since),
          until: momentOf(until),
        },
        limit: oldest === undefined ? undefined : String(page.items.length),
      });
      return { ...page, command: ledgermq('messages', 'list', operand(topic), ...flags) };
    },
  }),
  route({
    method: 'GET',
    path: '/message-search',
    id: 'searchMessages',
    summary: 'Find messages by id or key, with or without their topic',
    query: SearchQuery,
    answer: FoundMessages,
    async handle(call) {
      const found = await searchMessages(call, call.query);
      return { ...found, command: searchCommand(call.query, found.items) };
    },
  }),
  route({
    method: 'GET',
    path: '/messages/:id',
    id: 'getMessage',
    summary: 'A message with its body, its properties and its journey',
    params: MessagePath,
    query: MessageQuery,
    answer: Message,
    async handle({ params: { id }, query, caller, display, gaps }) {
      const { explainer } = caller.admin;
      const located = await explainer.locate(id, query.topic, gaps);
      const { steps, message } = await explainer.journey(located, gaps);
      if (message === null) throw gaps.notFound(`message ${id} in ${located.topic}`);
      const { bornTimestamp: bornAt, bornHost, shardingKey, reconsumeTimes } = message;
      return {
        ...(await summaryOf(message, display, WHOLE)),
        ...shownJobFields(message, display),
        ...{ bornAt, bornHost, shardingKey, failures: Math.max(0, reconsumeTimes), journey: steps },
        properties: Array.from(message.properties, ([name, value]) => {
          const system = !isOwnProperty(name) || isJobProperty(name);
          const masked = isOwnProperty(name) && display.mask.covers(name);
          return { name, value: masked ? MASKED_PROPERTY : value, system, masked };
        }),
        command: ledgermq('messages', 'show', message.offsetMsgId),
      };
    },
  }),
  route({
    method: 'GET',
    path: '/messages/:id/explanations',
    id: 'explainMessage',
    summary: 'Why each consumer group has, or has not, got a message',
    params: MessagePath,
    query: ExplanationsQuery,
    answer: Explanations,
    async handle({ params: { id }, query, caller, gaps }) {
      const { explainer } = caller.admin;
      const located = await explainer.locate(id, query.topic, gaps);
      const { topic, msgId } = located;
      const refused: string[] = [];
      const groups = query.group === undefined ? await explainer.groupsOf(located, gaps) : [query.group];
      const { items, total } = pageOf(groups, query);
      const explain = async (group: string): Promise<Explanation[]> => {
        try {
          return [await explainer.explain(located, group, gaps)];
        } catch (error) {
          if (query.group !== undefined || !(error instanceof AccessDeniedException)) throw error;
          refused.push(group);
          return [];
        }
      };
      const explanations = await mapConcurrently(items, GROUPS_AT_ONCE, explain);
      // Only now, because an explanation takes every gap for a missing broker.
      gaps.add(...refused.map((group) => ({ source: `group ${group}`, reason: 'you may not read it' })));
      return {
        ...{ topic, msgId, total },
        items: explanations.flat(),
        command: ledgermq('messages', 'explain', operand(id), ...flagsOf({ topic, group: query.group })),
      };
    },
  }),
];

function searchCommand(
  { text, topic }: Static<typeof SearchQuery>,
  items: readonly MessageSummary[],
): string {
  const [first, second] = items;
  if (first !== undefined && second === undefined) return ledgermq('messages', 'show', first.id);
  const only = topic ?? first?.topic;
  if (only === undefined || items.some((item) => item.topic !== only))
    return ledgermq('timeline', operand(text));
  return ledgermq('messages', 'list', operand(only), '--key', text);
}

async function listed(call: Call, query: Static<typeof MessagesQuery>): Promise<Page<MessageSummary>> {
  const { caller, gaps, display } = call;
  const { topic, key, tag, since, limit = LIMIT } = query;
  const itemOf = (message: StoredMessage): Promise<MessageSummary> => summaryOf(message, display);
  if (key !== undefined) {
    const search = { topic, key, from: since, to: query.until, limit, cursor: query.cursor, itemOf };
    const accepts = withVisibleKey(key, display);
    const { items, next, unsearched } = await caller.admin.keys.inTopic({ ...search, accepts }, gaps);
    gaps.add(...unsearched);
    return { items, next };
  }
  const cursor = timeCursorOf(query.cursor);
  const filter = tag === undefined ? undefined : ({ type: 'TAG', expression: tag } as const);
  const ranges = await rangesOf(
    call,
    topic,
    since,
    cursor.time === undefined ? query.until : cursor.time + 1,
  );
  if (ranges.length === 0) throw gaps.notFound(`topic ${topic}`);
  return newestPage(call, ranges, { cursor, limit, filter }, itemOf);
}
