import { Buffer } from 'node:buffer';
import {
  encodeProperties,
  encodeStepHeader,
  encodeSteps,
  RequestCode,
  SCHEDULE_CHANGE,
  SCHEDULE_MOVE,
  type ScheduleChange,
  type ScheduleDefinition,
  type ScheduleMove,
  type Step,
  type StepOutput,
} from '@ledgermq/protocol';
import type { LeaseRequest } from './lease-samples.ts';

// Requests for steps, schedules and attributes. By default they concern the group g, the topic T and its schedule s.

type Texts = Readonly<Record<string, string>>;

export interface ScheduleName {
  readonly topic: string;
  readonly name: string;
}

const NAMED: ScheduleName = { topic: 'T', name: 's' };

export function pairsOf(properties: Texts): string {
  return encodeProperties(new Map(Object.entries(properties))).toString();
}

export function output(topic: string, body: string, properties: Texts = {}): StepOutput {
  const unset = { sysFlag: 0, flag: 0, bornTimestamp: 1 };
  return { topic, ...unset, properties: pairsOf(properties), body: Buffer.from(body) };
}

export function steps(all: readonly Step[], topic = 'T', consumerGroup = 'g'): LeaseRequest {
  const outputTopics = [...new Set(all.flatMap(({ outputs }) => outputs.map((one) => one.topic)))];
  const header = { consumerGroup, topic, outputTopics };
  const code = RequestCode.LEDGERMQ_ACKNOWLEDGE_AND_SEND;
  return { code, fields: encodeStepHeader(header), body: encodeSteps(all, header) };
}

/** By default, of a schedule that no test lives to see due. */
export function definition(change: Partial<ScheduleDefinition> = {}): ScheduleDefinition {
  const timing = { cron: null, everyMs: change.cron === undefined ? 31_622_400_000 : null, timeZone: 'UTC' };
  const message = { properties: '', body: Buffer.from('tick').toString('base64'), flag: 0 };
  return { ...timing, catchUpMs: 60_000, afterOutage: 'one', ...message, ...change };
}

export function putSchedule(change: ScheduleChange, named: ScheduleName = NAMED): LeaseRequest {
  const code = RequestCode.LEDGERMQ_PUT_SCHEDULE;
  return { code, fields: { ...named }, body: SCHEDULE_CHANGE.encode(change) };
}

export function deleteSchedule(named: ScheduleName = NAMED): LeaseRequest {
  return { code: RequestCode.LEDGERMQ_DELETE_SCHEDULE, fields: { ...named } };
}

export function moveSchedule(move: ScheduleMove, named: ScheduleName = NAMED): LeaseRequest {
  return { code: RequestCode.LEDGERMQ_MOVE_SCHEDULE, fields: { ...named }, body: SCHEDULE_MOVE.encode(move) };
}

export function groupAttributes(attributes: Texts, groupName = 'g'): LeaseRequest {
  const body = Buffer.from(JSON.stringify({ groupName, attributes }));
  return { code: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, fields: {}, body };
}
