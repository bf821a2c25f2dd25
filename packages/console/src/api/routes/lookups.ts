import { clientsOn, entryOnReplicas } from '@ledgermq/admin';
import {
  AccessDeniedException,
  mapConcurrently,
  MQError,
  ownProperties,
  pullQueue,
  storedMessage,
  type MessageFilter,
  type QueueRange,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { CLIENTS_FOUND_MAX, ResponseCode, type AppliedEntry, type EntryPlace } from '@ledgermq/protocol';
import { createHash } from 'node:crypto';
import { Problem } from '../../errors.ts';
import { PREVIEW, SCANNED } from '../messages/body.ts';
import { contentOf } from '../messages/masking.ts';
import { LIMIT, rangesOf, timeCursorOf } from '../messages/newest-page.ts';
import { scan } from '../messages/scan.ts';
import { copyOf, summaryOf } from '../messages/summary.ts';
import { matching } from '../paging.ts';
import { MEMORY_WAIT_MS, noMemory } from '../request-memory.ts';
import { route, type Call, type Route } from '../route.ts';
import { Clients, ClientsQuery, LogEntries, LogEntryPath, Receipt } from '../schemas/lookups.ts';
import { ScannedMessages, ScanQuery } from '../schemas/lookups.ts';
import { MessagePath, MessageQuery } from '../schemas/messages.ts';

const READS_AT_ONCE = 16;
/** As in the brokers' sql92.peggy. One pattern, because a quote in a comment begins no text. */
const SQL_TEXT_OR_COMMENT = /'[^']*'|--[^\n\r]*[\n\r]|\/\*.*?\*\//gs;

export const lookupRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/message-scan',
    id: 'scanMessages',
    summary: 'The newest messages of a topic that meet an SQL92 condition; one request looks for about 3 s',
    query: ScanQuery,
    answer: ScannedMessages,
    async handle(call) {
      const { query, gaps, display } = call;
      const { topic, condition, since, bodies = false, limit = LIMIT } = query;
      const cursor = timeCursorOf(query.cursor);
      const ranges = await rangesOf(
        call,
        topic,
        since,
        cursor.time === undefined ? query.until : cursor.time + 1,
      );
      const [first] = ranges;
      if (first === undefined) throw gaps.notFound(`topic ${topic}`);
      const filter = condition === undefined ? undefined : await checkedFilter(call, condition, first);
      const { items: hits, ...progress } = await scan(call, ranges, { filter, cursor, limit });
      const items = await messagesAt(call, hits, async (message) => ({
        ...(await summaryOf(message, display, bodies ? SCANNED : PREVIEW)),
        properties: Object.fromEntries(
          ownProperties(message).map(([name, value]) => [name, display.mask.property(name, value)]),
        ),
      }));
      return { items, ...progress, command: null };
    },
  }),
  route({
    method: 'GET',
    path: '/messages/:id/receipt',
    id: 'getReceipt',
    summary: 'Where a message is in the log, and which replicas have it now',
    params: MessagePath,
    query: MessageQuery,
    answer: Receipt,
    async handle(call) {
      const { params, query, caller, gaps, display } = call;
      const { explainer } = caller.admin;
      const located = await explainer.locate(params.id, query.topic, gaps);
      const { steps: journey, message } = await explainer.journey(located, gaps);
      if (message === null) throw gaps.notFound(`message ${params.id} in ${located.topic}`);
      const { brokerName, record, bornTimestamp: bornAt, bornHost } = message;
      const issuedAt = Date.now();
      const found = await gaps.optional('the log entry', () =>
        entryAt(call, brokerName, { offset: record.physicalOffset }),
      );
      const plain = await call.memory.bodyOf(record, MEMORY_WAIT_MS);
      if (plain === 'no-room') throw noMemory();
      // Short values can be guessed from a digest.
      const { body, masked } = await contentOf(storedMessage(record, brokerName, plain), display);
      const bodySha256 = masked || body === null ? null : createHash('sha256').update(body).digest('hex');
      return {
        ...{ issuedAt, ...copyOf(message), bornAt, bornHost, bodyBytes: record.body.length, bodySha256 },
        ...{ entry: found?.json ?? null, journey, command: null },
      };
    },
  }),
  route({
    method: 'GET',
    path: '/log-entries/:index',
    id: 'getLogEntries',
    summary: 'The log entry with an index in each broker group, with its messages and its replicas',
    params: LogEntryPath,
    answer: LogEntries,
    async handle(call) {
      const { params, caller, display } = call;
      const items = await mapConcurrently(
        await caller.cluster.brokers(),
        READS_AT_ONCE,
        async (brokerName) => {
          const found = await entryAt(call, brokerName, params);
          if (found === null) return [];
          const { kind, bytes, records, addresses } = found.entry;
          const places = addresses.map((address) => ({ brokerName, address }));
          const messages = await call.gaps.optional(brokerName, () =>
            messagesAt(call, places, (message) => summaryOf(message, display)),
          );
          return [{ ...found.json, kind, bytes, records, messages: messages ?? [] }];
        },
      );
      return { items: items.flat(), command: null };
    },
  }),
  route({
    method: 'GET',
    path: '/clients',
    id: 'findClients',
    summary: 'Find connected producers and consumers by client id or address, and replicas by address',
    query: ClientsQuery,
    answer: Clients,
    async handle({ query: { search }, caller: { cluster }, gaps }) {
      const found = await gaps.fromBrokers((name) => clientsOn(cluster, name, search));
      const memberships = Map.groupBy(
        found.flatMap(({ clients }) => clients),
        ({ clientId, role, group }) => JSON.stringify([clientId, role, group]),
      );
      const items = [...memberships.values()].flatMap((same) => {
        const addresses = [...new Set(same.map(({ address }) => address))];
        return same.slice(0, 1).map(({ address: _address, ...client }) => ({ ...client, addresses }));
      });
      const matches = matching(search);
      const servers = [...(await cluster.info()).brokerAddrTable.values()].flatMap(
        ({ brokerName, brokerAddrs }) =>
          [...new Set(brokerAddrs.values())].filter(matches).map((address) => ({ brokerName, address })),
      );
      const more = items.length > CLIENTS_FOUND_MAX || found.some((one) => one.more);
      return { items: items.slice(0, CLIENTS_FOUND_MAX), more, servers, command: null };
    },
  }),
];

/** Lets a broker parse the condition, so that a wrong one is refused even if there is no message to apply it to. */
async function checkedFilter(
  { caller, display }: Call,
  expression: string,
  { queue, to }: QueueRange,
): Promise<MessageFilter> {
  // Comparisons would reveal a value bit by bit.
  const names = expression.replaceAll(SQL_TEXT_OR_COMMENT, ' ').match(/[a-z_$][\w$]*/gi) ?? [];
  const hidden = names.find((name) => display.mask.covers(name));
  if (hidden !== undefined)
    throw new Problem('invalid-request', `${hidden} is masked, so no condition may name it`);
  const filter = { type: 'SQL92', expression } as const;
  try {
    await pullQueue(caller.cluster, queue, to, { filter, countMax: 1 });
  } catch (error) {
    if (error instanceof MQError && error.responseCode === ResponseCode.SUBSCRIPTION_PARSE_FAILED)
      throw new Problem('invalid-request', `the condition is not valid SQL92; ${error.message}`);
    throw error;
  }
  return filter;
}

/** Leaves out what has expired or is a repeated send, and records what the user may not read. */
async function messagesAt<Item>(
  { caller, gaps, signal }: Call,
  places: readonly { readonly brokerName: string; readonly address: number }[],
  itemOf: (message: StoredMessage) => Promise<Item>,
): Promise<Item[]> {
  const items = await mapConcurrently(places, READS_AT_ONCE, async ({ brokerName, address }) => {
    signal.throwIfAborted();
    try {
      const message = await caller.admin.messages.at(brokerName, address);
      return message === null ? [] : [await itemOf(message)];
    } catch (error) {
      if (!(error instanceof AccessDeniedException)) throw error;
      gaps.add({ source: 'topics that you may not read', reason: error.message });
      return [];
    }
  });
  return items.flatMap((item): Item[] => item);
}

async function entryAt(
  { caller, gaps }: Call,
  brokerName: string,
  place: EntryPlace,
): Promise<{ readonly entry: AppliedEntry; readonly json: NonNullable<Receipt['entry']> } | null> {
  const { replicas, silent } = await entryOnReplicas(caller.cluster, brokerName, place);
  gaps.add(
    ...silent.map(({ address, problem }) => ({ source: `${brokerName} at ${address}`, reason: problem })),
  );
  const entry = replicas.find((replica) => replica.entry !== null)?.entry ?? null;
  if (entry === null) return null;
  const { index, term, hash } = entry;
  const stateOf = (own: AppliedEntry | null) =>
    own === null ? 'absent' : own.index === index && own.hash === hash ? 'same' : 'different';
  const json = {
    ...{ brokerName, index, term, checksum: hash.toString(16).padStart(8, '0') },
    replicas: replicas.map(({ nodeId, entry: own }) => ({ nodeId, state: stateOf(own) }) as const),
  };
  return { entry, json };
}
