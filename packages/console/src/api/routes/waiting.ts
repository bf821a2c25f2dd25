import {
  ledgermq,
  mapConcurrently,
  retriedGroupOf,
  sentTopicOf,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { MessageProperty, SystemTopic } from '@ledgermq/protocol';
import { DUE_WITHIN_MS, TIMERS_LISTED_MAX, type CopyWait } from '@ledgermq/protocol/internal';
import { Problem } from '../../errors.ts';
import { LIMIT } from '../messages/newest-page.ts';
import { summaryOf } from '../messages/summary.ts';
import { route, type Call, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { MessagePath } from '../schemas/messages.ts';
import { Timers, TimersQuery, Transactions, TransactionsQuery, WaitEnded } from '../schemas/waiting.ts';

const MESSAGES_AT_ONCE = 8;

/** A way to end the wait of a message. */
interface Ending {
  readonly resource: 'timers' | 'transactions';
  readonly verb: string;
  readonly id: string;
  readonly summary: string;
  /** Null if it does not apply to the message. */
  effect(wait: CopyWait | null, message: StoredMessage, name: string): string | null;
  readonly warning?: string;
  run(call: Call, message: StoredMessage): Promise<void>;
}

const ENDINGS: readonly Ending[] = [
  {
    ...{
      resource: 'timers',
      verb: 'deliver',
      id: 'deliverTimer',
      summary: 'Deliver a delayed message or a retry now',
    },
    effect: (wait, message, name) =>
      wait?.state === 'due' ? `delivers ${name} to ${retriedGroupOf(message) ?? 'its consumers'} now` : null,
    warning: 'it overtakes the messages that are due before it',
    run: ({ caller }, message) => caller.admin.timers.end(message, 'deliver'),
  },
  {
    ...{
      resource: 'timers',
      verb: 'cancel',
      id: 'cancelTimer',
      summary: 'Drop a delayed message or a retry',
    },
    effect: (wait, message, name) =>
      wait?.state === 'due'
        ? `drops ${name}, so that ${retriedGroupOf(message) ?? 'a consumer'} never gets it`
        : null,
    warning: 'it does not become a dead letter',
    run: ({ caller }, message) => caller.admin.timers.end(message, 'cancel'),
  },
  {
    ...{
      resource: 'transactions',
      verb: 'commit',
      id: 'commitTransaction',
      summary: 'Deliver a half message',
    },
    effect: (wait, _, name) =>
      wait?.state === 'undecided' ? `commits ${name}, so that consumers get it` : null,
    warning: 'do this only if the local transaction of its producer has succeeded',
    run: ({ caller }, message) => caller.admin.transactions.decide(message, 'commit'),
  },
  {
    ...{
      resource: 'transactions',
      verb: 'rollback',
      id: 'rollBackTransaction',
      summary: 'Drop a half message',
    },
    effect: (wait, _, name) =>
      wait?.state === 'undecided' ? `rolls back ${name}, so that no consumer gets it` : null,
    warning: 'do this only if the local transaction of its producer has failed',
    run: ({ caller }, message) => caller.admin.transactions.decide(message, 'rollback'),
  },
  {
    ...{ resource: 'transactions', verb: 'check', id: 'checkTransaction' },
    summary: 'Ask the producers again about an abandoned transaction',
    effect: (wait, { topic }, name) =>
      wait?.state === 'undecided' && topic === SystemTopic.CHECK_MAX_TIME
        ? `asks the producers of ${wait.producerGroup} again about ${name}`
        : null,
    run: ({ caller }, message) => caller.admin.transactions.resumeChecks(message),
  },
];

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
        items: await described(call, timers.slice(from), (message, { dueAt }) => {
          return { ...summaryOf(message, call.display), dueAt, retryOf: retriedGroupOf(message) };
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
        items: await described(call, listed.slice(0, limit), (message, { checks }) => {
          const producerGroup = message.properties.get(MessageProperty.PRODUCER_GROUP) ?? '';
          return {
            ...summaryOf(message, call.display),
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
  ...ENDINGS.map(endingRoute),
];

function endingRoute(ending: Ending): Route {
  const { resource, verb, id: operation, summary, warning } = ending;
  return route({
    method: 'POST',
    path: `/${resource}/:id/${verb}`,
    id: operation,
    summary,
    params: MessagePath,
    query: ChangeQuery,
    answer: WaitEnded,
    async handle(call) {
      const { params, query, caller, gaps } = call;
      const [{ id }, { dryRun = false }] = [params, query];
      const message = await caller.admin.messages.findByOffsetId(id, gaps);
      if (message === null) throw gaps.notFound(`stored copy with the id ${id}`);
      const [{ msgId }, topic] = [message, sentTopicOf(message)];
      const effect = ending.effect(
        await caller.admin.explainer.waitOf(message),
        message,
        `${msgId} of ${topic}`,
      );
      if (effect === null)
        throw new Problem(
          'refused',
          `${id} does not wait for that, or no longer; its explanation says what became of it`,
        );
      if (!dryRun) await ending.run(call, message);
      const warnings = warning === undefined ? [] : [warning];
      return { dryRun, effect, warnings, msgId, topic, command: ledgermq(resource, verb, id) };
    },
  });
}

/** Leaves out the messages that are gone meanwhile, and those that the user may not read. */
async function described<Place extends { readonly brokerName: string; readonly address: number }, Item>(
  { caller, gaps }: Call,
  places: readonly Place[],
  itemOf: (message: StoredMessage, place: Place) => Item,
): Promise<Item[]> {
  const items = await mapConcurrently(places, MESSAGES_AT_ONCE, async (place): Promise<Item[]> => {
    const message = await gaps.optional('some messages', () =>
      caller.admin.messages.at(place.brokerName, place.address),
    );
    return message === null ? [] : [itemOf(message, place)];
  });
  return items.flatMap((found) => found);
}
