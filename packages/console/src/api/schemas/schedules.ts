import { SCHEDULE_CATCH_UP_MS, SCHEDULE_EVERY_MS } from '@ledgermq/protocol';
import Type, { type Static } from 'typebox';
import { answer, CHANGE, count, flag, input, nullable, page, PAGING, SEARCH } from './common.ts';
import { TargetTopicName, text, time, TopicName } from './common.ts';
import { Body } from './messages.ts';
import { CONTENT } from './messaging.ts';

const ScheduleName = Type.String({
  description: 'Within its topic. Letters from A to Z, digits, and the characters `_.:@-`.',
  pattern: '^\\w[\\w.:@-]*$',
  maxLength: 128,
  examples: ['nightly'],
});
const AfterOutage = Type.Enum(['one', 'none'], {
  description: 'The messages for all planned times that are later than `catchUpMs`. Default `one`.',
});

export const SchedulePath = input({ topic: TopicName, name: ScheduleName });
export const NewSchedulePath = input({ topic: TargetTopicName, name: ScheduleName });

export const SchedulesQuery = input({
  ...PAGING,
  ...SEARCH,
  topic: Type.Optional(
    Type.String({ ...TopicName, description: 'Default: all, which needs `Get` on the cluster.' }),
  ),
});

const SUMMARY = {
  topic: Type.String(),
  name: Type.String(),
  brokerName: text('The broker group that sends its messages.'),
  cron: nullable(text('Its pattern; null if it has an interval.')),
  everyMs: nullable(count('Its interval; null if it has a pattern.')),
  timeZone: text('The zone of its pattern.'),
  catchUpMs: count('How late each planned time is still sent.'),
  afterOutage: AfterOutage,
  paused: flag('Whether it sends nothing.'),
  nextAt: nullable(time('The next planned time; null while it is paused.')),
  lastAt: nullable(time('The planned time of its last message.')),
  changedBy: text('`User:NAME` or, without access control, an address.'),
  problem: nullable(text('Why it cannot send its message now.')),
  warning: nullable(text('Why its pattern or zone may be meant otherwise than it is read.')),
};

export const ScheduleSummary = Type.Object(SUMMARY, { title: 'ScheduleSummary' });
export type ScheduleSummary = Static<typeof ScheduleSummary>;

export const Schedules = answer('Schedules', page(ScheduleSummary));
export type Schedules = Static<typeof Schedules>;

export const Schedule = answer('Schedule', {
  ...SUMMARY,
  message: Type.Object({
    body: Body,
    tag: nullable(Type.String()),
    keys: Type.Array(Type.String()),
    properties: Type.Record(Type.String(), Type.String()),
    shardingKey: nullable(Type.String()),
    priority: nullable(count('From 0.')),
  }),
});
export type Schedule = Static<typeof Schedule>;

export const NewSchedule = input({
  message: input(CONTENT),
  cron: Type.Optional(
    Type.String({
      description: 'Five fields, or six with seconds first. Give this or `everyMs`.',
      minLength: 1,
      maxLength: 1_024,
      examples: ['0 3 * * *'],
    }),
  ),
  everyMs: Type.Optional(
    Type.Integer({
      description: 'The planned times are its multiples since 1970.',
      minimum: SCHEDULE_EVERY_MS.min,
      maximum: SCHEDULE_EVERY_MS.max,
    }),
  ),
  timeZone: Type.Optional(
    Type.String({
      description: 'Of `cron`. Default `UTC`.',
      minLength: 1,
      maxLength: 255,
      examples: ['Europe/Berlin'],
    }),
  ),
  catchUpMs: Type.Optional(
    Type.Integer({
      description: 'Each planned time is still sent if it is up to this late. Default 60,000.',
      minimum: SCHEDULE_CATCH_UP_MS.min,
      maximum: SCHEDULE_CATCH_UP_MS.max,
    }),
  ),
  afterOutage: Type.Optional(AfterOutage),
  paused: Type.Optional(flag('Default: unchanged; false for a new schedule.')),
});
export type NewSchedule = Static<typeof NewSchedule>;

export const ScheduleUpdate = input({ paused: Type.Boolean() });
export type ScheduleUpdate = Static<typeof ScheduleUpdate>;

export const ScheduleChange = answer('ScheduleChange', {
  ...CHANGE,
  topic: Type.String(),
  name: Type.String(),
});
export type ScheduleChange = Static<typeof ScheduleChange>;
