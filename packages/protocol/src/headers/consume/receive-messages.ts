import type { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import type { RemotingCommand } from '../../frame/command.ts';
import type { Lease } from '../../message/lease-handle.ts';
import { readRecord, type MessageRecord } from '../../message/message-record.ts';
import {
  newExtFields,
  parseLong,
  putOptional,
  readInt,
  readLong,
  readOptionalBoolean,
  readOptionalInt,
  readOptionalLong,
  readText,
  type ExtFields,
} from '../../value/field.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../../value/int64.ts';
import { CLIENT_ID } from './consumer-offset.ts';

/** The most messages that one request may ask for. */
export const RECEIVED_AT_ONCE_MAX = 1_024;
/** The longest time for which a message is hidden by one request, ms. */
export const INVISIBLE_MS_MAX: number = 7 * 86_400_000;

/** While a message is in flight or waits for its retry, no later one of its `key`, or of its `queue`, is handed out. */
export type LeaseOrder = 'none' | 'key' | 'queue';

/** LEDGERMQ_RECEIVE_MESSAGES (32170): takes messages on lease, and waits if there are none. */
export interface ReceiveHeader {
  readonly consumerGroup: string;
  readonly topic: string;
  /** Null for any queue of the broker group. */
  readonly queueId: number | null;
  /** `TAG` or `SQL92`. */
  readonly expressionType: string;
  readonly expression: string;
  /** More than `RECEIVED_AT_ONCE_MAX` are never returned. 0 only ends the wait of the request with the same `attemptId`. */
  readonly count: number;
  /** Null for the broker's limit. The first message may exceed it. */
  readonly maxBytes: number | null;
  /** For how long the messages are hidden from other consumers. Null: while `owner` is connected, up to 3 hours. */
  readonly invisibleMs: number | null;
  /** The client id in the consumer's heartbeats. When it disconnects, its messages are handed out again. Null for none. */
  readonly owner: string | null;
  /** The same id, for a consumer that is no owner. Its filter then counts for as long as it is a member of the group. */
  readonly clientId?: string | undefined;
  /** For how long to wait for a message. */
  readonly waitMs: number;
  readonly order: LeaseOrder;
  /** Unique for each request. A repetition gets the messages of the first attempt, so that none is hidden in vain. */
  readonly attemptId: string;
  /** How often the client has sent this attempt before. A request that a later repetition has overtaken gets nothing. */
  readonly repetition?: number | undefined;
  /** The client settles a suspect with `start` before it runs it. Until then, that delivery does not count. */
  readonly confirms?: boolean | undefined;
  /** With order by key, the most messages of one key; default 1. See `ReceiveResult.follows`. */
  readonly runMax?: number | undefined;
  /** Where a group without an offset begins. `auto` is `first` in a young queue and otherwise `last`; a number is a store time. */
  readonly start: 'first' | 'last' | 'auto' | number;
  /** False to leave out the messages of this topic in the group's retry topic: retries from pulling, and resent dead letters. */
  readonly withRetryTopic?: boolean | undefined;
  /** Retries after which a message becomes a dead letter; null for the limit of the group. */
  readonly maxReconsumeTimes: number | null;
  /**
   * A request on standby leases nothing. It ends with `ReceiveResult.available` when there is a message that no other request gets.
   * With a `count` of 0, the field applies instead to the requests of this `clientId` that wait now, in all topics of the group.
   */
  readonly standby?: boolean | undefined;
}

export function encodeReceiveHeader(header: ReceiveHeader): Record<string, string> {
  const ext = newExtFields();
  ext['consumerGroup'] = header.consumerGroup;
  ext['topic'] = header.topic;
  putOptional(ext, 'queueId', header.queueId);
  ext['expressionType'] = header.expressionType;
  ext['expression'] = header.expression;
  ext['count'] = String(header.count);
  putOptional(ext, 'maxBytes', header.maxBytes);
  putOptional(ext, 'invisibleMs', header.invisibleMs);
  putOptional(ext, CLIENT_ID, header.owner ?? header.clientId ?? null);
  putOptional(ext, 'owned', header.owner === null ? null : true);
  ext['waitMs'] = String(header.waitMs);
  ext['order'] = header.order;
  ext['attemptId'] = header.attemptId;
  putOptional(ext, 'repetition', header.repetition ?? null);
  putOptional(ext, 'confirms', header.confirms ?? null);
  putOptional(ext, 'runMax', header.runMax ?? null);
  ext['start'] = String(header.start);
  if (header.withRetryTopic === false) ext['withRetryTopic'] = 'false';
  putOptional(ext, 'maxReconsumeTimes', header.maxReconsumeTimes);
  putOptional(ext, 'standby', header.standby ?? null);
  return ext;
}

/** @throws ProtocolError HEADER_INVALID */
export function decodeReceiveHeader(ext: ExtFields): ReceiveHeader {
  const order = readText(ext, 'order');
  if (order !== 'none' && order !== 'key' && order !== 'queue')
    throw new ProtocolError('HEADER_INVALID', 'order must be none, key or queue', { field: 'order' });
  const start = readText(ext, 'start');
  const standby = readOptionalBoolean(ext, 'standby');
  return {
    consumerGroup: readText(ext, 'consumerGroup'),
    topic: readText(ext, 'topic'),
    queueId: readOptionalInt(ext, 'queueId'),
    expressionType: readText(ext, 'expressionType'),
    expression: readText(ext, 'expression'),
    count: readInt(ext, 'count'),
    maxBytes: readOptionalInt(ext, 'maxBytes'),
    invisibleMs: readOptionalLong(ext, 'invisibleMs'),
    // A replica that forwards a request adds the client id of its connection, whether or not the leases are to end with it.
    owner: ext['owned'] === undefined ? null : readText(ext, CLIENT_ID),
    waitMs: readLong(ext, 'waitMs'),
    order,
    attemptId: readText(ext, 'attemptId'),
    clientId: ext[CLIENT_ID],
    repetition: readOptionalInt(ext, 'repetition') ?? undefined,
    confirms: readOptionalBoolean(ext, 'confirms') ?? undefined,
    runMax: readOptionalInt(ext, 'runMax') ?? undefined,
    start: start === 'first' || start === 'last' || start === 'auto' ? start : parseLong(start, 'start'),
    withRetryTopic: readOptionalBoolean(ext, 'withRetryTopic') ?? true,
    maxReconsumeTimes: readOptionalInt(ext, 'maxReconsumeTimes'),
    ...(standby !== null && { standby }),
  };
}

/** A field of the response to a request with `ReceiveHeader.standby`. It confirms that the broker has noted it. */
export const STANDBY_NOTED = 'standbyNoted';

/*
 * The response has code 0 and the field `count`, which is 0 if nothing has arrived in time. Its body begins with an int64 lease and
 * an int32 attempt for each message. The stored records follow in the same order, as in the response to a pull.
 */
export const RECEIVED_LEASE_BYTES = 12;

/** The further fields of a response with messages. The defaults hold for brokers that do not send them. */
export interface ReceiveResult {
  /** The leases began at least this long after the request was sent, ms. Default 0. */
  readonly waitedMs: number;
  /** The only message has come back unsettled several times. It may end its consumer, so it should run alone. */
  readonly suspect: boolean;
  /** An order is in force, whether or not the request has asked for it. */
  readonly ordered: boolean;
  /**
   * For each message, how many places before it its predecessor in a run is; 0 if it has none. Empty if there is no run. A message must
   * start only after its predecessor has succeeded, because acknowledging it acknowledges that one too.
   */
  readonly follows: readonly number[];
  /** Absent if the group has no rate, and 0 unless that has lately limited it here. Otherwise the time until it allows more, from 1 ms. */
  readonly rateWaitMs?: number | undefined;
  /** The request was on standby, and a new one would probably get a message. Default false. */
  readonly available?: boolean | undefined;
  /** For each message, the time of the last reset that took the group back over it, or 0. Absent if all are 0. */
  readonly resetTimes?: readonly number[] | undefined;
}

export function encodeReceiveResult(count: number, result: ReceiveResult): Record<string, string> {
  const ext = newExtFields();
  ext['count'] = String(count);
  if (result.waitedMs > 0) ext['waitedMs'] = String(result.waitedMs);
  if (result.rateWaitMs !== undefined) ext['rateWaitMs'] = String(result.rateWaitMs);
  if (result.suspect) ext['suspect'] = 'true';
  if (result.available === true) ext['available'] = 'true';
  if (result.ordered) ext['ordered'] = 'true';
  if (result.resetTimes !== undefined) ext['resetTimes'] = result.resetTimes.join(',');
  if (result.follows.length > 0) ext['follows'] = result.follows.join(',');
  return ext;
}

/** @throws ProtocolError HEADER_INVALID */
export function decodeReceiveResult(ext: ExtFields): ReceiveResult {
  const follows = ext['follows']?.split(',', RECEIVED_AT_ONCE_MAX).map(Number) ?? [];
  if (!follows.every((places, at) => Number.isInteger(places) && places >= 0 && places <= at))
    throw new ProtocolError('HEADER_INVALID', 'a message follows none of the response', { field: 'follows' });
  const rateWaitMs = readOptionalLong(ext, 'rateWaitMs');
  const resetTimes = ext['resetTimes']?.split(',', RECEIVED_AT_ONCE_MAX).map(Number);
  return {
    ...(rateWaitMs !== null && { rateWaitMs }),
    ...(resetTimes !== undefined && { resetTimes }),
    ...(readOptionalBoolean(ext, 'available') === true && { available: true }),
    waitedMs: readOptionalLong(ext, 'waitedMs') ?? 0,
    suspect: readOptionalBoolean(ext, 'suspect') ?? false,
    ordered: readOptionalBoolean(ext, 'ordered') ?? false,
    follows,
  };
}

export interface ReceivedMessage extends Lease {
  /** 1 for the first delivery from this queue to the group. Earlier retries through a retry topic are in the record. */
  readonly attempt: number;
  /** Its body and properties are views on the response. */
  readonly record: MessageRecord;
}

/** Writes the lease of one message at `at`, and returns the position of the next. */
export function writeReceivedLease(body: Buffer, at: number, lease: number, attempt: number): number {
  writeInt64(body, at, lease);
  writeInt32(body, at + 8, attempt);
  return at + RECEIVED_LEASE_BYTES;
}

/** For readers that decode the records themselves: what `writeReceivedLease` has written at `at`. */
export function receivedLeaseAt(body: Buffer, at: number): number {
  return readInt64(body, at);
}

export function receivedAttemptAt(body: Buffer, at: number): number {
  return readInt32(body, at + 8);
}

/** Reads a response with code 0. @throws ProtocolError */
export function decodeReceivedMessages(
  { extFields, body }: Pick<RemotingCommand, 'extFields' | 'body'>,
  options: { readonly verifyBody?: boolean } = {},
): ReceivedMessage[] {
  const recordsAt = readInt(extFields, 'count') * RECEIVED_LEASE_BYTES;
  const messages: ReceivedMessage[] = [];
  let recordAt = recordsAt;
  for (let at = 0; at < recordsAt; at += RECEIVED_LEASE_BYTES) {
    const record = readRecord(body, recordAt, options);
    const { queueId, queueOffset } = record;
    messages.push({
      queueId,
      queueOffset,
      lease: readInt64(body, at),
      attempt: readInt32(body, at + 8),
      record,
    });
    recordAt += record.totalSize;
  }
  if (recordAt !== body.length)
    throw new ProtocolError('BODY_INVALID', 'the response does not contain as many messages as it says');
  return messages;
}
