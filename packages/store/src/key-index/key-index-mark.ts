import { StoreError } from '../disk/errors.ts';
import { INT53_BYTES, readInt53s, writeInt53s } from '../disk/int53.ts';
import { type KeyFileRange, keyRangeOf, keyRangeFields } from './key-index-file.ts';

/** "LMQX" */
export const KEY_MARK_MAGIC = 0x4c4d5158;

/** The log position up to which the key index on disk is complete, and the valid part of its newest file. */
export interface KeyIndexMark {
  /** Index of the last log entry whose keys are all included, and its hash, which identifies the log. */
  readonly index: number;
  readonly hash: number;
  /** Number of the newest file, 0 for none, and of the oldest. */
  readonly newest: number;
  readonly oldest: number;
  /** Valid part of the newest file. */
  readonly range: KeyFileRange;
  /** The owner's number for which keys it adds, and how it hashes them. */
  readonly scheme: number;
}

/** The scheme follows them, unless it is 0. */
const FIELDS = 9;

export function encodeKeyMark({ index, hash, newest, oldest, range, scheme }: KeyIndexMark): Buffer {
  const fields = [index, hash, newest, oldest, ...keyRangeFields(range), ...(scheme === 0 ? [] : [scheme])];
  const payload = Buffer.alloc(fields.length * INT53_BYTES);
  writeInt53s(payload, fields, 0);
  return payload;
}

/** Throws INDEX_CORRUPT for an invalid marker. */
export function decodeKeyMark(payload: Buffer): KeyIndexMark {
  const count = payload.length / INT53_BYTES;
  if (count !== FIELDS && count !== FIELDS + 1) {
    throw new StoreError('INDEX_CORRUPT', 'the key index marker has a wrong length');
  }
  const fields = readInt53s(payload, 0, count);
  if (fields === null) throw new StoreError('INDEX_CORRUPT', 'the key index marker is invalid');
  const [index = 0, hash = 0, newest = 0, oldest = 0, ...range] = fields;
  return { index, hash, newest, oldest, range: keyRangeOf(range), scheme: fields[FIELDS] ?? 0 };
}
