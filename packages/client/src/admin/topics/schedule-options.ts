import { Buffer } from 'node:buffer';
import {
  decodeProperties,
  JobProperty,
  MessageProperty,
  priorityIn,
  SCHEDULE_CATCH_UP_MS,
  SCHEDULE_MESSAGE_BYTES_MAX,
  type ScheduleChange,
  type StoredSchedule,
} from '@ledgermq/protocol';
import { badOptions } from '../../errors.ts';
import { nameOf, type Topic } from '../../message/topic.ts';
import { requireNames, type Names } from '../../options/option-names.ts';
import {
  encodeMessage,
  type MessageDetails,
  type MessageInit,
  type ValueInit,
} from '../../producer/outgoing-message.ts';
import { encodeValue } from '../../producer/typed-message.ts';
import { copyOf, readMessage } from '../../producer/message-input.ts';

/** The fields of a message that a schedule can have. A sharding key needs a topic in one broker group. */
export type ScheduledDetails = Pick<
  MessageDetails,
  'tags' | 'keys' | 'properties' | 'shardingKey' | 'priority' | 'flag'
>;

/** Options of `ensureSchedule`. They replace all earlier ones, except `paused`. */
export interface ScheduleOptions<Content = { readonly body: Buffer | Uint8Array | string }> {
  /** What is sent at each planned time, up to 64 KiB: a `body`, or the `value` of a typed topic. */
  readonly message: Content & ScheduledDetails;
  /** A cron pattern of five fields, or six with seconds first. Default: none, so `every` is needed. */
  readonly cron?: string | undefined;
  /**
   * The interval between messages, ms, at least 1000. The planned times are its multiples since 1970.
   * Default: none, so `cron` is needed.
   */
  readonly every?: number | undefined;
  /** The zone of `cron`, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * How late the message for a planned time may be and still be sent, as after a failover, ms, from a second
   * to a day. `afterOutage` decides about planned times that are missed by more. Default 60000.
   */
  readonly catchUp?: number | undefined;
  /**
   * What is sent for the planned times that were missed by more than `catchUp`. With `one`, a single message
   * is sent, for the first of those times. With `none`, nothing is sent. Default `one`.
   */
  readonly afterOutage?: 'one' | 'none' | undefined;
  /** Whether the schedule is paused, and so sends nothing. Default: unchanged; false for a new schedule. */
  readonly paused?: boolean | undefined;
}

/** A schedule, as its broker group knows it. */
export interface ScheduleDescription {
  /** The topic to which the schedule sends. */
  readonly topic: string;
  /** The name of the schedule within its topic. */
  readonly name: string;
  /** The broker group that sends the messages of the schedule. */
  readonly brokerName: string;
  /** The cron pattern; null if the schedule has an interval. */
  readonly cron: string | null;
  /** The interval between messages, ms; null if the schedule has a cron pattern. */
  readonly every: number | null;
  /** The time zone of the cron pattern. */
  readonly timeZone: string;
  /** How late the message for a planned time may be and still be sent, ms. */
  readonly catchUp: number;
  /** Whether one message or none is sent for all planned times that were missed by more than `catchUp`. */
  readonly afterOutage: 'one' | 'none';
  /** Whether the schedule is paused, and so sends nothing. */
  readonly paused: boolean;
  /** The message that the schedule sends; null if `schedules` was called without a topic. */
  readonly message: ({ readonly body: Buffer } & ScheduledDetails) | null;
  /** The next planned time, ms since 1970; null while the schedule is paused. */
  readonly nextAt: number | null;
  /** The planned time of the last message, ms since 1970; null if the schedule has sent none. */
  readonly lastAt: number | null;
  /** Who declared the schedule in its present form: `User:NAME` or, without access control, an address. */
  readonly changedBy: string;
  /** Why the schedule cannot send its message now; null if nothing has failed. */
  readonly problem: string | null;
  /**
   * A warning that the cron pattern or the time zone may not mean what was intended, for example because
   * other schedulers read it differently. Absent if there is no such doubt.
   */
  readonly warning?: string;
}

type AnyOptions = ScheduleOptions<object>;

const OPTIONS: Names<AnyOptions> = {
  message: true,
  cron: true,
  every: true,
  timeZone: true,
  catchUp: true,
  afterOutage: true,
  paused: true,
};
const MESSAGE_FIELDS: readonly string[] = [
  'body',
  'value',
  'tags',
  'keys',
  'properties',
  'shardingKey',
  'priority',
  'flag',
];
const ENCODING = { maxMessageSize: SCHEDULE_MESSAGE_BYTES_MAX, compressOver: 0 };
const OWN_PROPERTIES: ReadonlySet<string> = new Set([
  ...Object.values(MessageProperty),
  JobProperty.PRIORITY,
]);

/** The broker checks pattern, zone and ranges. @throws MQClientException for options of the wrong kind, or an invalid message */
export function scheduleChangeOf(topic: string | Topic<unknown>, options: AnyOptions): ScheduleChange {
  requireNames(options, OPTIONS);
  const {
    message,
    cron,
    every,
    timeZone = 'UTC',
    catchUp = SCHEDULE_CATCH_UP_MS.usual,
    afterOutage = 'one',
    paused,
  } = options;
  const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
  const unknown = Object.entries(message ?? {}).find(
    ([name, value]) => value !== undefined && value !== null && !MESSAGE_FIELDS.includes(name),
  );
  const fault = [
    (cron === undefined) === (every === undefined) && 'a schedule needs either cron or every',
    typeof (cron ?? '') !== 'string' && 'cron must be a string',
    typeof timeZone !== 'string' && 'timeZone must be a string',
    !isCount(every ?? 0) && `every must be a whole number of ms, not ${every}`,
    !isCount(catchUp) && `catchUp must be a whole number of ms, not ${catchUp}`,
    !['one', 'none'].includes(afterOutage) && `afterOutage must be one or none, not ${afterOutage}`,
    typeof (paused ?? false) !== 'boolean' && 'paused must be true or false',
    (typeof message !== 'object' || message === null) && 'a schedule needs a message',
    unknown !== undefined && `the message of a schedule cannot have ${unknown[0]}`,
  ].find((one) => one !== false);
  if (fault !== undefined) throw badOptions(fault);
  const init =
    typeof topic !== 'string' && 'value' in message
      ? encodeValue(topic, message as ValueInit<unknown>)
      : ({ ...copyOf(message), topic: nameOf(topic) } as MessageInit);
  // The broker gives each message its id.
  const { properties, body, flag } = encodeMessage(readMessage(init, null), '', 0, ENCODING);
  const timing = { cron: cron ?? null, everyMs: every ?? null, timeZone, catchUpMs: catchUp, afterOutage };
  return { definition: { ...timing, properties, body: body.toString('base64'), flag }, paused };
}

export function describeSchedule(
  stored: StoredSchedule & { readonly brokerName: string },
): ScheduleDescription {
  const { topic, name, brokerName, cron, timeZone, afterOutage, paused, lastAt, changedBy, movingTo } =
    stored;
  const pairs = decodeProperties(stored.properties);
  return {
    topic,
    name,
    brokerName,
    cron,
    every: stored.everyMs,
    timeZone,
    catchUp: stored.catchUpMs,
    afterOutage,
    paused,
    message:
      stored.body === ''
        ? null
        : {
            body: Buffer.from(stored.body, 'base64'),
            tags: pairs.get(MessageProperty.TAGS),
            keys: pairs.get(MessageProperty.KEYS),
            shardingKey: pairs.get(MessageProperty.SHARDING_KEY),
            priority: priorityIn(pairs.get(JobProperty.PRIORITY)) ?? undefined,
            flag: stored.flag,
            properties: Object.fromEntries([...pairs].filter(([key]) => !OWN_PROPERTIES.has(key))),
          },
    nextAt: paused ? null : stored.nextAt,
    lastAt,
    changedBy,
    problem: movingTo === null ? stored.problem : `it is moving to ${movingTo}`,
    ...(stored.warning !== undefined && { warning: stored.warning }),
  };
}
