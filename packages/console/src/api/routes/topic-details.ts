import { ledgermq, operand, type QueueRange } from '@ledgermq/client/internal';
import { PRODUCERS } from '../../callers/producers.ts';
import { SCANNED } from '../messages/body.ts';
import { jsonFields } from '../messages/json-fields.ts';
import { newestPage, rangesOf, timeCursorOf } from '../messages/newest-page.ts';
import { sampleOf } from '../messages/sample.ts';
import { summaryOf } from '../messages/summary.ts';
import { route, type Call, type Route } from '../route.ts';
import { FieldsQuery, MessageFields, Senders } from '../schemas/details.ts';
import { TopicPath } from '../schemas/topics.ts';

const LATEST = 8;

/** What the newest messages of a topic tell about it. */
export const topicDetailRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/topics/:topic/senders',
    id: 'listSenders',
    summary: 'Who has sent the last messages in the queues of a topic',
    params: TopicPath,
    answer: Senders,
    async handle(call) {
      const { params, caller, gaps } = call;
      const ranges = await queuesOf(call, params.topic);
      const sample = await sampleOf(call, ranges, ({ bornHost, storeTimestamp }) => ({
        bornHost,
        storedAt: storeTimestamp,
      }));
      const connected =
        sample.length === 0
          ? null
          : await gaps.optional('names of producers', () => caller.figure(PRODUCERS, gaps));
      // A client has a connection to each broker group.
      const senders = Map.groupBy(
        sample,
        ({ bornHost }) => connected?.value.get(bornHost)?.clientId ?? bornHost,
      );
      const items = Array.from(senders.values(), (own) => {
        const { bornHost: address, storedAt } = own.reduce((a, b) => (b.storedAt > a.storedAt ? b : a));
        const { clientId = null, producerGroups = [] } = connected?.value.get(address) ?? {};
        return { address, clientId, producerGroups, messages: own.length, lastAt: storedAt };
      });
      return { items: items.sort((a, b) => b.messages - a.messages), sampled: sample.length, command: null };
    },
  }),
  route({
    method: 'GET',
    path: '/topics/:topic/fields',
    id: 'listMessageFields',
    summary: 'The newest messages of a topic, with fields of their JSON bodies',
    params: TopicPath,
    query: FieldsQuery,
    answer: MessageFields,
    async handle(call) {
      const [{ topic }, { limit = LATEST }] = [call.params, call.query];
      const paths = call.query.paths.split(',').map((path) => path.trim());
      const page = { cursor: timeCursorOf(undefined), limit };
      const { items } = await newestPage(call, await queuesOf(call, topic), page, async (message) => {
        const { kind, content } = (await summaryOf(message, call.display, SCANNED)).body;
        return {
          ...(await summaryOf(message, call.display)),
          fields: jsonFields(kind === 'json' ? content : '', paths),
        };
      });
      return {
        paths,
        items,
        command: ledgermq('messages', 'list', operand(topic), '--limit', limit, '--json'),
      };
    },
  }),
];

async function queuesOf(call: Call, topic: string): Promise<QueueRange[]> {
  const ranges = await rangesOf(call, topic);
  if (ranges.length === 0) throw call.gaps.notFound(`topic ${topic}`);
  return ranges;
}
