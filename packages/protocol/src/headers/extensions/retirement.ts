import { ProtocolError } from '../../errors.ts';
import { parsedJson, shape, type Shape } from '../../json/shape.ts';
import { readText, type ExtFields } from '../../value/field.ts';

// LedgerMQ's requests for retiring a broker group. Each has its arguments or results as JSON in one field, and records in its body.

/** Begins the remark of a broker group that refuses something because it is retiring. */
export const RETIRING = '[RETIRING]';
/** Messages that move together. */
export const MOVED_MAX = 256;
const KEY_LENGTH_MAX = 320;
const FIELD = 'json';

/** The result of LEDGERMQ_GET_RETIREMENT. */
export interface RetirementStatus {
  /** Its routes are read-only, and it takes no new topics. */
  readonly retiring: boolean;
  /** It refuses sends. */
  readonly closed: boolean;
  /** Tells it from other groups that had its name. 0 if it was founded below cluster version 4. */
  readonly foundedAt: number;
  /** Delayed messages and retries, including those that are held. */
  readonly timers: number;
  readonly openTransactions: number;
  /** Transactions that wait for an operator. */
  readonly parkedTransactions: number;
  readonly schedules: number;
}

/** A delayed message that its broker group will not deliver any more. */
export interface HeldTimer {
  /** By the clock of that group, as is `now`. */
  readonly due: number;
  readonly address: number;
}

/** The result of LEDGERMQ_TAKE_TIMERS, with one timer for each record. */
export interface TakenTimers {
  readonly now: number;
  readonly timers: readonly HeldTimer[];
}

/** LEDGERMQ_ACCEPT_MOVED, with one item for each record. */
export interface MovedMessages {
  /** Identify the messages in the whole cluster. Also the argument and the result of LEDGERMQ_FIND_MOVED. */
  readonly keys: readonly string[];
  /** Time until the delivery, ms; null for a dead letter. */
  readonly delays: readonly (number | null)[];
  /** For dead letters of one topic: the groups that consume it. */
  readonly consumers?: readonly LetterConsumer[];
}

export interface LetterConsumer {
  readonly group: string;
  /** The positions of the records that it has consumed, from 0. */
  readonly consumed: readonly number[];
}

/** LEDGERMQ_RELEASE_MOVED: what another broker group has accepted. */
export interface ReleasedMessages {
  readonly timers: readonly HeldTimer[];
  /** The dead letters of a topic up to and including a log address. */
  readonly letters: { readonly topic: string; readonly address: number } | null;
}

export interface FieldCodec<Value> {
  encode(value: Value): Record<string, string>;
  /** @throws ProtocolError */
  decode(ext: ExtFields): Value;
}

export function codec<Value>(isValid: Shape): FieldCodec<Value> {
  return {
    encode: (value) => ({ [FIELD]: JSON.stringify(value) }),
    decode(ext) {
      const value = parsedJson(readText(ext, FIELD));
      if (isValid(value)) return value as Value;
      throw new ProtocolError('JSON_INVALID', `the field ${FIELD} does not have the form of this request`);
    },
  };
}

const { text, flag, natural, orNull, list, object } = shape;
const keys = list((key) => typeof key === 'string' && key.length <= KEY_LENGTH_MAX, MOVED_MAX);
const timers = list(object({ due: natural, address: natural }), MOVED_MAX);

export const RETIREMENT_STATUS: FieldCodec<RetirementStatus> = codec(
  object({
    retiring: flag,
    closed: flag,
    foundedAt: natural,
    timers: natural,
    openTransactions: natural,
    parkedTransactions: natural,
    schedules: natural,
  }),
);
export const TAKEN_TIMERS: FieldCodec<TakenTimers> = codec(object({ now: natural, timers }));
export const MOVED_KEYS: FieldCodec<readonly string[]> = codec(keys);
export const MOVED_MESSAGES: FieldCodec<MovedMessages> = codec(
  object({
    keys,
    delays: list(orNull(natural), MOVED_MAX),
    consumers: shape.optional(list(object({ group: text, consumed: list(natural, MOVED_MAX) }))),
  }),
);
export const RELEASED_MESSAGES: FieldCodec<ReleasedMessages> = codec(
  object({ timers, letters: orNull(object({ topic: text, address: natural })) }),
);
