import {
  deduplicationKeyFault,
  JobProperty,
  MessageProperty,
  priorityIn,
  PROPERTIES_BYTES_MAX,
  SysFlag,
  validateTopic,
  type MessageQueue,
} from '@ledgermq/protocol';
import { types } from 'node:util';
import { deflateSync } from 'node:zlib';
import { asError, MQClientException } from '../errors.ts';
import type { Names } from '../options/option-names.ts';

/** The fields of a message other than its topic and body. */
export interface MessageDetails {
  /**
   * A single tag, by which consumers can filter. It should not contain `||` or `*`, which separate tags and select all. Default:
   * none.
   */
  readonly tags?: string | undefined;
  /** Keys by which the message can be looked up. A space separates two keys, so a key in a list must have none. Default: none. */
  readonly keys?: string | readonly string[] | undefined;
  /**
   * Application-defined strings. Empty values, the characters U+0001 and U+0002, and names that the protocol uses, such as
   * `RETRY_TOPIC`, are rejected. Default: none.
   */
  readonly properties?: Readonly<Record<string, string>> | undefined;
  /**
   * The queue in which the message is stored. Default: the queue for its `shardingKey`, or else all queues in
   * turn.
   */
  readonly messageQueue?: MessageQueue | undefined;
  /**
   * The key for ordering, such as the id of an order. Messages with equal sharding keys go to the same queue
   * unless the call selects one, and are stored in the order of the calls. To process them in that order,
   * subscribe with `order: 'key'`. Default: none.
   */
  readonly shardingKey?: string | undefined;
  /**
   * Workers get messages of a higher priority first. From 0; a number above the highest level of the topic counts as that level. The topic
   * needs `priorityLevels`, and the message must have no sharding key. Default 0.
   */
  readonly priority?: number | undefined;
  /**
   * The key by which the topic recognises duplicates. Within its `deduplicationWindow`, the topic stores only
   * the first message with this key. A later send succeeds with `duplicate: true`, and with the queue and
   * offset of the first message. A key has up to 1024 bytes, and a message in a transaction cannot have one.
   * Default: none.
   */
  readonly deduplicationKey?: string | undefined;
  /** A 32-bit integer for the application's own use. Default 0. */
  readonly flag?: number | undefined;
  /** Delivers the message after the delay of this level in the nodes' setting `messageDelayLevel`, from 1. Default: at once. */
  readonly delayTimeLevel?: number | undefined;
  /**
   * Delivers the message after this time, ms. Nodes accept up to 40 days by default (`timerMaxDelaySec`).
   * Default: at once.
   */
  readonly delayTimeMs?: number | undefined;
  /** Delivers the message at this time, ms since 1970. Default: at once. */
  readonly deliverTimeMs?: number | undefined;
}

/** A message as passed to `send`. */
export interface MessageInit extends MessageDetails {
  /**
   * The name of the topic. If it does not exist, the send creates it, provided that the brokers allow that. A
   * message with a `priority` or a `deduplicationKey` never creates its topic.
   */
  readonly topic: string;
  /** The content, from one byte up to `maxMessageSize`. A string is encoded as UTF-8. Bytes are copied at the call. */
  readonly body: Buffer | Uint8Array | string;
}

/** A message as passed to `send` with a typed topic. */
export interface ValueInit<T> extends MessageDetails {
  /** The content, which the codec of the topic encodes as the body. */
  readonly value: T;
}

/** The fields of a message. `refuseForeignFields` judges any others. */
export const MESSAGE_NAMES: Names<MessageInit> = {
  topic: true,
  body: true,
  tags: true,
  keys: true,
  properties: true,
  messageQueue: true,
  shardingKey: true,
  priority: true,
  deduplicationKey: true,
  flag: true,
  delayTimeLevel: true,
  delayTimeMs: true,
  deliverTimeMs: true,
};

/** An encoded message. Encoded only once, regardless of the number of attempts. */
export interface OutgoingMessage {
  readonly topic: string;
  readonly body: Buffer;
  /** Encoded properties, including UNIQ_KEY. */
  readonly properties: string;
  readonly uniqKey: string;
  readonly flag: number;
  readonly sysFlag: number;
  readonly bornTimestamp: number;
  /** Whether it has a deduplication key. */
  readonly deduplicated?: boolean;
  /** Whether it has a key as a plain property, which only a topic with a window looks at. */
  readonly hasKeyProperty?: boolean;
  /** Brokers accept delayed messages only one by one. */
  readonly delayed: boolean;
}

/** The fields that the protocol adds to special kinds of messages. */
export interface ProtocolMarks {
  /** `SysFlag` bits. */
  readonly sysFlag: number;
  readonly properties: Readonly<Record<string, string>>;
  /** In place of a new id; see `sendWithId`. */
  readonly msgId?: string;
}

export interface EncodeOptions {
  readonly maxMessageSize: number;
  /** Bodies longer than this are compressed; 0 = never. */
  readonly compressOver: number;
}

/** The default of `maxMessageSize`, as in RocketMQ. */
export const MAX_MESSAGE_SIZE = 4_194_304;
const UNIQ_KEY_CHARS = 32;
/** No broker stores a larger body, and consumers do not decompress one. */
const BODY_BYTES_MAX = 31 * 1024 * 1024;
const ZLIB_LEVEL = 5;
const SAMPLE_BYTES = 16_384;
/** Maximum UTF-8 size of a UTF-16 code unit; avoids measuring short properties. */
const UTF8_BYTES_MAX = 3;
/** Names used by the protocol; a user property with such a name would be misinterpreted. */
const RESERVED: ReadonlySet<string> = new Set<string>(Object.values(MessageProperty));

/**
 * Validates and encodes a message. The caller passes a new UNIQ_KEY, which is used for all attempts: the message declares
 * that its key alone identifies the send.
 *
 * @throws MQClientException ERR_MQ_BAD_MESSAGE.
 */
export function encodeMessage(
  message: MessageInit,
  uniqKey: string,
  now: number,
  options: EncodeOptions,
  marks: ProtocolMarks | null = null,
  hasSelector: boolean = false,
): OutgoingMessage {
  try {
    validateTopic(message.topic);
  } catch (error) {
    throw badMessage(asError(error).message);
  }
  let body = toBuffer(message.body);
  if (body.length === 0) throw badMessage('the body is empty');
  const bytesMax = Math.min(options.maxMessageSize, BODY_BYTES_MAX);
  if (body.length > bytesMax) throw badMessage(`the body has ${body.length} bytes, more than ${bytesMax}`);
  const flag = message.flag ?? 0;
  if ((flag | 0) !== flag) throw badMessage(`the flag ${flag} is not a whole number of 32 bits`);
  let sysFlag: number = SysFlag.UNIQ_KEY_PER_SEND;
  if (hasSelector || message.messageQueue !== undefined) sysFlag |= SysFlag.QUEUE_BY_CALLER;
  else if (message.shardingKey !== undefined) sysFlag |= SysFlag.QUEUE_BY_KEY;
  const features = encodeFeatures(message);
  if (features !== '') sysFlag |= SysFlag.NEEDS_FEATURES;
  if (options.compressOver > 0 && body.length > options.compressOver && mayShrink(body)) {
    const compressed = deflateSync(body, { level: ZLIB_LEVEL });
    // Random bytes grow, and could exceed the broker's limit.
    if (compressed.length < body.length) {
      body = compressed;
      sysFlag |= SysFlag.COMPRESSED;
    }
  }
  // The application may use its buffer again while the message waits. A string and a compressed body are in new memory already.
  if (typeof message.body !== 'string' && (sysFlag & SysFlag.COMPRESSED) === 0 && !copies.delete(body))
    body = Buffer.from(body);
  const delay = encodeDelay(message);
  let properties = encodeMessageProperties(message, uniqKey) + features + delay;
  if (marks !== null) {
    sysFlag |= marks.sysFlag;
    for (const [name, value] of Object.entries(marks.properties)) properties += property(name, value);
  }
  if (
    properties.length * UTF8_BYTES_MAX > PROPERTIES_BYTES_MAX &&
    Buffer.byteLength(properties) > PROPERTIES_BYTES_MAX
  ) {
    throw badMessage(`the properties have more than ${PROPERTIES_BYTES_MAX} bytes`);
  }
  return {
    topic: message.topic,
    body,
    properties,
    uniqKey,
    flag,
    sysFlag,
    bornTimestamp: now,
    deduplicated: message.deduplicationKey !== undefined,
    hasKeyProperty: message.properties?.[JobProperty.DEDUPLICATION_KEY] !== undefined,
    delayed: delay !== '',
  };
}

/** Why a producer with default options would refuse a message; null if it would send it. */
export function messageFault(message: MessageInit): string | null {
  try {
    encodeMessage(message, '0'.repeat(UNIQ_KEY_CHARS), 0, {
      maxMessageSize: MAX_MESSAGE_SIZE,
      compressOver: 0,
    });
    return null;
  } catch (error) {
    return asError(error).message;
  }
}

/** The results of `copyBody` that no message has been encoded with yet. */
const copies: WeakSet<Buffer> = new WeakSet();

/** Copies the body of a message that is encoded later. `encodeMessage` takes the copy over, and makes no second one. */
export function copyBody(body: Uint8Array): Buffer {
  const copy = Buffer.from(body);
  copies.add(copy);
  return copy;
}

function toBuffer(body: Buffer | Uint8Array | string): Buffer {
  if (typeof body === 'string') return Buffer.from(body);
  if (Buffer.isBuffer(body)) return body;
  if (types.isUint8Array(body)) return Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  throw badMessage('the body must be a Buffer, Uint8Array or string');
}

function encodeMessageProperties(message: MessageInit, uniqKey: string): string {
  let encoded = encodeIdProperties(uniqKey);
  if (message.tags !== undefined && message.tags !== '') encoded += property('TAGS', message.tags);
  if (message.keys !== undefined && message.keys.length > 0) {
    const spaced =
      typeof message.keys === 'string' ? undefined : message.keys.find((key) => key.includes(' '));
    if (spaced !== undefined)
      throw badMessage(
        `the key "${spaced}" contains a space, which separates keys; write encodeURIComponent(key)`,
      );
    encoded += property('KEYS', typeof message.keys === 'string' ? message.keys : message.keys.join(' '));
  }
  if (message.shardingKey !== undefined) encoded += property('__SHARDINGKEY', message.shardingKey);
  if (message.properties !== undefined) {
    for (const [name, value] of Object.entries(message.properties)) {
      if (name === '' || RESERVED.has(name)) throw badMessage(`the property name "${name}" is reserved`);
      if (value === '') throw badMessage(`the property ${name} is empty, which the protocol does not allow`);
      encoded += property(name, value);
    }
  }
  return encoded;
}

/** The length of the properties of a message that has only an id, without the id. */
const ID_PROPERTIES_LENGTH: number = encodeIdProperties('').length;

function encodeIdProperties(uniqKey: string): string {
  return `UNIQ_KEY\u0001${uniqKey}\u0002WAIT\u0001true\u0002`;
}

/** The properties as a JSON text. Most messages have only an id, which needs no escaping. */
export function propertiesJson({ properties, uniqKey }: OutgoingMessage): string {
  return properties.length === uniqKey.length + ID_PROPERTIES_LENGTH
    ? `"UNIQ_KEY\\u0001${uniqKey}\\u0002WAIT\\u0001true\\u0002"`
    : JSON.stringify(properties);
}

/** Compressing blocks the event loop, and longest for data that is already compressed. So a large body is judged by its middle. */
function mayShrink(body: Buffer): boolean {
  if (body.length < 16 * SAMPLE_BYTES) return true;
  const sample = body.subarray(body.length >>> 1, (body.length >>> 1) + SAMPLE_BYTES);
  return deflateSync(sample, { level: ZLIB_LEVEL }).length < SAMPLE_BYTES;
}

/** The properties that take effect only in a topic that is set up for them. */
function encodeFeatures(message: MessageInit): string {
  const { priority, deduplicationKey, properties } = message;
  if (priority === undefined && deduplicationKey === undefined) return '';
  if (priority !== undefined && properties?.[JobProperty.PRIORITY] !== undefined)
    throw badMessage(`a message cannot have both a priority and the property ${JobProperty.PRIORITY}`);
  if (deduplicationKey !== undefined && properties?.[JobProperty.DEDUPLICATION_KEY] !== undefined)
    throw badMessage(
      `a message cannot have both a deduplicationKey and the property ${JobProperty.DEDUPLICATION_KEY}`,
    );
  return encodePriority(message) + encodeDeduplicationKey(message);
}

function encodeDeduplicationKey({ deduplicationKey: key }: MessageInit): string {
  if (key === undefined) return '';
  const fault = typeof key === 'string' ? deduplicationKeyFault(key) : 'a deduplication key must be a string';
  if (fault !== null) throw badMessage(fault);
  return property(JobProperty.DEDUPLICATION_KEY, key);
}

function encodePriority({ priority, shardingKey }: MessageInit): string {
  if (priority === undefined) return '';
  if (typeof priority !== 'number' || priorityIn(String(priority)) === null)
    throw badMessage(`the priority ${priority} is not a whole number from 0`);
  if (shardingKey !== undefined) throw badMessage('a priority would reorder the messages of a sharding key');
  return property(JobProperty.PRIORITY, String(priority));
}

/** A time in 1973. Durations and times in seconds are below it. */
const DELIVER_TIME_MS_MIN = 1e11;

/** Empty for a message that is delivered at once. */
function encodeDelay({ delayTimeLevel, delayTimeMs, deliverTimeMs }: MessageInit): string {
  if (delayTimeLevel === undefined && delayTimeMs === undefined && deliverTimeMs === undefined) return '';
  const asked = [
    [MessageProperty.DELAY_TIME_LEVEL, delayTimeLevel],
    [MessageProperty.TIMER_DELAY_MS, delayTimeMs],
    [MessageProperty.TIMER_DELIVER_MS, deliverTimeMs],
  ] as const;
  if (deliverTimeMs !== undefined && deliverTimeMs > 0 && deliverTimeMs < DELIVER_TIME_MS_MIN)
    throw badMessage(
      `deliverTimeMs ${deliverTimeMs} is no time in ms since 1970; write date.getTime(), or delayTimeMs for a duration`,
    );
  let encoded = '';
  for (const [name, value] of asked) {
    if (value === undefined) continue;
    if (encoded !== '') throw badMessage('a message can have only one of its delays');
    if (value < 0) throw badMessage(`the delay ${value} is negative`);
    if (!Number.isSafeInteger(value)) throw badMessage(`the delay ${value} is not a whole number`);
    encoded = property(name, String(value));
  }
  return encoded;
}

const SEPARATORS = /[\u0001\u0002]/;

function property(name: string, value: string): string {
  if (SEPARATORS.test(value) || SEPARATORS.test(name)) {
    throw badMessage(`${name} contains a separator character (U+0001 or U+0002)`);
  }
  return `${name}\u0001${value}\u0002`;
}

export function badMessage(why: string, cause?: unknown): MQClientException {
  return new MQClientException('ERR_MQ_BAD_MESSAGE', why, { outcome: 'rejected', cause });
}
