import { cancelByKey, endWait, type WaitEnding } from '@ledgermq/admin';
import { ledgermq, mapConcurrently, retriedGroupOf, type StoredMessage } from '@ledgermq/client/internal';
import { DUE_WITHIN_MS, MessageProperty, TIMERS_LISTED_MAX } from '@ledgermq/protocol';
import { LIMIT } from '../messages/newest-page.ts';
import { flagsOf, summaryOf } from '../messages/summary.ts';
import { perform, responseOf, taskOf } from '../perform.ts';
import { route, type Call, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { MessagePath } from '../schemas/messages.ts';
import {
  KeyCancelled,
  TimerKey,
  Timers,
  TimersQuery,
  Transactions,
  TransactionsQuery,
  WaitEnded,
} from '../schemas/waiting.ts';

const MESSAGES_AT_ONCE = 8;

export const waitingRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/timers',
    id: 'listTimers',
    summary: 'Delayed messages and retries by due time',
    query: TimersQuery,
    answer: Timers,
    async handle(call) {
      const { query, caller, gaps } = call;
      const from = Math.min(Number.parseInt(query.cursor ?? '0', 10), TIMERS_LISTED_MAX);
      const to = Math.min(from + (query.limit ?? LIMIT), TIMERS_LISTED_MAX);
      const { total, counts, timers } = await caller.admin.timers.earliest(to, gaps);
      return {
        items: await described(call, timers.slice(from), async (message, { dueAt }) => {
          return { ...(await summaryOf(message, call.display)), dueAt, retryOf: retriedGroupOf(message) };
        }),
        next: to < Math.min(total, TIMERS_LISTED_MAX) ? String(to) : null,
        total,
        buckets: counts.map((count, at) => ({ withinMs: DUE_WITHIN_MS[at] ?? null, count })),
        command: ledgermq('timers', 'list'),
      };
    },
  }),
  route({
    method: 'GET',
    path: '/transactions',
    id: 'listTransactions',
    summary: 'Half messages that are neither committed nor rolled back',
    query: TransactionsQuery,
    answer: Transactions,
    async handle(call) {
      const { query, caller, gaps } = call;
      const { state, limit = LIMIT } = query;
      // The position of a broker group among all, and a log address in it.
      const [first = 0, from = 0] = query.cursor?.split('.').map(Number) ?? [];
      const brokers = await caller.cluster.brokers();
      const pages = await gaps.fromBrokers(async (brokerName) => {
        const at = brokers.indexOf(brokerName);
        const page = await caller.admin.transactions.page(
          brokerName,
          state,
          at === first ? from : 0,
          at < first ? 0 : limit + 1,
        );
        return {
          ...page,
          listed: page.transactions.map(({ storedAt: address, checks }) => ({
            brokerName,
            at,
            address,
            checks,
          })),
        };
      }, brokers);
      const listed = pages.flatMap((page) => page.listed);
      const after = listed[limit];
      return {
        items: await described(call, listed.slice(0, limit), async (message, { checks }) => {
          const producerGroup = message.properties.get(MessageProperty.PRODUCER_GROUP) ?? '';
          return {
            ...(await summaryOf(message, call.display)),
            state,
            producerGroup,
            bornAt: message.bornTimestamp,
            checks,
          };
        }),
        next: after === undefined ? null : `${after.at}.${after.address}`,
        open: pages.reduce((sum, { count }) => sum + count, 0),
        abandoned: pages.reduce((sum, { abandonedCount }) => sum + abandonedCount, 0),
        command: ledgermq('transactions', 'list', ...(state === 'open' ? ['--open'] : [])),
      };
    },
  }),
  endingRoute('timers deliver', 'deliverTimer', 'Deliver a delayed message or a retry now'),
  endingRoute('timers cancel', 'cancelTimer', 'Drop a delayed message or a retry'),
  route({
    method: 'POST',
    path: '/timers/cancel',
    id: 'cancelTimersByKey',
    summary: 'Drop the delayed messages of a topic that have a deduplication key; may be repeated',
    query: ChangeQuery,
    body: TimerKey,
    answer: KeyCancelled,
    async handle(call) {
      const { topic, deduplicationKey: key } = call.body;
      const task = await taskOf(call, cancelByKey(call.caller.admin, topic, key));
      return {
        ...responseOf(call, task),
        ...(task.facts.outcome !== null && { effect: (await task.result()).sentence }),
        command: ledgermq('timers', 'cancel', ...flagsOf({ topic, 'deduplication-key': key })),
      };
    },
  }),
  endingRoute('transactions commit', 'commitTransaction', 'Deliver a half message'),
  endingRoute('transactions rollback', 'rollBackTransaction', 'Drop a half message'),
  endingRoute(
    'transactions check',
    'checkTransaction',
    'Ask the producers again about an abandoned transaction',
  ),
];

function endingRoute(ending: WaitEnding, operation: string, summary: string): Route {
  const [resource = '', verb = ''] = ending.split(' ');
  return route({
    method: 'POST',
    path: `/${resource}/:id/${verb}`,
    id: operation,
    summary,
    params: MessagePath,
    query: ChangeQuery,
    answer: WaitEnded,
    async handle(call) {
      const { id } = call.params;
      const done = await perform(call, endWait(call.caller.admin, ending, id));
      return { ...done, command: ledgermq(resource, verb, id) };
    },
  });
}

/** Leaves out the messages that are gone meanwhile, and those that the user may not read. */
async function described<Place extends { readonly brokerName: string; readonly address: number }, Item>(
  { caller, gaps }: Call,
  places: readonly Place[],
  itemOf: (message: StoredMessage, place: Place) => Promise<Item>,
): Promise<Item[]> {
  const items = await mapConcurrently(places, MESSAGES_AT_ONCE, async (place): Promise<Item[]> => {
    const message = await gaps.optional('some messages', () =>
      caller.admin.messages.at(place.brokerName, place.address),
    );
    return message === null ? [] : [await itemOf(message, place)];
  });
  return items.flatMap((found) => found);
}
