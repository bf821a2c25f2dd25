import { Buffer } from 'node:buffer';
import {
  DeadLetterResend,
  MessageProperty,
  PROPERTIES_BYTES_MAX,
  PropertyPairs,
  TOPIC_LENGTH_MAX,
  type PropertyChanges,
} from '@ledgermq/protocol';

/** Size of a message id with IPv6 addresses, the longest kind. */
const MESSAGE_ID_BYTES_MAX = 56;
const INT_BYTES_MAX = 11;
const LONG_BYTES_MAX = 16;
const SEPARATORS_BYTES = 2;

/**
 * Properties that brokers, consumers and tools add to a message on its way, with the maximum size of their values. Together they
 * must fit into the room that `SENT_PROPERTIES_BYTES_MAX` leaves.
 */
const ADDED_LATER: readonly (readonly [name: string, valueBytesMax: number])[] = [
  [MessageProperty.RETRY_TOPIC, TOPIC_LENGTH_MAX],
  [MessageProperty.ORIGIN_MESSAGE_ID, MESSAGE_ID_BYTES_MAX],
  [MessageProperty.WAIT_STORE_MSG_OK, 'false'.length],
  [MessageProperty.DELAY_TIME_LEVEL, INT_BYTES_MAX],
  [MessageProperty.RECONSUME_TIME, INT_BYTES_MAX],
  [MessageProperty.MAX_RECONSUME_TIMES, INT_BYTES_MAX],
  [MessageProperty.REAL_TOPIC, TOPIC_LENGTH_MAX],
  [MessageProperty.REAL_QUEUE_ID, INT_BYTES_MAX],
  [MessageProperty.TIMER_OUT_MS, LONG_BYTES_MAX],
  [MessageProperty.TIMER_ENQUEUE_MS, LONG_BYTES_MAX],
  [MessageProperty.TIMER_DEQUEUE_MS, LONG_BYTES_MAX],
  [MessageProperty.TRANSACTION_CHECK_TIMES, INT_BYTES_MAX],
  [MessageProperty.DLQ_ORIGIN_TOPIC, TOPIC_LENGTH_MAX],
  [MessageProperty.DLQ_ORIGIN_MESSAGE_ID, MESSAGE_ID_BYTES_MAX],
  [DeadLetterResend.LETTER_ID, MESSAGE_ID_BYTES_MAX],
  [DeadLetterResend.CORRECTED, 'true'.length],
  [MessageProperty.MIN_OFFSET, LONG_BYTES_MAX],
  [MessageProperty.MAX_OFFSET, LONG_BYTES_MAX],
  [MessageProperty.CONSUME_START_TIMESTAMP, LONG_BYTES_MAX],
];

/** The room for each pair of `ADDED_LATER`, bytes. */
export const RESERVED_BYTES: ReadonlyMap<string, number> = new Map(
  ADDED_LATER.map(([name, valueBytesMax]) => [name, name.length + valueBytesMax + SEPARATORS_BYTES]),
);

/**
 * Maximum size of the properties of a sent message; see `ownPropertyBytes`. It must never be lowered, because consumers send
 * stored messages again.
 */
export const SENT_PROPERTIES_BYTES_MAX = 31_598;

/** Contains the number of properties that were removed from a message for lack of room. */
const PROPERTIES_DROPPED = 'PROPERTIES_DROPPED';
const DROPPED_BYTES_MAX: number = PROPERTIES_DROPPED.length + INT_BYTES_MAX + SEPARATORS_BYTES;

/** Removed first if there is not enough room: copies of other properties, and those that no consumer needs. */
const EXPENDABLE: readonly string[] = [
  MessageProperty.DLQ_ORIGIN_MESSAGE_ID,
  MessageProperty.DLQ_ORIGIN_TOPIC,
  MessageProperty.WAIT_STORE_MSG_OK,
  MessageProperty.TRACE_SWITCH,
  MessageProperty.MSG_REGION,
  MessageProperty.CLUSTER,
];
/** Needed to move a message and to find it. Removed last, which happens only if they alone exceed the limit. */
const NEEDED: ReadonlySet<string> = new Set([
  ...RESERVED_BYTES.keys(),
  MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  MessageProperty.PRODUCER_GROUP,
]);

/**
 * The size of properties that counts against `SENT_PROPERTIES_BYTES_MAX`: without those for which room is reserved, so that a
 * received message can be sent again. Bytes that are not UTF-8 count as the replacement characters that a consumer would send.
 */
export function ownPropertyBytes(encoded: string | Buffer): number {
  const reserved = new Map(RESERVED_BYTES);
  const text = encoded.toString();
  let own = Buffer.byteLength(text);
  for (const [name, bytes] of new PropertyPairs(text).sizes()) {
    own -= Math.min(bytes, reserved.get(name) ?? 0);
    reserved.delete(name);
  }
  return own;
}

/**
 * The only way in which the properties of an accepted message are changed. It never fails, the result always fits into a record,
 * and the other properties keep their bytes.
 */
export function rewriteProperties(encoded: string | Buffer, changes: PropertyChanges): Buffer {
  const pairs = new PropertyPairs(encoded).change(changes);
  for (const name of EXPENDABLE) {
    if (pairs.bytes <= PROPERTIES_BYTES_MAX) return pairs.encode();
    pairs.change([[name, null]]);
  }
  if (pairs.bytes > PROPERTIES_BYTES_MAX) dropLargest(pairs);
  return pairs.encode();
}

/**
 * Messages stored by earlier versions may have no room for more properties. If such a message could not be stored again, it
 * would wait or be delivered forever. Therefore as few properties as possible are removed, always complete ones, because a
 * truncated value would be wrong.
 */
function dropLargest(pairs: PropertyPairs): void {
  const sizes = pairs.sizes();
  // Of several pairs with one name only the last one counts.
  const last = new Map(sizes.map(([name], index) => [name, index]));
  const candidates = sizes
    .map(([name, bytes], index) => ({ index, bytes, needed: NEEDED.has(name) && last.get(name) === index }))
    .sort((a, b) => Number(a.needed) - Number(b.needed) || b.bytes - a.bytes);
  const dropped = new Set<number>();
  let excess = pairs.bytes + DROPPED_BYTES_MAX - PROPERTIES_BYTES_MAX;
  for (const { index, bytes } of candidates) {
    if (excess <= 0) break;
    dropped.add(index);
    excess -= bytes;
  }
  pairs.remove((_, index) => dropped.has(index)).change([[PROPERTIES_DROPPED, String(dropped.size)]]);
}
