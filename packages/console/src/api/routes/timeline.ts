import { ledgermq, operand } from '@ledgermq/client/internal';
import { keyViewOf } from '../messages/key-view.ts';
import { flagsOf, momentOf } from '../messages/summary.ts';
import { route, type Route } from '../route.ts';
import { Timeline, TimelineQuery } from '../schemas/timeline.ts';

export const timelineRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/timeline',
    id: 'getTimeline',
    summary: 'What happened to a key, in all topics and consumer groups',
    query: TimelineQuery,
    answer: Timeline,
    async handle({ query, caller, gaps, display }) {
      const { key, topic, since, until, limit, cursor } = query;
      const options = { topic, from: since, to: until, limit, cursor };
      const { messages, earlier } = await caller.admin.timelines.of(key, options, gaps, keyViewOf(display));
      const flags = flagsOf({
        topic,
        since: momentOf(since),
        until: momentOf(until),
        limit: limit?.toString(),
        cursor,
      });
      return { key, items: messages, earlier, command: ledgermq('timeline', operand(key), ...flags) };
    },
  }),
];
