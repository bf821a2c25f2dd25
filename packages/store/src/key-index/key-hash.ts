/**
 * Hash of a topic and a key for the key index: FNV-1a over the bytes of `topic#key`, then the finalizer of MurmurHash3, so
 * that keys that differ only in their last digits use different slots. Collisions are harmless, because results are
 * compared with the message.
 *
 * Hashes of a topic and a key are even, and those that hold in all topics are odd. So a sharding key that millions of
 * messages have never lengthens the chain in which an id is looked for.
 */

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const SEPARATOR = 0x23;

/** The common part of the hash for all keys of a topic. */
export function hashTopic(source: Buffer, at: number, bytes: number): number {
  return Math.imul(hashBytes(FNV_OFFSET, source, at, bytes) ^ SEPARATOR, FNV_PRIME);
}

/** The hash of a key in the topic with the given hash; unsigned 32 bits. */
export function hashKeyOfTopic(topicHash: number, source: Buffer, at: number, bytes: number): number {
  return (mixed(hashBytes(topicHash, source, at, bytes)) & ~1) >>> 0;
}

/** The hash of a key in all topics; unsigned 32 bits. Each kind of key has a seed of its own. */
export function hashKeyOfAllTopics(seed: number, source: Buffer, at: number, bytes: number): number {
  return (mixed(hashBytes(FNV_OFFSET ^ seed, source, at, bytes)) | 1) >>> 0;
}

function mixed(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function hashBytes(seed: number, source: Buffer, at: number, bytes: number): number {
  let hash = seed;
  for (let i = at; i < at + bytes; i += 1) hash = Math.imul(hash ^ (source[i] as number), FNV_PRIME);
  return hash;
}
