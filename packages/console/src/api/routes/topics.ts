import {
  createTopic,
  deleteTopic,
  purgeTopic,
  featuresOf,
  groupActivity,
  QUEUES_PER_BROKER,
  unlessDenied,
  updateTopic,
  type TopicSettings,
} from '@ledgermq/admin';
import {
  brokersOf,
  ledgermq,
  mapConcurrently,
  operand,
  type DetailedTopicStats,
  type TopicOnBroker,
} from '@ledgermq/client/internal';
import {
  fromFields,
  givenOptions,
  hasPriorities,
  leavesFor,
  levelOfQueue,
  optionFlags,
  reserveTimeMs,
  TOPIC_OPTIONS,
  TopicPerm,
} from '@ledgermq/protocol';
import { largestBacklogs } from '../../callers/backlogs.ts';
import { Problem } from '../../errors.ts';
import { flagsOf } from '../messages/summary.ts';
import { matching, narrowed, pageOf, QUEUES_SHOWN_MAX } from '../paging.ts';
import { perform } from '../perform.ts';
import { route, type Call, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import {
  NewTopic,
  Topic,
  TopicChange,
  TopicPath,
  Topics,
  TopicsQuery,
  TopicUpdate,
} from '../schemas/topics.ts';
import type { TopicReader, TopicSummary } from '../schemas/topics.ts';

/** A topic in one broker group. */
interface Listed extends DetailedTopicStats {
  readonly places?: readonly TopicOnBroker[];
}

const AT_ONCE = 50;
/** Each request reads index files in the event loop of a master. */
const STATS_AT_ONCE = 8;
const READERS_MAX = 100;

export const topicRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/topics',
    id: 'listTopics',
    summary: 'The topics, by name',
    query: TopicsQuery,
    answer: Topics,
    async handle(call) {
      const { query, caller } = call;
      const names = await caller.admin.topics.names(query.all === true ? 'all' : 'application');
      const { items, total } = pageOf(names.filter(matching(query.search)), query);
      const stats = query.namesOnly === true || items.length === 0 ? [] : await statsOfAll(call, items);
      const flags = [
        ...(query.all === true ? ['--all'] : []),
        ...(query.namesOnly === true ? ['--names'] : []),
      ];
      return {
        items: items.map((topic, at) =>
          summaryOf(
            call,
            topic,
            stats.flatMap((ofBroker) => ofBroker[at] ?? []),
          ),
        ),
        total,
        command: narrowed(ledgermq('topics', 'list', ...flags), query.search),
      };
    },
  }),
  route({
    method: 'POST',
    path: '/topics',
    id: 'createTopic',
    summary: 'Create a topic in all broker groups, or in one',
    query: ChangeQuery,
    body: NewTopic,
    answer: TopicChange,
    async handle(call) {
      const { topic, ...given } = call.body;
      const settings = settingsOf(
        given.priorityLevels === undefined ? { queues: QUEUES_PER_BROKER, ...given } : given,
      );
      const done = await perform(call, createTopic(call.caller.admin, topic, settings));
      return { ...done, topic, command: changeCommand('create', topic, settings) };
    },
  }),
  route({
    method: 'GET',
    path: '/topics/:topic',
    id: 'getTopic',
    summary: 'The queues of a topic, and who consumes it',
    params: TopicPath,
    answer: Topic,
    async handle(call) {
      const { topic } = call.params;
      const [{ places, stats, groups }, backlogs] = await Promise.all([
        readTopic(call, topic),
        largestBacklogs(call.caller),
      ]);
      const { messages, storedEver, lastMessageAt } = summaryOf(call, topic, stats);
      const queues = stats.flatMap((one) => one.queues).slice(0, QUEUES_SHOWN_MAX);
      return {
        ...{ topic, messages: messages ?? 0, storedEver: storedEver ?? 0, lastMessageAt },
        ...detailsOf(call, stats),
        brokers: places.map(({ brokerName, config }) => ({
          brokerName,
          readQueues: config.readQueueNums,
          writeQueues: config.writeQueueNums,
          movingTo: leavesFor(config.attributes),
          readable: (config.perm & TopicPerm.read) !== 0,
          writable: (config.perm & TopicPerm.write) !== 0,
          retentionMs: reserveTimeMs(config.attributes),
          type: (config.attributes['message.type'] ?? 'UNSPECIFIED').toLowerCase(),
          ...featuresOf(config),
          deduplicationWindowKeptMs:
            stats.flatMap(({ keptWindows }) => keptWindows.get(brokerName) ?? [])[0] ?? null,
        })),
        queues: queues.map(
          ({ queue: { brokerName, queueId }, minOffset, maxOffset, lastUpdateTimestamp }) => ({
            ...{ brokerName, queueId, firstOffset: minOffset, nextOffset: maxOffset },
            priority: priorityOf(places, brokerName, queueId),
            lastMessageAt: lastUpdateTimestamp === 0 ? null : lastUpdateTimestamp,
          }),
        ),
        groups: await readersOf(call, topic, groups, brokersOf(places)),
        backlogs: backlogs.filter((backlog) => backlog.topic === topic),
        command: ledgermq('topics', 'show', operand(topic)),
      };
    },
  }),
  route({
    method: 'PATCH',
    path: '/topics/:topic',
    id: 'updateTopic',
    summary: 'Change the queues, priority levels, deduplication window or placement of a topic',
    params: TopicPath,
    query: ChangeQuery,
    body: TopicUpdate,
    answer: TopicChange,
    async handle(call) {
      if (Object.keys(call.body).length === 0)
        throw new Problem('invalid-request', 'give queues, or another setting');
      const [{ topic }, settings] = [call.params, settingsOf(call.body)];
      const done = await perform(call, updateTopic(call.caller.admin, topic, settings));
      return { ...done, topic, command: changeCommand('update', topic, settings) };
    },
  }),
  route({
    method: 'POST',
    path: '/topics/:topic/purge',
    id: 'purgeTopic',
    summary: 'Remove the messages of a topic, with delayed ones and waiting retries',
    params: TopicPath,
    query: ChangeQuery,
    answer: TopicChange,
    async handle(call) {
      const { topic } = call.params;
      const done = await perform(call, purgeTopic(call.caller.admin, topic));
      return { ...done, topic, command: ledgermq('topics', 'purge', operand(topic)) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/topics/:topic',
    id: 'deleteTopic',
    summary: 'Delete a topic, its messages and its consumer offsets',
    params: TopicPath,
    query: ChangeQuery,
    answer: TopicChange,
    async handle(call) {
      const { topic } = call.params;
      const done = await perform(call, deleteTopic(call.caller.admin, topic));
      return { ...done, topic, command: ledgermq('topics', 'delete', operand(topic)) };
    },
  }),
];

function priorityOf(places: readonly TopicOnBroker[], brokerName: string, queueId: number): number | null {
  const config = places.find((place) => place.brokerName === brokerName)?.config;
  return config !== undefined && hasPriorities(config.attributes) ? levelOfQueue(config, queueId) : null;
}

function settingsOf({ queues, colocateWith, ...fields }: TopicUpdate): TopicSettings {
  return { queues, colocateWith, ...fromFields(TOPIC_OPTIONS, fields) };
}

function changeCommand(verb: 'create' | 'update', topic: string, settings: TopicSettings): string {
  const flags = flagsOf({
    queues: settings.queues?.toString(),
    ...optionFlags(givenOptions(TOPIC_OPTIONS, settings)),
    'colocate-with': settings.colocateWith,
  });
  return ledgermq('topics', verb, operand(topic), ...flags);
}

/** From the broker groups that respond. */
async function readTopic(
  { caller, gaps }: Call,
  topic: string,
): Promise<{ places: TopicOnBroker[]; stats: DetailedTopicStats[]; groups: string[] }> {
  const { topics } = caller.admin;
  const found = await gaps.fromBrokers((name) =>
    Promise.all([
      topics.find(topic, [name]),
      topics.detailedStats(topic, [name]),
      topics.consumers(topic, [name]),
    ]),
  );
  const places = found.flatMap(([own]) => own);
  if (places.length === 0) throw gaps.notFound(`topic ${topic}`);
  const groups = [...new Set(found.flatMap(([, , own]) => own))].sort();
  return { places, stats: found.map(([, own]) => own), groups };
}

/** For each broker group, the statistics of each topic; null where the user may not see them. */
async function statsOfAll({ caller, gaps }: Call, topics: readonly string[]): Promise<(Listed | null)[][]> {
  const refused = (error: unknown): null => {
    unlessDenied(error);
    gaps.add({ source: 'some topics', reason: 'their figures need the permission Get' });
    return null;
  };
  const read = async (topic: string, name: string): Promise<Listed> => {
    const stats = await caller.admin.topics.detailedStats(topic, [name]);
    return stats.queues.length === 0
      ? stats
      : { ...stats, places: await caller.admin.topics.find(topic, [name]) };
  };
  const ofBroker = (name: string): Promise<(Listed | null)[]> =>
    mapConcurrently(topics, STATS_AT_ONCE, (topic) => read(topic, name).catch(refused));
  return (await gaps.optional('brokers', () => gaps.fromBrokers(ofBroker))) ?? [];
}

function summaryOf(call: Call, topic: string, stats: readonly Listed[]): TopicSummary {
  const places = stats.flatMap((one) => one.places ?? []);
  const staying = places.filter(({ config }) => leavesFor(config.attributes) === null);
  const [first = places[0]] = staying;
  const details = {
    ...detailsOf(call, stats),
    features: first === undefined ? null : featuresOf(first.config),
  };
  if (stats.length === 0)
    return { topic, queues: null, messages: null, storedEver: null, lastMessageAt: null, ...details };
  const last = Math.max(...stats.map(({ lastUpdateTimestamp }) => lastUpdateTimestamp ?? 0));
  const queues = staying.reduce((sum, { config }) => sum + config.writeQueueNums, 0);
  const storedEver = stats.flatMap((one) => one.queues).reduce((sum, { maxOffset }) => sum + maxOffset, 0);
  return {
    topic,
    queues,
    messages: messagesIn(stats),
    storedEver,
    lastMessageAt: last === 0 ? null : last,
    ...details,
  };
}

function detailsOf(
  { gaps }: Call,
  stats: readonly DetailedTopicStats[],
): Pick<TopicSummary, 'size' | 'oldestMessageAt' | 'type'> {
  const all = stats.flatMap(({ details }) => details);
  const told = all.filter((one) => one !== null);
  if (told.length < all.length)
    gaps.add({
      source: 'size, oldest message and type',
      reason: 'a broker of RocketMQ does not tell them',
    });
  if (told.length === 0 || told.length < all.length) return { size: null, oldestMessageAt: null, type: null };
  const times = told.flatMap(({ oldestAt }) => oldestAt ?? []);
  return {
    size: {
      bytes: told.reduce((sum, { bytes }) => sum + bytes, 0),
      estimated: told.some(({ estimated }) => estimated),
    },
    oldestMessageAt: times.length === 0 ? null : Math.min(...times),
    type: [...new Set(told.map(({ type }) => type.toLowerCase()))].join(', '),
  };
}

function messagesIn(stats: readonly DetailedTopicStats[]): number {
  return stats.reduce((sum, { messages }) => sum + messages, 0);
}

async function readersOf(
  { caller, gaps }: Call,
  topic: string,
  groups: readonly string[],
  brokers: readonly string[],
): Promise<TopicReader[]> {
  const unknown = (group: string): TopicReader => ({ group, lag: null, oldestAgeMs: null, members: null });
  const first = await mapConcurrently(groups.slice(0, READERS_MAX), AT_ONCE, async (group) => {
    const activity = await gaps.optional(group, () => groupActivity(caller.cluster, group, brokers, [topic]));
    if (activity === null) return unknown(group);
    return {
      group,
      lag: activity.queues.reduce((sum, { lag }) => sum + lag, 0),
      oldestAgeMs: activity.queues.reduce((oldest, { oldestAgeMs }) => Math.max(oldest, oldestAgeMs), 0),
      members: activity.members.length,
    };
  });
  return [...first, ...groups.slice(READERS_MAX).map(unknown)];
}
