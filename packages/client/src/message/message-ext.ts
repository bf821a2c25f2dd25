import {
  decodeProperties,
  decompressBody,
  findProperty,
  JobProperty,
  joinHostPort,
  locateRecord,
  MessageProperty,
  priorityIn,
  readRecord,
  recordBornTimestamp,
  recordPhysicalOffset,
  recordQueueId,
  recordQueueOffset,
  recordStoreTimestamp,
  recordSysFlag,
  recordTotalSize,
  SysFlag,
  type RecordParts,
} from '@ledgermq/protocol';
import { MQClientException } from '../errors.ts';
import { keepDecompressed, type Content } from './large-bodies.ts';
import type { Codec } from './topic.ts';

const TAGS: Buffer = Buffer.from('TAGS');
const KEYS: Buffer = Buffer.from('KEYS');
const UNIQ_KEY: Buffer = Buffer.from('UNIQ_KEY');
const SHARDING_KEY: Buffer = Buffer.from(MessageProperty.SHARDING_KEY);
const PRIORITY: Buffer = Buffer.from(JobProperty.PRIORITY);
const DEDUPLICATION_KEY: Buffer = Buffer.from(JobProperty.DEDUPLICATION_KEY);
const SCHEDULE_NAME: Buffer = Buffer.from(JobProperty.SCHEDULE_NAME);
const SCHEDULED_AT: Buffer = Buffer.from(JobProperty.SCHEDULED_AT);
const RETRY_TOPIC: Buffer = Buffer.from('RETRY_TOPIC');
/** Offset of the physical offset in a record. */
const PHYSICAL_OFFSET_AT = 28;
const FLAG_AT = 16;
/** reconsumeTimes, preparedTransactionOffset and the length of the body are between the store host and the body. */
const RECONSUME_TIMES_BEFORE_BODY = 16;

/** Finds the codec of the subscription through which a message arrived; null if it has none. */
export type CodecFinder = (message: MessageExt<unknown>) => Codec<unknown> | null;

/** Counts deliveries that the stored record does not show: to an ordered listener, or under earlier leases. */
export let countRetry: (message: MessageExt<unknown>, count?: number) => void;

/** Drops what a handler has read and may have changed, before the same object is delivered again. */
export let forgetChanges: (message: MessageExt<unknown>) => void;

/** The size of a compressed body after decompression; 0 for any other, and for a damaged one. */
export let decompressedBytes: (message: MessageExt<unknown>) => number;

/**
 * A received message. `T` is the type of its `value`.
 *
 * It is a view on the broker's response, and its fields are decoded on access. Keeping the message
 * keeps that whole response in memory, which can hold many other messages.
 */
export class MessageExt<T = Buffer> {
  static {
    countRetry = (message, count = 1) => {
      message.#retries += count;
    };
    forgetChanges = (message) => {
      message.#content = message.#properties = null;
    };
    decompressedBytes = (message) => {
      if ((message.sysFlag & SysFlag.COMPRESSED) === 0) return 0;
      try {
        return message.#decompressedBytes || message.body.length;
      } catch {
        return 0;
      }
    };
  }

  /** The name of the broker group that stores the message. */
  readonly brokerName: string;
  /** The offset of the message in its queue, from 0. */
  readonly queueOffset: number;
  readonly #source: Buffer;
  readonly #at: number;
  readonly #parts: RecordParts;
  #topic: string | null;
  #content: Content | null = null;
  #decompressedBytes = 0;
  #properties: ReadonlyMap<string, string> | null = null;
  #retries = 0;
  readonly #codecOf: CodecFinder | null;

  /**
   * Consumers create messages; an application does not need this constructor.
   *
   * It decodes the record that begins at the offset `at` of `source`. `topic` is the topic of the queue that
   * the record was read from. It is null for a queue of retries or dead letters, whose messages have their
   * original topic as a property.
   *
   * @throws ProtocolError RECORD_INVALID if the record is incomplete or invalid.
   */
  constructor(
    source: Buffer,
    at: number,
    brokerName: string,
    topic: string | null,
    codecOf: CodecFinder | null = null,
  ) {
    this.#codecOf = codecOf;
    this.#parts = locateRecord(source, at);
    this.#source = source;
    this.#at = at;
    this.#topic = topic;
    this.brokerName = brokerName;
    this.queueOffset = recordQueueOffset(source, at);
  }

  /** The topic to which the message was sent, also if it is now a retry or a dead letter. */
  get topic(): string {
    if (this.#topic === null) {
      const { topicAt, topicBytes } = this.#parts;
      this.#topic =
        this.#property(RETRY_TOPIC) ?? this.#source.toString('utf8', topicAt, topicAt + topicBytes);
    }
    return this.#topic;
  }

  /**
   * The body, decompressed if necessary. A large one may be decompressed again at a later access.
   * It is a copy, so changing it does not change a retry.
   *
   * @throws MQClientException ERR_MQ_BAD_BODY if it cannot be decompressed.
   */
  get body(): Buffer {
    const content = (this.#content ??= { body: null, value: null });
    if (content.body !== null) return content.body;
    const { bodyAt, bodyBytes } = this.#parts;
    const stored = this.#source.subarray(bodyAt, bodyAt + bodyBytes);
    if ((this.sysFlag & SysFlag.COMPRESSED) === 0) return (content.body = Buffer.from(stored));
    const body = (content.body = decompress(stored, this.sysFlag));
    this.#decompressedBytes = body.length;
    keepDecompressed(content, body.length);
    return body;
  }

  /**
   * The decoded value if the subscription is to a typed topic, or else the body.
   *
   * @throws MQClientException ERR_MQ_BAD_BODY if it cannot be decoded. A handler that does not catch it moves the message to the
   *   dead letters.
   */
  get value(): T {
    const content = (this.#content ??= { body: null, value: null });
    content.value ??= { decoded: this.#decode() };
    return content.value.decoded as T;
  }

  /** The tag by which consumers can select messages. */
  get tags(): string | undefined {
    return this.#property(TAGS);
  }

  /** The keys by which the message can be looked up, separated by spaces. */
  get keys(): string | undefined {
    return this.#property(KEYS);
  }

  /**
   * The sharding key with which the message was sent. A subscription with `order: 'key'` processes the
   * messages of one key in sequence.
   */
  get shardingKey(): string | undefined {
    return this.#property(SHARDING_KEY);
  }

  /** The priority with which the message was sent. */
  get priority(): number | undefined {
    return priorityIn(this.#property(PRIORITY)) ?? undefined;
  }

  /** The key by which its topic recognises duplicates. */
  get deduplicationKey(): string | undefined {
    return this.#property(DEDUPLICATION_KEY);
  }

  /**
   * The name of the schedule that has sent the message, and its planned time in ms since 1970. Undefined for
   * other messages.
   */
  get schedule(): { readonly name: string; readonly plannedAt: number } | undefined {
    const name = this.#property(SCHEDULE_NAME);
    return name === undefined ? undefined : { name, plannedAt: Number(this.#property(SCHEDULED_AT)) };
  }

  /** All properties, including those defined by the protocol. */
  get properties(): ReadonlyMap<string, string> {
    if (this.#properties === null) {
      const { propertiesAt, propertiesBytes } = this.#parts;
      this.#properties = decodeProperties(
        this.#source.subarray(propertiesAt, propertiesAt + propertiesBytes),
      );
    }
    return this.#properties;
  }

  /** The id assigned by the producer (UNIQ_KEY), which does not change on redelivery; the broker's id if there is none. */
  get msgId(): string {
    return this.#property(UNIQ_KEY) ?? this.offsetMsgId;
  }

  /**
   * The id that the broker has given this stored copy: its address and the offset in its log, as upper-case
   * hex.
   */
  get offsetMsgId(): string {
    const source = this.#source;
    const end = this.#parts.bodyAt - RECONSUME_TIMES_BEFORE_BODY;
    const hostBytes = (this.sysFlag & SysFlag.STORE_HOST_V6) === 0 ? 8 : 20;
    const offsetAt = this.#at + PHYSICAL_OFFSET_AT;
    const id = source.toString('hex', end - hostBytes, end) + source.toString('hex', offsetAt, offsetAt + 8);
    return id.toUpperCase();
  }

  /** The number of the message's queue within its broker group, from 0. */
  get queueId(): number {
    return recordQueueId(this.#source, this.#at);
  }

  /** The byte offset of the message in the log of its broker group. */
  get commitLogOffset(): number {
    return recordPhysicalOffset(this.#source, this.#at);
  }

  /** When the message was sent, by the producer's clock, in ms since 1970. */
  get bornTimestamp(): number {
    return recordBornTimestamp(this.#source, this.#at);
  }

  /** When the message was stored, by the broker's clock, in ms since 1970. */
  get storeTimestamp(): number {
    return recordStoreTimestamp(this.#source, this.#at);
  }

  /** `ip:port` of the producer. */
  get bornHost(): string {
    return joinHostPort(readRecord(this.#source, this.#at).bornHost);
  }

  /** `ip:port` of the broker. */
  get storeHost(): string {
    return joinHostPort(readRecord(this.#source, this.#at).storeHost);
  }

  /**
   * The number of earlier attempts at this message in this consumer group; 0 in the first attempt.
   *
   * With a `Worker` or `SimpleConsumer`, it counts the deliveries that have failed, have outlasted their
   * lease, or have ended in a crash of the consumer. A crash uses up no retry, so the number can exceed
   * `maxReconsumeTimes`. A delivery does not count if the worker has given the message back, as at a shutdown
   * or in an outage of its cluster.
   *
   * With a `Consumer`, it counts only the failures of the handler, and no crashes.
   */
  get reconsumeTimes(): number {
    return this.#source.readInt32BE(this.#parts.bodyAt - RECONSUME_TIMES_BEFORE_BODY) + this.#retries;
  }

  /** RocketMQ's system flags of the stored message, such as the bit that marks a compressed body. */
  get sysFlag(): number {
    return recordSysFlag(this.#source, this.#at);
  }

  /** The `flag` with which the message was sent: a 32-bit integer for the application's own use. */
  get flag(): number {
    return this.#source.readInt32BE(this.#at + FLAG_AT);
  }

  /** Size of the stored record in bytes. */
  get storeSize(): number {
    return recordTotalSize(this.#source, this.#at);
  }

  #decode(): unknown {
    const codec = this.#codecOf?.(this) ?? null;
    if (codec === null) return this.body;
    try {
      return codec.decode(this.body);
    } catch (cause) {
      throw badBody(`cannot decode a message of ${this.topic}: ${String(cause)}`, cause);
    }
  }

  #property(name: Buffer): string | undefined {
    const { propertiesAt, propertiesBytes } = this.#parts;
    const found = findProperty(this.#source, propertiesAt, propertiesBytes, name);
    return found === null ? undefined : this.#source.toString('utf8', found.at, found.at + found.bytes);
  }
}

function decompress(stored: Buffer, sysFlag: number): Buffer {
  try {
    return decompressBody(stored, sysFlag);
  } catch (cause) {
    throw badBody('cannot decompress the body', cause);
  }
}

function badBody(message: string, cause?: unknown): MQClientException {
  return new MQClientException('ERR_MQ_BAD_BODY', message, { outcome: 'rejected', cause });
}
