import { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import { failureText } from '../../message/dead-letter-failure.ts';
import type { Lease } from '../../message/lease-handle.ts';
import { declareHeader, OPTIONAL_INT, TEXT } from '../../value/declared-header.ts';
import { readOptionalLong, type ExtFields } from '../../value/field.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../../value/int64.ts';

/** The most leases in one request. */
export const SETTLED_AT_ONCE_MAX = 1_024;

/** LEDGERMQ_SETTLE_LEASES (32171): ends or extends leases of one topic. It may be repeated. */
export interface SettleHeader {
  readonly consumerGroup: string;
  readonly topic: string;
  /** Retries after which a `retry` makes the message a dead letter; null for the limit of the group. */
  readonly maxReconsumeTimes: number | null;
  /**
   * Pauses the group in the topic for this time, up to `THROTTLE_MS_MAX`. The request may have no settlements. Each `release` with a delay
   * in it is that of a throttled message, so a broker that does not know this field neither counts nor acknowledges one.
   */
  readonly throttleMs?: number | undefined;
}

/** The longest pause that a consumer can ask for, ms. */
export const THROTTLE_MS_MAX = 3_600_000;
/** The pause after a throttle without a usable time, ms. */
const THROTTLE_MS_DEFAULT = 1_000;

/** The pause for the time that an application has asked for. A missing `Retry-After` header gives 0 or NaN, and must not cause a busy loop. */
export function throttleMsOf(asked: number | null | undefined): number {
  return (asked ?? 0) > 0 ? Math.min(Math.ceil(asked as number), THROTTLE_MS_MAX) : THROTTLE_MS_DEFAULT;
}

/** A field of the responses to receives and settlements while the group is throttled in the topic: the time that is left, ms. */
export const THROTTLED_MS = 'throttledMs';

/**
 * A further field of the request, with a client id. All leases are `stale` unless that client waits for messages of the topic, or has done
 * so within the `ms` of the first settlement. So a gateway can report a lapse of a client whose calls now go to another gateway.
 */
export const IF_RECEIVING = 'ifReceiving';

/**
 * A further field of the request. With it, a `release` that has an `error` backs off, and is a `retry` once its message has failed like
 * that for a minute.
 */
export const WITH_GRACE = 'withGrace';

/** In the order of their codes. */
const ACTIONS = ['acknowledge', 'extend', 'retry', 'release', 'dead-letter', 'start', 'silence'] as const;

/**
 * - `acknowledge`: the message is done.
 * - `extend`: it stays hidden for `ms` from now, and with its owner.
 * - `retry`: the attempt has failed. The message is handed out again after `ms`, or becomes a dead letter if it was the last.
 * - `release`: the same, but the attempt does not count.
 * - `dead-letter`: no further attempt is wanted.
 * - `start`: like `extend`, but from now on this attempt counts, even if it ends unsettled. For a suspect that is about to run alone,
 *   and for a lease that a living consumer is about to let run out. It never shortens the lease.
 * - `silence`: like `start`, from a gateway that no longer sees the consumer, and with `IF_RECEIVING`. It has no effect on a lease that was
 *   extended meanwhile.
 */
export type SettleAction = (typeof ACTIONS)[number];

export interface Settlement extends Lease {
  readonly action: SettleAction;
  /** Without it, a `retry` waits as the retry policy of the group says, and other actions do not wait. */
  readonly ms?: number | undefined;
  /** What went wrong, for a dead letter; see `failureText`. */
  readonly error?: string | undefined;
}

/** In the order of their codes. */
const RESULTS = ['done', 'dead-letter', 'stale'] as const;

/**
 * - `done`: also if an earlier request has had the same effect.
 * - `dead-letter`: the lease has ended in a dead letter, by this request or an earlier copy of it.
 * - `stale`: the lease has ended, and nothing was changed. Another consumer may have the message.
 */
export type SettleResult = (typeof RESULTS)[number];

const SETTLE_HEADER = declareHeader<Omit<SettleHeader, 'throttleMs'>>({
  consumerGroup: TEXT,
  topic: TEXT,
  maxReconsumeTimes: OPTIONAL_INT,
});
/** @throws ProtocolError HEADER_INVALID */
export function decodeSettleHeader(ext: ExtFields): SettleHeader {
  const header = SETTLE_HEADER.decode(ext);
  const throttleMs = readOptionalLong(ext, 'throttleMs');
  return throttleMs === null ? header : { ...header, throttleMs: throttleMsOf(throttleMs) };
}

export function encodeSettleHeader(header: SettleHeader): Record<string, string> {
  const ext = SETTLE_HEADER.encode(header);
  if (header.throttleMs !== undefined) ext['throttleMs'] = String(header.throttleMs);
  return ext;
}

/*
 * The body of the request has for each lease:
 *   0 uint8 action   1 int32 queueId   5 int64 queueOffset   13 int64 lease   21 int32 ms, or -1   25 uint16 error bytes, error
 */
const QUEUE_ID_AT = 1;
const QUEUE_OFFSET_AT = 5;
const LEASE_AT = 13;
const MS_AT = 21;
const ERROR_BYTES_AT = 25;
const FIXED_BYTES = 27;
const INT32_MAX = 0x7fffffff;

/** Times are rounded up, and limited to 24 days. */
export function encodeSettlements(settlements: readonly Settlement[]): Buffer {
  let bytes = settlements.length * FIXED_BYTES;
  for (const { error } of settlements)
    if (error !== undefined) bytes += Buffer.byteLength(failureText(error));
  const body = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const { action, queueId, queueOffset, lease, ms, error } of settlements) {
    body[at] = ACTIONS.indexOf(action);
    writeInt32(body, at + QUEUE_ID_AT, queueId);
    writeInt64(body, at + QUEUE_OFFSET_AT, queueOffset);
    writeInt64(body, at + LEASE_AT, lease);
    writeInt32(body, at + MS_AT, ms === undefined ? -1 : Math.min(Math.max(0, Math.ceil(ms)), INT32_MAX));
    const errorBytes = error === undefined ? 0 : body.write(failureText(error), at + FIXED_BYTES);
    at = body.writeUInt16BE(errorBytes, at + ERROR_BYTES_AT) + errorBytes;
  }
  return body;
}

/** @throws ProtocolError BODY_INVALID */
export function decodeSettlements(body: Buffer): Settlement[] {
  const settlements: Settlement[] = [];
  for (let at = 0; at < body.length;) {
    if (settlements.length === SETTLED_AT_ONCE_MAX)
      throw invalid(`there are more than ${SETTLED_AT_ONCE_MAX}`);
    const errorAt = at + FIXED_BYTES;
    const end = errorAt > body.length ? errorAt : errorAt + body.readUInt16BE(at + ERROR_BYTES_AT);
    if (end > body.length) throw invalid('the last one is truncated');
    const action = ACTIONS[body[at] as number];
    if (action === undefined) throw invalid(`${body[at]} is not an action`);
    const queueId = readInt32(body, at + QUEUE_ID_AT);
    const queueOffset = readInt64(body, at + QUEUE_OFFSET_AT);
    const lease = readInt64(body, at + LEASE_AT);
    if (!(queueId >= 0 && queueOffset >= 0 && lease >= 0)) throw invalid('a number is out of range');
    const ms = readInt32(body, at + MS_AT);
    const error = end === errorAt ? undefined : failureText(body.toString('utf8', errorAt, end));
    settlements.push({ action, queueId, queueOffset, lease, ms: ms < 0 ? undefined : ms, error });
    at = end;
  }
  return settlements;
}

/** The body of the response with code 0: one byte for each lease, in the order of the request. */
export function encodeSettleResults(results: readonly SettleResult[]): Buffer {
  const body = Buffer.alloc(results.length);
  results.forEach((result, at) => {
    if (result !== RESULTS[0]) body[at] = RESULTS.indexOf(result);
  });
  return body;
}

/** @param count leases in the request @throws ProtocolError BODY_INVALID */
export function decodeSettleResults(body: Buffer, count: number): SettleResult[] {
  if (body.length !== count) throw invalid(`the response has ${body.length} results for ${count}`);
  const results: SettleResult[] = [];
  for (let at = 0; at < count; at += 1) {
    const result = RESULTS[body[at] as number];
    if (result === undefined) throw invalid(`${body[at]} is not a result`);
    results.push(result);
  }
  return results;
}

function invalid(why: string): ProtocolError {
  return new ProtocolError('BODY_INVALID', `the leases cannot be read: ${why}`);
}

/** How long before the end of a lease of this length a living consumer settles it with `start`, if it is still open. */
export function lapseNoticeMs(leaseMs: number): number {
  return Math.min(500, leaseMs / 4);
}
