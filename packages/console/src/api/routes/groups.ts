import {
  checkGroup,
  deleteGroup,
  deliverySettingsOf,
  detailedGroupActivity,
  dividesQueues,
  rateText,
  replayGroup,
  resetGroup,
  subscribedQueues,
  updateGroup,
  withPriorities,
  type GroupActivity,
  type GroupQueue,
  type GroupSummary,
} from '@ledgermq/admin';
import {
  brokersOf,
  ledgermq,
  operand,
  readReplay,
  readResetPosition,
  type GroupOnBroker,
} from '@ledgermq/client/internal';
import {
  fromFields,
  givenOptions,
  GROUP_OPTIONS,
  isRetryTopic,
  missedInQueues,
  optionFlags,
  readOptions,
  toFields,
  type GroupDetails,
  type MissedInTopic,
} from '@ledgermq/protocol';
import { largestBacklogs } from '../../callers/backlogs.ts';
import { GROUPS } from '../../callers/survey.ts';
import { Problem } from '../../errors.ts';
import { flagsOf } from '../messages/summary.ts';
import { matching, narrowed, pageOf, QUEUES_SHOWN_MAX } from '../paging.ts';
import { perform } from '../perform.ts';
import { route, type Call, type Result, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import { Group, GroupChange, GroupPath, Groups, GroupsQuery, GroupUpdate } from '../schemas/groups.ts';
import {
  Replay,
  ReplayResult,
  Reset,
  ResetResult,
  type GroupSummary as SummaryJson,
} from '../schemas/groups.ts';
import { memberDetails } from './group-details.ts';

export const groupRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/groups',
    id: 'listGroups',
    summary: 'The consumer groups with their lag',
    query: GroupsQuery,
    answer: Groups,
    async handle({ query, caller, gaps }) {
      const { value, time } = await caller.figure(GROUPS, gaps);
      const matches = matching(query.search);
      const found = value.filter(({ group, exists }) => exists && matches(group));
      const { items, total } = pageOf(query.sort === 'name' ? found : groupsByLag(found), query);
      const command = query.sort === 'name' ? ledgermq('groups', 'list') : ledgermq('lag');
      return { items: items.map(summaryJson), total, time, command: narrowed(command, query.search) };
    },
  }),
  route({
    method: 'GET',
    path: '/groups/:group',
    id: 'getGroup',
    summary: 'The members of a consumer group, and how far it is in each queue',
    params: GroupPath,
    answer: Group,
    handle: (call) => describe(call, call.params.group),
  }),
  route({
    method: 'PATCH',
    path: '/groups/:group',
    id: 'updateGroup',
    summary: 'Pause or resume the delivery to a consumer group, or change its limits or other settings',
    params: GroupPath,
    query: ChangeQuery,
    body: GroupUpdate,
    answer: GroupChange,
    async handle(call) {
      if (Object.keys(call.body).length === 0) {
        const fields = Object.keys(GroupUpdate.properties);
        throw new Problem('invalid-request', `give ${fields.slice(0, -1).join(', ')} or ${fields.at(-1)}`);
      }
      const [{ group }, { paused, limits: limitChanges }] = [call.params, call.body];
      const update = {
        consumeEnable: paused === undefined ? undefined : !paused,
        limitChanges,
        ...fromFields(GROUP_OPTIONS, call.body),
      };
      const done = await perform(call, updateGroup(call.caller.admin, group, update));
      return { ...done, command: updateCommand(group, call.body) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/groups/:group',
    id: 'deleteGroup',
    summary: 'Delete a consumer group, its offsets and its retries; its dead letters stay',
    params: GroupPath,
    query: ChangeQuery,
    answer: GroupChange,
    async handle(call) {
      const { group } = call.params;
      const done = await perform(call, deleteGroup(call.caller.admin, group, { exactlyOne: true }));
      return { ...done, command: ledgermq('groups', 'delete', operand(group)) };
    },
  }),
  route({
    method: 'POST',
    path: '/groups/:group/reset',
    id: 'resetGroup',
    summary: 'Let a consumer group continue elsewhere in a topic',
    params: GroupPath,
    query: ChangeQuery,
    body: Reset,
    answer: ResetResult,
    async handle(call) {
      const [{ group }, { topic, skip }] = [call.params, call.body];
      const position = readResetPosition(call.body.to, call.caller.admin.cluster.ports.clock.now());
      if (position.type === 'invalid') throw new Problem('invalid-request', `to: ${position.problem}`);
      const { to } = position;
      const done = await perform(call, resetGroup(call.caller.admin, { group, topic, to, skip }));
      const target = typeof to === 'number' ? ['--to-time', new Date(to).toISOString()] : [`--to-${to}`];
      return {
        ...done,
        queues: done.queues
          .slice(0, QUEUES_SHOWN_MAX)
          .map(({ brokerName, queueId, fromOffset, toOffset }) => ({
            brokerName,
            queueId,
            fromOffset,
            toOffset,
          })),
        command: ledgermq(
          'groups',
          'reset',
          operand(group),
          '-t',
          topic,
          ...target,
          ...flagsOf({ skip: skip === true, 'no-skip': skip === false }),
        ),
      };
    },
  }),
  route({
    method: 'POST',
    path: '/groups/:group/replay',
    id: 'replayGroup',
    summary: 'Give a consumer group messages again that it has finished',
    params: GroupPath,
    query: ChangeQuery,
    body: Replay,
    answer: ReplayResult,
    async handle(call) {
      const [{ group }, { topic, ...options }, { admin }] = [call.params, call.body, call.caller];
      const replay = readReplay(group, topic, options, admin.cluster.ports.clock.now());
      const done = await perform(call, replayGroup(admin, replay));
      const text = (time: string | number): string =>
        typeof time === 'string' ? time : new Date(time).toISOString();
      const flags = flagsOf({
        from: options.from !== undefined && text(replay.from),
        to: replay.to !== 'end' && text(replay.to),
        key: options.key,
      });
      return { ...done, command: ledgermq('groups', 'replay', operand(group), '-t', topic, ...flags) };
    },
  }),
];

export function groupsByLag(groups: readonly GroupSummary[]): GroupSummary[] {
  return groups.toSorted((a, b) => b.lag - a.lag);
}

export function summaryJson(summary: GroupSummary): Result<SummaryJson> {
  const { group, broadcasting, lag, oldestAgeMs, inFlight, waitingForRetry, members, topics, deadLetters } =
    summary;
  const figures = { lag, oldestAgeMs, inFlight, waitingForRetry, setAside: summary.setAside ?? 0 };
  return {
    group,
    paused: !summary.consumeEnable,
    broadcasting,
    ...figures,
    missed: totalOf(summary.missed ?? []),
    members,
    topics,
    deadLetters,
  };
}

/** One command changes the limits of one topic. */
function updateCommand(group: string, { paused, limits = [], ...fields }: GroupUpdate): string | null {
  if (limits.length > 1) return null;
  const { topic, concurrency, rate } = limits[0] ?? {};
  const flags = flagsOf({
    consume: paused === false,
    'no-consume': paused,
    topic,
    concurrency: concurrency === null ? 'none' : concurrency?.toString(),
    rate: rate === null ? 'none' : rate && rateText(rate),
    ...optionFlags(givenOptions(GROUP_OPTIONS, fromFields(GROUP_OPTIONS, fields))),
  });
  return ledgermq('groups', 'update', operand(group), ...flags);
}

async function placesOf({ caller, gaps }: Call, group: string): Promise<[GroupOnBroker, ...GroupOnBroker[]]> {
  const [first, ...others] = (
    await gaps.fromBrokers((name) => caller.admin.groups.get(group, [name]))
  ).flat();
  if (first === undefined) throw gaps.notFound(`consumer group ${group}`);
  return [first, ...others];
}

async function describe(call: Call, group: string): Promise<Result<Group>> {
  const { caller, gaps } = call;
  const places = await placesOf(call, group);
  const brokers = brokersOf(places);
  const [{ connections, subscriptions }, found, backlogs] = await Promise.all([
    caller.admin.groups.members(group, brokers),
    gaps.optional('queues', () => detailedGroupActivity(caller.cluster, group, brokers)),
    largestBacklogs(caller),
  ]);
  const activity: GroupActivity = found ?? { group, members: [], broadcasting: false, queues: [] };
  const consumeEnable = places.every(({ config }) => config.consumeEnable);
  const held =
    found && dividesQueues(found) ? Map.groupBy(subscribedQueues(found), ({ holder }) => holder ?? '') : null;
  const detailsOf = memberDetails(found?.details.values() ?? []);
  const queues = activity.queues.filter(
    ({ topic, lag, missed }) => !isRetryTopic(topic) || lag > 0 || missed !== undefined,
  );
  const worst = queues.toSorted((a, b) => b.lag - a.lag).slice(0, QUEUES_SHOWN_MAX);
  return {
    limits: deliverySettingsOf(places).limits,
    backlogs: backlogs.filter((backlog) => backlog.group === group),
    ...toFields(GROUP_OPTIONS, readOptions(GROUP_OPTIONS, places[0].config.attributes)),
    ...{ group, paused: !consumeEnable, broadcasting: activity.broadcasting, ...lagOf(queues) },
    inFlight: queues.reduce((sum, { leases }) => sum + (leases?.inFlight ?? 0), 0),
    waitingForRetry: queues.reduce((sum, { leases }) => sum + (leases?.waitingForRetry ?? 0), 0),
    setAside: queues.reduce((sum, { leases }) => sum + (leases?.setAside ?? 0), 0),
    missed: totalOf(missedInQueues(queues)),
    passed: passedBy(activity.queues, [...(found?.details.values() ?? [])]),
    retries: places[0].config.retryMaxTimes,
    members: connections.map((member) => ({
      ...{ clientId: member.clientId, address: member.clientAddr, language: member.language },
      ...detailsOf(member),
      queues: held && (held.get(member.clientId)?.length ?? 0),
    })),
    subscriptions: subscriptions
      .filter(({ topic }) => !isRetryTopic(topic))
      .map(({ topic, subString }) => ({ topic, expression: subString })),
    topics: Array.from(
      Map.groupBy(queues, ({ topic }) => topic),
      ([topic, own]) => ({ topic, ...lagOf(own), missed: totalOf(missedInQueues(own)) }),
    ),
    queues: (await withPriorities(caller.admin, worst)).map(
      ({ leases, missed: _missed, unattended: _unattended, ...queue }) => ({
        ...queue,
        inFlight: leases?.inFlight ?? null,
        waitingForRetry: leases?.waitingForRetry ?? null,
        setAside: leases?.setAside ?? 0,
      }),
    ),
    findings: (found === null ? [] : checkGroup({ ...found, consumeEnable })).map(
      ({ severity, cause, remedy, command }) => ({ severity, cause, remedy, command }),
    ),
    command: ledgermq('groups', 'show', operand(group)),
  };
}

/** With leases, the offset of a queue stands at a message that fails, while later ones are acknowledged. */
function passedBy(queues: readonly GroupQueue[], details: readonly (GroupDetails | null)[]): number {
  if (details.includes(null)) return queues.reduce((sum, { nextOffset }) => sum + nextOffset, 0);
  return Math.max(0, details.reduce((sum, own) => sum + (own?.arrived ?? 0), 0) - lagOf(queues).lag);
}

function totalOf(missed: readonly MissedInTopic[]): number {
  return missed.reduce((sum, { count }) => sum + count, 0);
}

function lagOf(queues: readonly GroupQueue[]): { lag: number; oldestAgeMs: number } {
  return {
    lag: queues.reduce((sum, { lag }) => sum + lag, 0),
    oldestAgeMs: queues.reduce((oldest, { oldestAgeMs }) => Math.max(oldest, oldestAgeMs), 0),
  };
}
