import { GROUP_OPTIONS, LIMIT_COUNT_MAX, RATE_PERIOD_MS } from '@ledgermq/protocol';
import Type, { type Static } from 'typebox';
import { requestFields, responseFields } from './attributes.ts';
import { Backlog } from './backlogs.ts';
import { answer, CHANGE, count, flag, GroupName, input, nullable, page, PAGING } from './common.ts';
import { SEARCH, text, time, TopicName } from './common.ts';

export const GroupPath = input({ group: GroupName });

export const GroupsQuery = input({
  ...PAGING,
  ...SEARCH,
  sort: Type.Optional(Type.Enum(['lag', 'name'], { description: 'Default: the largest lag first.' })),
});

const FIGURES = {
  group: Type.String(),
  paused: flag('Whether masters deliver nothing to it.'),
  broadcasting: flag('Whether each member reads all messages and keeps its own offsets.'),
  lag: count('Stored messages that it has not consumed.'),
  oldestAgeMs: count('Age of the oldest of them: the lag in time.'),
  inFlight: count('Messages that its consumers have on lease.'),
  waitingForRetry: count('Messages whose lease has ended in a failure.'),
  setAside: count('Messages that are kept for a filter without members. They are not part of the lag.'),
  missed: count('Messages that retention has removed before it got them, since it began to consume.'),
};

export const GroupSummary = Type.Object(
  {
    ...FIGURES,
    members: count('Connected consumers.'),
    topics: Type.Array(Type.String(), { description: 'The first 16 that it consumes.' }),
    deadLetters: count('Including those that were resent.'),
  },
  { title: 'GroupSummary' },
);
export type GroupSummary = Static<typeof GroupSummary>;

export const Groups = answer('Groups', { ...page(GroupSummary), time: time('When the figures were read.') });
export type Groups = Static<typeof Groups>;

export const GroupQueue = Type.Object(
  {
    topic: Type.String(),
    brokerName: Type.String(),
    queueId: count('From 0 in each broker group.'),
    priority: nullable(count('The level that the queue stands for; null unless its topic has priorities.')),
    holder: nullable(text('The member that reads it or, with leases, has its oldest message.')),
    ordered: flag('Whether the holder consumes it in order.'),
    nextOffset: count('Of the first message that the group has not consumed.'),
    lag: FIGURES.lag,
    oldestAgeMs: FIGURES.oldestAgeMs,
    stalledMs: count('For how long members have not got past that message.'),
    inFlight: nullable(count('Null unless the group uses leases.')),
    waitingForRetry: nullable(count('Null unless the group uses leases.')),
    setAside: FIGURES.setAside,
  },
  { title: 'GroupQueue' },
);
export type GroupQueue = Static<typeof GroupQueue>;

export const GroupMember = Type.Object(
  {
    clientId: Type.String(),
    address: Type.String(),
    language: Type.String(),
    protocol: nullable(Type.Enum(['remoting', 'grpc'], { description: 'Null if the nodes do not tell.' })),
    version: nullable(
      text('That of a gRPC library, or the release of RocketMQ that a remoting client claims.'),
    ),
    acknowledgedAt: nullable(
      time('Its last acknowledgement, or commit of a later offset, that a present master has seen.'),
    ),
    queues: nullable(count('Queues that it holds; null if members share them.')),
  },
  { title: 'GroupMember' },
);
export type GroupMember = Static<typeof GroupMember>;

const limit = (description: string) => Type.Integer({ description, minimum: 1, maximum: LIMIT_COUNT_MAX });
const Concurrency = nullable(limit('Messages that all consumers may have on lease at once. Null: no limit.'));
const Rate = nullable(
  input({
    count: limit('Deliveries to all consumers in any period.'),
    periodMs: Type.Integer({ minimum: RATE_PERIOD_MS.min, maximum: RATE_PERIOD_MS.max, examples: [1_000] }),
  }),
);

export const TopicLimits = Type.Object(
  { topic: Type.String(), concurrency: Concurrency, rate: Rate },
  { title: 'TopicLimits' },
);
export type TopicLimits = Static<typeof TopicLimits>;

export const Group = answer('Group', {
  ...FIGURES,
  limits: Type.Array(TopicLimits),
  backlogs: Type.Array(Backlog, { description: 'Those in which it is furthest behind.' }),
  ...responseFields(GROUP_OPTIONS),
  passed: count(
    'The messages that it is done with, or began after. Its increase is the rate at which it consumes.',
  ),
  retries: nullable(count('Attempts after the first, before a message becomes a dead letter.')),
  members: Type.Array(GroupMember),
  subscriptions: Type.Array(Type.Object({ topic: Type.String(), expression: Type.String() })),
  topics: Type.Array(
    Type.Object({
      topic: Type.String(),
      lag: FIGURES.lag,
      oldestAgeMs: FIGURES.oldestAgeMs,
      missed: FIGURES.missed,
    }),
  ),
  queues: Type.Array(GroupQueue, { description: 'The 2,000 with the largest lag.' }),
  findings: Type.Array(
    Type.Object({
      severity: Type.Enum(['critical', 'warning', 'info']),
      cause: Type.String(),
      remedy: Type.String(),
      command: nullable(Type.String()),
    }),
  ),
});
export type Group = Static<typeof Group>;

export const GroupUpdate = input({
  paused: Type.Optional(Type.Boolean()),
  limits: Type.Optional(
    Type.Array(
      input({ topic: TopicName, concurrency: Type.Optional(Concurrency), rate: Type.Optional(Rate) }),
      {
        description:
          'Each topic at most once. A limit that is not given keeps its value, and null removes it.',
        minItems: 1,
        maxItems: 64,
      },
    ),
  ),
  ...requestFields(GROUP_OPTIONS),
});
export type GroupUpdate = Static<typeof GroupUpdate>;

export const GroupChange = answer('GroupChange', { ...CHANGE, group: Type.String() });
export type GroupChange = Static<typeof GroupChange>;

export const Reset = input({
  topic: TopicName,
  to: Type.Union([
    Type.String({
      description:
        '`start`, `end`, a time such as `2026-12-24T18:00Z`, or `10m` for ten minutes ago. A time without a zone is local to the console.',
      maxLength: 64,
    }),
    Type.Integer({
      description: 'The first message that was stored since then, in ms since 1970.',
      minimum: 0,
      maximum: 8.64e15,
    }),
  ]),
  skip: Type.Optional(
    flag(
      'Whether unfinished messages before `to` are dropped; otherwise the reset is refused. Default: true unless `to` is in the past.',
    ),
  ),
});
export type Reset = Static<typeof Reset>;

export const ResetResult = answer('ResetResult', {
  ...CHANGE,
  repeated: count('Messages that the group consumes again.'),
  skipped: count('Messages that it never gets.'),
  kept: count('Leased messages before the new offsets that stay in flight, or keep waiting for a retry.'),
  restarted: count(
    'Later messages in flight or waiting for a retry. They begin again with their first attempt.',
  ),
  unfinished: count(
    'Those of `skipped` that the group owes. A group that has not begun the topic owes none.',
  ),
  estimated: flag(
    'Whether `repeated` and `skipped` are estimates, as among messages that wait for their key.',
  ),
  queues: Type.Array(
    Type.Object({
      brokerName: Type.String(),
      queueId: count('From 0 in each broker group.'),
      fromOffset: count('Next offset to consume before the reset.'),
      toOffset: count('And after it.'),
    }),
    { description: 'The first 2,000.' },
  ),
});
export type ResetResult = Static<typeof ResetResult>;

const replayTime = (description: string) =>
  Type.Optional(
    Type.Union([Type.String({ maxLength: 64 }), Type.Integer({ minimum: 0, maximum: 8.64e15 })], {
      description,
    }),
  );

export const Replay = input({
  topic: TopicName,
  from: replayTime(
    'Messages stored since then, as `to` of a reset. `start` is the oldest. Required without `key`.',
  ),
  to: replayTime('Messages stored before then. Default: now.'),
  key: Type.Optional(
    Type.String({
      description: 'Only messages with this key, sharding key or deduplication key.',
      minLength: 1,
      maxLength: 32_767,
    }),
  ),
});
export type Replay = Static<typeof Replay>;

export const ReplayResult = answer('ReplayResult', {
  ...CHANGE,
  replayed: count('The copies that the group gets, if its filters accept them.'),
  corrected: count('Those of them that have the body of a corrected dead letter.'),
  unfinished: count(
    'Messages that are left out because the group has not finished them. It gets them anyway.',
  ),
  deadLetters: count('Messages that are left out because they are dead letters of the group.'),
  truncated: flag('Whether retention or a purge may have deleted messages of the range.'),
});
export type ReplayResult = Static<typeof ReplayResult>;
