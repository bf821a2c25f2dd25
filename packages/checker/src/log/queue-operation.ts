import { isObject } from '@ledgermq/platform';
import { type Operation, type Outcome, invalidValue } from '../history/operation.ts';
import { isCount } from '../history/record.ts';
import { parsePlacedIds, type PlacedId } from '../history/final-log.ts';
import { copyId, isFilledByBrokers } from '../history/queue-name.ts';

/** The sequence number of a producer that guarantees order. */
export interface Sequence {
  readonly producer: string;
  readonly seq: number;
  /** Whether messages with an unknown outcome are in order too. */
  readonly strict: boolean;
}

/**
 * `send`: invoked with `[queue, id, null]`, completed with `[queue, id, offset]`. The id can be determined from the content
 * of the message. Operations with the same id are attempts of one send, also in different queues, unless a fourth item
 * `{send}` names their send, which distinguishes equal messages that were sent on purpose. A fourth item `{producer, seq}`
 * guarantees order, also over retries; `{key, seq}` guarantees it for acknowledged messages. With the queue null, the client
 * chooses it: see `UnplacedSend`.
 */
export interface SendOperation {
  readonly operation: Operation;
  readonly id: string;
  /** What it means for the log: `ok` must be in it, `fail` must not, `info` may be. */
  readonly effect: Outcome;
  /** -1 if it was not acknowledged. */
  readonly offset: number;
  readonly sequence: Sequence | null;
  /** Null if it was not named. */
  readonly send: string | null;
}

/**
 * Completed reads of a queue.
 *
 * - `pull`: `{queue, from}` -> `{queue, from, entries, highWatermark?, next?, strong?}`: everything from an offset on.
 * - `poll`: `{queue}` -> `{queue, entries}`: the next messages of a consumer.
 * - `max-offset`: `{queue}` -> `{queue, offset, strong?}`: the end of the queue.
 * - `seek`: `{queue}`: the consumer's position no longer follows its last poll.
 * - `deliver`: one message passed to a listener; see `parseDelivery`.
 *
 * `highWatermark` and `offset` are exclusive ends: the offset of the next message. A read is strong, so it must reflect
 * everything acknowledged before, unless it has `strong: false`.
 */
export interface ReadOperation {
  readonly operation: Operation;
  readonly kind: 'pull' | 'poll' | 'max-offset' | 'seek' | 'deliver';
  /** -1 if no offset was requested. */
  readonly from: number;
  readonly entries: readonly PlacedId[];
  /** Reported exclusive end of the queue; -1 if unknown. */
  readonly end: number;
  /** Reported next offset; -1 if unknown. */
  readonly next: number;
  readonly strong: boolean;
}

type ParsedOperation =
  | { readonly queue: string; readonly send: SendOperation; readonly read?: undefined }
  | { readonly queue: string; readonly send?: undefined; readonly read: ReadOperation };

/**
 * A send or read with its queue; null for all other operations.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function parseQueueOperation(operation: Operation): ParsedOperation | null {
  if (operation.f === 'send') return parseSend(operation);
  if (operation.f === 'deliver') return parseDeliveryRead(operation);
  return isRead(operation.f) ? parseRead(operation, operation.f) : null;
}

function isRead(f: string): f is Exclude<ReadOperation['kind'], 'deliver'> {
  return f === 'pull' || f === 'poll' || f === 'max-offset' || f === 'seek';
}

function parseSend(operation: Operation): { readonly queue: string; readonly send: SendOperation } {
  const [queue, id, , claimed] = asArray(operation.input, operation);
  if (typeof queue !== 'string' || typeof id !== 'string') throw invalidValue(operation, '[queue, id, null]');
  let offset = -1;
  if (operation.outcome === 'ok') {
    const [answeredQueue, answeredId, answered] = asArray(operation.output, operation);
    if (answeredQueue !== queue || answeredId !== id || !isCount(answered))
      throw invalidValue(operation, '[queue, id, offset] of the same queue and id');
    offset = answered;
  }
  return {
    queue,
    send: { operation, id, effect: operation.outcome, offset, ...parseClaims(claimed, operation) },
  };
}

/** The fourth item of a send. */
export function parseClaims(value: unknown, operation: Operation): Pick<SendOperation, 'sequence' | 'send'> {
  if (value === undefined || value === null) return { sequence: null, send: null };
  const { producer, key, seq, send } = value as Record<string, unknown>;
  if (typeof producer === 'string' && isCount(seq))
    return { sequence: { producer, seq, strict: true }, send: null };
  if (typeof key === 'string' && isCount(seq))
    return { sequence: { producer: key, seq, strict: false }, send: null };
  if (typeof send === 'string') return { sequence: null, send };
  throw invalidValue(operation, 'a fourth item {producer, seq}, {key, seq} or {send}');
}

function parseRead(
  operation: Operation,
  kind: ReadOperation['kind'],
): { readonly queue: string; readonly read: ReadOperation } {
  const asked = asObject(operation.input, operation);
  const { queue, from } = asked;
  if (typeof queue !== 'string' || (kind === 'pull' && !isCount(from)))
    throw invalidValue(operation, kind === 'pull' ? '{queue, from}' : '{queue}');
  const answer = operation.outcome === 'ok' && kind !== 'seek' ? asObject(operation.output, operation) : {};
  const told = kind === 'max-offset' ? answer['offset'] : answer['highWatermark'];
  if (operation.outcome === 'ok' && kind === 'max-offset' && !isCount(told))
    throw invalidValue(operation, '{queue, offset}');
  return {
    queue,
    read: {
      operation,
      kind,
      from: kind === 'pull' && isCount(from) ? from : -1,
      entries: answer['entries'] === undefined ? [] : parsePlacedIds(answer['entries'], operation.invoked),
      end: offsetOrNone(told, operation),
      next: offsetOrNone(answer['next'], operation),
      strong: kind !== 'poll' && kind !== 'seek' && answer['strong'] !== false,
    },
  };
}

function offsetOrNone(value: unknown, operation: Operation): number {
  if (value === undefined || value === null) return -1;
  if (isCount(value)) return value;
  throw invalidValue(operation, 'offsets that are whole numbers from 0');
}

function asArray(value: unknown, operation: Operation): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw invalidValue(operation, 'a list');
}

function asObject(value: unknown, operation: Operation): Readonly<Record<string, unknown>> {
  if (isObject(value)) return value;
  throw invalidValue(operation, 'an object');
}

/** The group of a delivery is ignored here: the delivery only shows which message is at an offset. */
function parseDeliveryRead(operation: Operation): { readonly queue: string; readonly read: ReadOperation } {
  const { queue, offset, id } = asObject(operation.input, operation);
  if (typeof queue !== 'string' || typeof id !== 'string' || !isCount(offset))
    throw invalidValue(operation, '{group, client, queue, offset, id, times}');
  const seen = isFilledByBrokers(queue) ? copyId(id, offset) : id;
  return {
    queue,
    read: {
      operation,
      kind: 'deliver',
      from: -1,
      entries: [[offset, seen]],
      end: -1,
      next: -1,
      strong: false,
    },
  };
}
