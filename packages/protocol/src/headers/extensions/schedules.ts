import { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import { parsedJson, shape, type Shape } from '../../json/shape.ts';

// LedgerMQ's requests for schedules. The fields `topic` and `name` select one; all other arguments and results are JSON in the body.

/** Body and properties of the message of a schedule. */
export const SCHEDULE_MESSAGE_BYTES_MAX = 65_536;
/** From a second to 366 days. */
export const SCHEDULE_EVERY_MS = { min: 1_000, max: 31_622_400_000 } as const;
export const SCHEDULE_CATCH_UP_MS = { min: 1_000, usual: 60_000, max: 86_400_000 } as const;
/** Begins the remark of a change that has to wait until its schedule has reached another broker group. */
export const SCHEDULE_MOVING = '[SCHEDULE_MOVING]';
const REQUEST_BYTES_MAX = 8 * SCHEDULE_MESSAGE_BYTES_MAX;

/** What an application declares. */
export interface ScheduleDefinition {
  /** Exactly one of these two is null. */
  readonly cron: string | null;
  readonly everyMs: number | null;
  readonly timeZone: string;
  /** A planned time that is later than this has met an outage. */
  readonly catchUpMs: number;
  /** The messages for all planned times of an outage. */
  readonly afterOutage: 'one' | 'none';
  /** Of the message: encoded properties, and the body in base64. Both are empty in the list of all topics. */
  readonly properties: string;
  readonly body: string;
  readonly flag: number;
}

/** LEDGERMQ_PUT_SCHEDULE. What is absent keeps its value.  */
export interface ScheduleChange {
  readonly definition?: ScheduleDefinition | undefined;
  readonly paused?: boolean | undefined;
}

/** Times are in ms since 1970. */
export interface StoredSchedule extends ScheduleDefinition {
  readonly topic: string;
  readonly name: string;
  readonly paused: boolean;
  readonly nextAt: number;
  /** The planned time of its last message; null if it has sent none. */
  readonly lastAt: number | null;
  /** "User:NAME" or, without access control, an address. */
  readonly changedBy: string;
  /** It sends nothing until it has reached this broker group. */
  readonly movingTo: string | null;
  /** Why the master cannot send its message now. */
  readonly problem: string | null;
  /** Why its pattern or zone may be meant otherwise than it is read. Absent if there is no doubt. */
  readonly warning?: string | undefined;
}

/** What a broker would say of a pattern and its zone. */
export interface TimingCheck {
  /** Why it would refuse them. */
  readonly fault: string | null;
  readonly warning: string | null;
}

/**
 * The response to LEDGERMQ_GET_SCHEDULES, for a `topic` or one `name` in it, and to LEDGERMQ_LIST_SCHEDULES. The field `after` of the
 * request continues a list. The response to a change has its schedule, unless there is none.
 */
export interface SchedulePage {
  readonly schedules: readonly StoredSchedule[];
  /** Null on the last page. */
  readonly after: string | null;
  /** Present if LEDGERMQ_GET_SCHEDULES has the fields `name`, `cron` and `timeZone`. */
  readonly check?: TimingCheck | undefined;
}

/**
 * LEDGERMQ_MOVE_SCHEDULE. `hold` stops it at its broker group. `accept` creates
 * it at the other group if it is not there. `release` deletes the held one, and `keep` lets it go on after a refusal. Each may be repeated.
 */
export type ScheduleMove =
  | { readonly action: 'hold'; readonly to: string }
  | { readonly action: 'accept'; readonly schedule: StoredSchedule }
  | { readonly action: 'release' }
  | { readonly action: 'keep' };

/** After these refusals of `accept` the other broker group does not have the schedule, so it can go on where it was. */
export const SCHEDULE_NOT_TAKEN: RegExp = /\[LIMIT\]|has no queues in/;

/** Null if the name is valid. */
export function scheduleNameFault(name: string): string | null {
  return typeof name === 'string' && /^\w[\w.:@-]{0,127}$/.test(name)
    ? null
    : 'the name of a schedule has 1 to 128 ASCII letters, digits and characters of _.:@-, and begins with a letter, a digit or _';
}

const { text, flag, natural, oneOf, orNull, optional, list, object } = shape;
const DEFINITION = {
  cron: orNull(text),
  everyMs: orNull(natural),
  timeZone: text,
  catchUpMs: natural,
  afterOutage: oneOf('one', 'none'),
  properties: text,
  body: text,
  flag: (value: unknown) => typeof value === 'number' && (value | 0) === value,
};
const isStored = object({
  ...DEFINITION,
  topic: text,
  name: text,
  paused: flag,
  nextAt: natural,
  lastAt: orNull(natural),
  changedBy: text,
  movingTo: orNull(text),
  problem: orNull(text),
  warning: optional(text),
});
const MOVES = [
  object({ action: oneOf('hold'), to: (to) => typeof to === 'string' && to.length > 0 && to.length <= 255 }),
  object({ action: oneOf('accept'), schedule: isStored }),
  object({ action: oneOf('release', 'keep') }),
];

export interface BodyCodec<Value> {
  encode(value: Value): Buffer;
  /** @throws ProtocolError BODY_INVALID */
  decode(body: Buffer): Value;
}

function codec<Value>(what: string, isValid: Shape, bytesMax: number = REQUEST_BYTES_MAX): BodyCodec<Value> {
  return {
    encode: (value) => Buffer.from(JSON.stringify(value)),
    decode(body) {
      const value = body.length > bytesMax ? undefined : parsedJson(body.toString());
      if (isValid(value)) return value as Value;
      throw new ProtocolError('BODY_INVALID', `the body is not ${what}, or is too large`);
    },
  };
}

export const SCHEDULE_CHANGE: BodyCodec<ScheduleChange> = codec(
  'a change of a schedule',
  object({ definition: optional(object(DEFINITION)), paused: optional(flag) }),
);

export const SCHEDULE_PAGE: BodyCodec<SchedulePage> = codec(
  'a list of schedules',
  object({
    schedules: list(isStored),
    after: orNull(text),
    check: optional(object({ fault: orNull(text), warning: orNull(text) })),
  }),
  Infinity,
);
export const SCHEDULE_MOVE: BodyCodec<ScheduleMove> = codec('a move of a schedule', (value) =>
  MOVES.some((is) => is(value)),
);
