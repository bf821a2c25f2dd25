import { Buffer } from 'node:buffer';
import { MessageProperty, readRecord } from '@ledgermq/protocol';
import { keyOf, shardingKeyOf } from './key-cache.ts';

const RETRY_TOPIC = Buffer.from(MessageProperty.RETRY_TOPIC);
/** CRC-32 is linear, so without this factor similar names of topics and keys would cancel each other out. Rows store the result. */
const SPREAD = 0x9e3779b1;

/** The hash of the topic that a message of a retry topic names; 0 if it names none. */
export function originKeyOf(records: Buffer, at: number): number {
  return keyOf(records, at, RETRY_TOPIC);
}

/**
 * The key of a message in a retry topic, which stands for its topic and its sharding key. It is 0 without a sharding key, and for a
 * retry: that has left the order of its key, and needs a row because a cursor cannot count attempts.
 */
export function copyKeyOf(records: Buffer, at: number): number {
  const key = shardingKeyOf(records, at);
  return key === 0 || readRecord(records, at).reconsumeTimes > 0
    ? 0
    : toCopyKey(key, originKeyOf(records, at));
}

/** The `copyKeyOf` a message with these hashes of its sharding key and topic. */
export function toCopyKey(key: number, topicKey: number): number {
  return (key + Math.imul(topicKey, SPREAD)) >>> 0;
}

/** The inverse of `toCopyKey`. */
export function fromCopyKey(copyKey: number, topicKey: number): number {
  return (copyKey - Math.imul(topicKey, SPREAD)) >>> 0;
}
