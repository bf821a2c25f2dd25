import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { SysFlag, type MessageRecord } from '@ledgermq/protocol';
import { decompressWithin, parsedJson } from '@ledgermq/protocol/internal';
import type { Body } from '../schemas/messages.ts';

export interface BodyLimits {
  /** Of the decompressed body. A few stored bytes can stand for gigabytes. */
  readonly inflatedBytes: number;
  /** Of the part that is returned. */
  readonly shownBytes: number;
}

export const PREVIEW: BodyLimits = { inflatedBytes: 262_144, shownBytes: 200 };
export const WHOLE: BodyLimits = { inflatedBytes: 4_194_304, shownBytes: 1_048_576 };

/** A larger body that begins and ends like JSON is taken for it. */
const PARSED_BYTES_MAX = 65_536;
const COMPRESSIONS: ReadonlyMap<number, Body['compression']> = new Map([
  [0, 'zlib'],
  [SysFlag.COMPRESSION_ZLIB, 'zlib'],
  [SysFlag.COMPRESSION_LZ4, 'lz4'],
  [SysFlag.COMPRESSION_ZSTD, 'zstd'],
]);
/** Control characters other than white space and escape. */
const NO_TEXT = /[\u0000-\u0008\u000e-\u001a\u001c-\u001f]/;

/** Recognises a body. It undoes the compression of the client library and, within that, gzip by the application. */
export function bodyOf(
  { body: stored, sysFlag }: Pick<MessageRecord, 'body' | 'sysFlag'>,
  limits: BodyLimits,
): Body {
  let compression: Body['compression'] = null;
  let bytes = stored;
  let kind: Body['kind'];
  try {
    if ((sysFlag & SysFlag.COMPRESSED) !== 0) {
      compression = COMPRESSIONS.get(sysFlag & SysFlag.COMPRESSION_MASK) ?? null;
      bytes = decompressWithin(bytes, sysFlag, limits.inflatedBytes);
    }
    if (bytes[0] === 0x1f && bytes[1] === 0x8b && bytes[2] === 8) {
      compression = 'gzip';
      bytes = gunzipSync(bytes, { maxOutputLength: limits.inflatedBytes });
    }
    kind = kindOf(bytes);
  } catch {
    kind = 'compressed';
  }
  const isText = kind === 'json' || kind === 'text';
  let end = Math.min(bytes.length, limits.shownBytes);
  // Not in the middle of a character.
  while (isText && ((bytes[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  const content = bytes.toString(isText ? 'utf8' : 'base64', 0, end);
  return {
    kind,
    compression,
    storedBytes: stored.length,
    bytes: bytes.length,
    content,
    truncated: end < bytes.length,
  };
}

function kindOf(bytes: Buffer): Body['kind'] {
  const head = bytes.toString('utf8', 0, PARSED_BYTES_MAX);
  if (!isUtf8(bytes) || NO_TEXT.test(head)) return 'binary';
  if (!/^\s*[[{]/.test(head)) return 'text';
  const isJson =
    bytes.length <= PARSED_BYTES_MAX
      ? parsedJson(head) !== undefined
      : /[\]}]$/.test(bytes.toString('latin1', bytes.length - 64).trimEnd());
  return isJson ? 'json' : 'text';
}
