import { Buffer } from 'node:buffer';
import { ProtocolError } from '../errors.ts';

/** Property names defined by RocketMQ. User properties are in the same map. */
export const MessageProperty = {
  KEYS: 'KEYS',
  TAGS: 'TAGS',
  WAIT_STORE_MSG_OK: 'WAIT',
  DELAY_TIME_LEVEL: 'DELAY',
  RETRY_TOPIC: 'RETRY_TOPIC',
  REAL_TOPIC: 'REAL_TOPIC',
  REAL_QUEUE_ID: 'REAL_QID',
  TRANSACTION_PREPARED: 'TRAN_MSG',
  PRODUCER_GROUP: 'PGROUP',
  MIN_OFFSET: 'MIN_OFFSET',
  MAX_OFFSET: 'MAX_OFFSET',
  BUYER_ID: 'BUYER_ID',
  ORIGIN_MESSAGE_ID: 'ORIGIN_MESSAGE_ID',
  TRANSFER_FLAG: 'TRANSFER_FLAG',
  CORRECTION_FLAG: 'CORRECTION_FLAG',
  MQ2_FLAG: 'MQ2_FLAG',
  RECONSUME_TIME: 'RECONSUME_TIME',
  MSG_REGION: 'MSG_REGION',
  TRACE_SWITCH: 'TRACE_ON',
  UNIQ_CLIENT_MESSAGE_ID_KEYIDX: 'UNIQ_KEY',
  EXTEND_UNIQ_INFO: 'EXTEND_UNIQ_INFO',
  MAX_RECONSUME_TIMES: 'MAX_RECONSUME_TIMES',
  CONSUME_START_TIMESTAMP: 'CONSUME_START_TIME',
  INNER_NUM: 'INNER_NUM',
  INNER_BASE: 'INNER_BASE',
  DUP_INFO: 'DUP_INFO',
  CHECK_IMMUNITY_TIME_IN_SECONDS: 'CHECK_IMMUNITY_TIME_IN_SECONDS',
  TRANSACTION_PREPARED_QUEUE_OFFSET: 'TRAN_PREPARED_QUEUE_OFFSET',
  TRANSACTION_ID: '__transactionId__',
  TRANSACTION_CHECK_TIMES: 'TRANSACTION_CHECK_TIMES',
  INSTANCE_ID: 'INSTANCE_ID',
  CORRELATION_ID: 'CORRELATION_ID',
  MESSAGE_REPLY_TO_CLIENT: 'REPLY_TO_CLIENT',
  MESSAGE_TTL: 'TTL',
  REPLY_MESSAGE_ARRIVE_TIME: 'ARRIVE_TIME',
  PUSH_REPLY_TIME: 'PUSH_REPLY_TIME',
  CLUSTER: 'CLUSTER',
  MESSAGE_TYPE: 'MSG_TYPE',
  POP_CK: 'POP_CK',
  POP_CK_OFFSET: 'POP_CK_OFFSET',
  FIRST_POP_TIME: '1ST_POP_TIME',
  SHARDING_KEY: '__SHARDINGKEY',
  FORWARD_QUEUE_ID: 'PROPERTY_FORWARD_QUEUE_ID',
  REDIRECT: 'REDIRECT',
  INNER_MULTI_DISPATCH: 'INNER_MULTI_DISPATCH',
  INNER_MULTI_QUEUE_OFFSET: 'INNER_MULTI_QUEUE_OFFSET',
  TRACE_CONTEXT: 'TRACE_CONTEXT',
  TIMER_DELAY_SEC: 'TIMER_DELAY_SEC',
  TIMER_DELIVER_MS: 'TIMER_DELIVER_MS',
  TIMER_DELAY_MS: 'TIMER_DELAY_MS',
  TIMER_IN_MS: 'TIMER_IN_MS',
  TIMER_OUT_MS: 'TIMER_OUT_MS',
  TIMER_ENQUEUE_MS: 'TIMER_ENQUEUE_MS',
  TIMER_DEQUEUE_MS: 'TIMER_DEQUEUE_MS',
  TIMER_ROLL_TIMES: 'TIMER_ROLL_TIMES',
  TIMER_DEL_UNIQKEY: 'TIMER_DEL_UNIQKEY',
  TIMER_DELAY_LEVEL: 'TIMER_DELAY_LEVEL',
  CRC32: '__CRC32#',
  BORN_HOST: '__BORNHOST',
  BORN_TIMESTAMP: 'BORN_TIMESTAMP',
  DLQ_ORIGIN_TOPIC: 'DLQ_ORIGIN_TOPIC',
  DLQ_ORIGIN_MESSAGE_ID: 'DLQ_ORIGIN_MESSAGE_ID',
} as const;

/** Properties with this prefix are never sent. */
export const TRANSIENT_PROPERTY_PREFIX = '__RMQ.TRANSIENT.';

/** Bits of the sysFlag of a message. */
export const SysFlag = {
  COMPRESSED: 0x1,
  MULTI_TAGS: 0x2,
  /** Mask of the two transaction bits; zero for an ordinary message. */
  TRANSACTION_MASK: 0xc,
  TRANSACTION_PREPARED: 0x4,
  TRANSACTION_COMMIT: 0x8,
  TRANSACTION_ROLLBACK: 0xc,
  BORN_HOST_V6: 0x10,
  STORE_HOST_V6: 0x20,
  NEED_UNWRAP: 0x40,
  INNER_BATCH: 0x80,
  /** Mask of the compression type; zero with COMPRESSED set means zlib. */
  COMPRESSION_MASK: 0x700,
  COMPRESSION_LZ4: 0x100,
  COMPRESSION_ZSTD: 0x200,
  COMPRESSION_ZLIB: 0x300,
  /**
   * LedgerMQ only: the client creates a new UNIQ_KEY for each call of `send` and uses it for all attempts of that call, so
   * that the key alone identifies the send. A client that forwards a received message must not copy this flag.
   */
  UNIQ_KEY_PER_SEND: 0x10000,
  /**
   * LedgerMQ only: like `UNIQ_KEY_PER_SEND`, but another client may create the same key. A send is a retry whenever an equal
   * message of the same address is in the deduplication window. The gateway sets it for gRPC clients.
   */
  UNIQ_KEY_PER_CLIENT: 0x20000,
  /** LedgerMQ only: the client has hashed the sharding key to choose the queue, and follows a broker that names other queues. */
  QUEUE_BY_KEY: 0x40000,
  /** LedgerMQ only: the application has chosen the queue, whatever the sharding key or the priorities of the topic. */
  QUEUE_BY_CALLER: 0x80000,
  /** LedgerMQ only: the send is to be refused if its topic would ignore its priority or its deduplication key. */
  NEEDS_FEATURES: 0x100000,
} as const;

/** Maximum size of encoded properties, whose length is an int16. */
export const PROPERTIES_BYTES_MAX = 32_767;
export const TOPIC_LENGTH_MAX = 127;
/** Maximum size of a stored topic name: retry topics contain a whole group name. */
export const STORED_TOPIC_BYTES_MAX = 255;
/**
 * Limits the name of a retry topic to the maximum length of any topic. Records with longer topics use another layout, which
 * clients before 5.x and the Go client cannot read.
 */
export const GROUP_LENGTH_MAX = 120;

/** Encoded properties are a sequence of: name, NAME_END, value, VALUE_END. */
export const NAME_END = '\u0001';
export const VALUE_END = '\u0002';
export const NAME_END_BYTE = 0x01;
export const VALUE_END_BYTE = 0x02;

/**
 * Decodes `name 0x01 value 0x02 ...`.
 *
 * Like in Java, a pair without name, value or separator is skipped, the last 0x02 is optional, and the last value of a
 * duplicate name is used.
 */
export function decodeProperties(encoded: string | Buffer): Map<string, string> {
  const text = typeof encoded === 'string' ? encoded : encoded.toString('utf8');
  const properties = new Map<string, string>();
  let at = 0;
  let nameEnd = -1;
  while (at < text.length) {
    let end = text.indexOf(VALUE_END, at);
    if (end < 0) end = text.length;
    // Searched again only after it was passed, which avoids quadratic time for a string without separators.
    if (nameEnd < at) nameEnd = text.indexOf(NAME_END, at);
    if (nameEnd < 0) break;
    if (nameEnd > at && nameEnd < end - 1)
      properties.set(text.slice(at, nameEnd), text.slice(nameEnd + 1, end));
    at = end + 1;
  }
  return properties;
}

/**
 * Encodes properties in the order of the map; each pair ends with 0x02. Empty values are omitted, because decoders ignore
 * them.
 *
 * Throws PROPERTIES_INVALID for an empty name, a name or value with a separator, and a result of more than
 * PROPERTIES_BYTES_MAX bytes.
 */
export function encodeProperties(properties: ReadonlyMap<string, string>): string {
  let text = '';
  for (const [name, value] of properties) {
    if (name === '' || hasSeparator(name)) {
      throw new ProtocolError('PROPERTIES_INVALID', 'A property name is empty or contains a separator.', {
        field: name,
      });
    }
    if (hasSeparator(value)) {
      throw new ProtocolError('PROPERTIES_INVALID', `The property ${name} contains a separator.`, {
        field: name,
      });
    }
    if (value !== '') text += name + NAME_END + value + VALUE_END;
  }
  const bytes = Buffer.byteLength(text);
  if (bytes > PROPERTIES_BYTES_MAX) {
    throw new ProtocolError(
      'PROPERTIES_INVALID',
      `Properties of ${bytes} bytes exceed the limit of ${PROPERTIES_BYTES_MAX}.`,
    );
  }
  return text;
}

function hasSeparator(text: string): boolean {
  return text.includes(NAME_END) || text.includes(VALUE_END);
}

/** Java's String.hashCode: over UTF-16 code units, as a signed int32. */
export function javaStringHash(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i += 1) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return hash;
}

/** The hash by which brokers filter tags; 0 without tags. */
export function tagsCode(tags: string | null | undefined): number {
  return tags === null || tags === undefined ? 0 : javaStringHash(tags);
}

/** `tagsCode` of UTF-8 bytes in a record; creates no string for ASCII. */
export function tagsCodeOfBytes(source: Buffer, at: number, bytes: number): number {
  let hash = 0;
  const end = at + bytes;
  for (let i = at; i < end; i += 1) {
    const byte = source[i] ?? 0;
    if (byte > 0x7f) return javaStringHash(source.toString('utf8', at, end));
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  return hash;
}

const NAME_PATTERN = /^[%|a-zA-Z0-9_-]+$/;

/** The last valid name: most messages of a process go to few topics. */
let validTopic = '';

/** Throws TOPIC_INVALID if the name does not have 1 to 127 of the characters that RocketMQ allows. */
export function validateTopic(name: string): void {
  if (name === validTopic && name !== '') return;
  if (name.length > TOPIC_LENGTH_MAX) {
    throw new ProtocolError('TOPIC_INVALID', `A topic name is longer than ${TOPIC_LENGTH_MAX} characters.`);
  }
  if (!NAME_PATTERN.test(name)) {
    throw new ProtocolError(
      'TOPIC_INVALID',
      'A topic name may contain only letters, digits, %, |, - and _, and must not be empty.',
    );
  }
  validTopic = name;
}

/** Throws GROUP_INVALID if the name does not have 1 to 120 of the characters that RocketMQ allows. */
export function validateGroup(name: string): void {
  if (name.length > GROUP_LENGTH_MAX) {
    throw new ProtocolError('GROUP_INVALID', `A group name is longer than ${GROUP_LENGTH_MAX} characters.`);
  }
  if (!NAME_PATTERN.test(name)) {
    throw new ProtocolError(
      'GROUP_INVALID',
      'A group name may contain only letters, digits, %, |, - and _, and must not be empty.',
    );
  }
}
