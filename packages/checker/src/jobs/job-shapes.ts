import { isCount } from '../history/record.ts';
import type { JobFacts } from './job-values.ts';

/** Says what is wrong with the value at `path`; null if nothing is. */
export type Shape = (value: unknown, path: string) => string | null;

function scalar(expected: string, fits: (value: unknown) => boolean): Shape {
  return (value, path) => (fits(value) ? null : `${path} must be ${expected}`);
}

function optional(shape: Shape): Shape {
  return (value, path) => (value === undefined ? null : shape(value, path));
}

function list(shape: Shape): Shape {
  return (value, path) => {
    if (!Array.isArray(value)) return `${path} must be a list`;
    return value.map((item, at) => shape(item, `${path}[${at}]`)).find((one) => one !== null) ?? null;
  };
}

function object(fields: Readonly<Record<string, Shape>>): Shape {
  return (value, path) => {
    if (typeof value !== 'object' || value === null) return `${path} must be an object`;
    for (const [name, shape] of Object.entries(fields)) {
      const problem = shape((value as Record<string, unknown>)[name], `${path}.${name}`);
      if (problem !== null) return problem;
    }
    return null;
  };
}

const text = scalar('a string', (value) => typeof value === 'string');
const flag = scalar('true or false', (value) => typeof value === 'boolean');
const time = scalar('a number of milliseconds', (value) => typeof value === 'number' && !Number.isNaN(value));
const count = scalar('a non-negative integer', isCount);
const positive = scalar('a positive integer', (value) => isCount(value) && value > 0);
const queue = scalar(
  'broker/topic/number',
  (value) => typeof value === 'string' && /^[^/]+\/[^/]+\/\d+$/.test(value),
);
const period = object({ from: time, to: time });

export const SEND_SHAPE: Shape = object({
  topic: text,
  id: text,
  key: optional(text),
  priority: optional(count),
});

export const RECEIPT_SHAPE: Shape = object({
  queue: text,
  offset: scalar('an offset or -1', (value) => value === -1 || isCount(value)),
  duplicate: optional(flag),
  position: optional(text),
});

export const FACT_SHAPES: Readonly<Record<keyof JobFacts, Shape>> = {
  stored: object({
    queue,
    offset: count,
    id: text,
    at: time,
    key: optional(text),
    shardingKey: optional(text),
    content: optional(text),
    schedule: optional(object({ name: text, plannedAt: count })),
  }),
  handled: object({
    group: text,
    id: text,
    at: time,
    outputs: optional(list(object({ topic: text, priority: optional(count), delayMs: optional(count) }))),
  }),
  emitted: object({ topic: text, id: text, at: time, contents: list(text) }),
  doomed: object({ group: text, id: text }),
  leased: object({
    group: text,
    queue,
    id: text,
    chosen: period,
    held: period,
    availableAt: optional(time),
    suspect: optional(flag),
  }),
  'key-promise': object({ topic: text, windowMs: positive, slackMs: count }),
  'step-promise': object({ group: text, topic: text, outputs: list(text), slackMs: count }),
  'varied-promise': object({ topic: text, atomic: flag, moves: optional(list(period)) }),
  'schedule-promise': object({
    topic: text,
    name: text,
    everyMs: positive,
    catchUpMs: count,
    afterOutage: scalar('one or none', (value) => value === 'one' || value === 'none'),
    startedAt: count,
    due: period,
    skewMs: count,
    lateMs: count,
    pausedAt: optional(time),
    restartedAt: optional(time),
  }),
  'limit-promise': object({
    group: text,
    topic: text,
    concurrency: optional(positive),
    rate: optional(object({ count: positive, period: positive })),
    stallMs: optional(count),
    outages: optional(list(period)),
  }),
  'priority-promise': object({ group: text, topic: text }),
};
