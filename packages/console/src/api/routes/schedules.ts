import {
  deleteSchedule,
  listSchedules,
  pauseSchedule,
  requireSchedule,
  scheduledMessageOf,
  scheduleSummary,
  setSchedule,
  type ScheduleName,
} from '@ledgermq/admin';
import { ledgermq, MQError, operand } from '@ledgermq/client/internal';
import { durationArgument } from '@ledgermq/platform';
import { decodeProperties, ResponseCode, SCHEDULE_MESSAGE_BYTES_MAX } from '@ledgermq/protocol';
import { Problem } from '../../errors.ts';
import { bodyOf, WHOLE } from '../messages/body.ts';
import { restoredFrom, type Original } from '../messages/masking.ts';
import { contentFlags, flagsOf } from '../messages/summary.ts';
import { matching, narrowed, pageOf } from '../paging.ts';
import { perform } from '../perform.ts';
import { route, type Call, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import {
  NewSchedule,
  NewSchedulePath,
  Schedule,
  ScheduleChange,
  SchedulePath,
} from '../schemas/schedules.ts';
import { Schedules, SchedulesQuery, ScheduleUpdate } from '../schemas/schedules.ts';

const ONE = { path: '/topics/:topic/schedules/:name', params: SchedulePath } as const;
const CHANGING = { ...ONE, query: ChangeQuery, answer: ScheduleChange } as const;

export const scheduleRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/schedules',
    id: 'listSchedules',
    summary: 'The schedules, by topic and name, with their next and last planned times',
    query: SchedulesQuery,
    answer: Schedules,
    async handle({ query, caller, gaps }) {
      const matches = matching(query.search);
      const all = await listSchedules(caller.admin, gaps, query.topic);
      const command = ledgermq(
        'schedules',
        'list',
        ...(query.topic === undefined ? [] : [operand(query.topic)]),
      );
      return {
        ...pageOf(
          all.filter(({ topic, name }) => matches(topic) || matches(name)),
          query,
        ),
        command: narrowed(command, query.search),
      };
    },
  }),
  route({
    method: 'GET',
    ...ONE,
    id: 'getSchedule',
    summary: 'A schedule with its message',
    answer: Schedule,
    async handle({ params, caller, display }) {
      const stored = await requireSchedule(caller.admin, params.topic, params.name);
      const { body, tags: tag, properties, ...details } = scheduledMessageOf(stored);
      return {
        ...scheduleSummary(stored),
        message: {
          body: await bodyOf({ body, sysFlag: 0 }, WHOLE, display, params.topic),
          tag,
          ...details,
          properties: Object.fromEntries(
            Object.entries(properties).map(([name, value]) => [name, display.mask.property(name, value)]),
          ),
        },
        command: commandFor('show', params),
      };
    },
  }),
  route({
    method: 'PUT',
    ...CHANGING,
    params: NewSchedulePath,
    id: 'setSchedule',
    summary: 'Create a schedule, or replace all its settings; a pause stays',
    body: NewSchedule,
    // JSON needs up to six bytes for one of the message.
    bodyBytesMax: 8 * SCHEDULE_MESSAGE_BYTES_MAX,
    async handle(call) {
      const { params, body, caller, display } = call;
      const { message, everyMs: every, catchUpMs: catchUp, ...timing } = body;
      const original = display.mask.isEmpty ? null : await originalOf(call, params);
      const { isRestored, ...content } = await restoredFrom(display, message, original);
      const { tag: tags, keys, shardingKey, priority } = message;
      const options = {
        ...timing,
        every,
        catchUp,
        message: { ...content, tags, keys, shardingKey, priority },
      };
      const done = await perform(call, setSchedule(caller.admin, params, options)).catch(asInvalid);
      // The command would store the masks.
      return { ...done, command: isRestored ? null : setCommand(params, body) };
    },
  }),
  route({
    method: 'PATCH',
    ...CHANGING,
    id: 'updateSchedule',
    summary: 'Pause or resume a schedule',
    body: ScheduleUpdate,
    async handle(call) {
      const { params, body, caller } = call;
      const done = await perform(call, pauseSchedule(caller.admin, params, body.paused));
      return { ...done, command: commandFor(body.paused ? 'pause' : 'resume', params) };
    },
  }),
  route({
    method: 'DELETE',
    ...CHANGING,
    id: 'deleteSchedule',
    summary: 'Delete a schedule; the messages that it has sent stay',
    async handle(call) {
      const done = await perform(call, deleteSchedule(call.caller.admin, call.params));
      return { ...done, command: commandFor('delete', call.params) };
    },
  }),
];

/** The message that a new one replaces, whose values it may have as masks. */
async function originalOf({ caller }: Call, { topic, name }: ScheduleName): Promise<Original | null> {
  const old = await caller.admin.schedules.find(topic, name);
  if (old === null) return null;
  const record = { body: Buffer.from(old.body, 'base64'), sysFlag: 0 };
  return { record, properties: decodeProperties(old.properties) };
}

/** Only the broker can check a pattern and a zone. */
function asInvalid(error: unknown): never {
  const isInvalid = error instanceof MQError && error.responseCode === ResponseCode.INVALID_PARAMETER;
  throw isInvalid ? new Problem('invalid-request', error.message) : error;
}

function commandFor(verb: string, { topic, name }: ScheduleName, flags: readonly string[] = []): string {
  return ledgermq('schedules', verb, operand(topic), operand(name), ...flags);
}

function setCommand(named: ScheduleName, schedule: NewSchedule): string | null {
  const { message, cron, everyMs, timeZone, catchUpMs, afterOutage, paused } = schedule;
  const content = contentFlags(message);
  if (content === null || paused === false) return null;
  const flags = flagsOf({
    cron,
    every: everyMs === undefined ? undefined : durationArgument(everyMs),
    'time-zone': timeZone,
    'catch-up': catchUpMs === undefined ? undefined : durationArgument(catchUpMs),
    'after-outage': afterOutage,
    paused,
    'sharding-key': message.shardingKey,
  });
  return commandFor('set', named, [...flags, ...content]);
}
