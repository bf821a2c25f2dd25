import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { decompressOnServer, parsedJson, SysFlag, type MessageRecord } from '@ledgermq/protocol';
import { nodeNet } from '@ledgermq/protocol/net';
import type { Display } from '../../display/display.ts';
import type { BodyType } from '../../display/protobuf.ts';
import type { Body } from '../schemas/messages.ts';

export interface BodyLimits {
  /** Of the decompressed body. A few stored bytes can stand for gigabytes. */
  readonly inflatedBytes: number;
  /** Of the part that is returned. */
  readonly shownBytes: number;
  /** Of a protobuf body, which is decoded in one step. */
  readonly decodedBytes: number;
}

export const PREVIEW: BodyLimits = { inflatedBytes: 262_144, shownBytes: 200, decodedBytes: 16_384 };
export const SCANNED: BodyLimits = { inflatedBytes: 262_144, shownBytes: 65_536, decodedBytes: 65_536 };
export const WHOLE: BodyLimits = { inflatedBytes: 4_194_304, shownBytes: 1_048_576, decodedBytes: 262_144 };
export const UNCUT: BodyLimits = { ...WHOLE, shownBytes: Infinity };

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

export type Stored = Pick<MessageRecord, 'body' | 'sysFlag'>;

interface Inflated extends Pick<Body, 'compression'> {
  readonly bytes: Buffer;
  /** False if it is damaged or too large. */
  readonly isPlain: boolean;
}

/** Undoes the compression of the client library and, within that, gzip by the application. */
export async function inflated({ body, sysFlag }: Stored, limits: BodyLimits): Promise<Inflated> {
  let compression: Body['compression'] = null;
  let bytes = body;
  try {
    if ((sysFlag & SysFlag.COMPRESSED) !== 0) {
      compression = COMPRESSIONS.get(sysFlag & SysFlag.COMPRESSION_MASK) ?? null;
      bytes = await decompressOnServer(bytes, sysFlag, limits.inflatedBytes, nodeNet.clock);
    }
    if (bytes[0] === 0x1f && bytes[1] === 0x8b && bytes[2] === 8) {
      compression = 'gzip';
      bytes = gunzipSync(bytes, { maxOutputLength: limits.inflatedBytes });
    }
    return { bytes, compression, isPlain: true };
  } catch {
    return { bytes, compression, isPlain: false };
  }
}

/** Recognises a body of a topic, decodes it and masks it. */
export async function bodyOf(
  stored: Stored,
  limits: BodyLimits,
  { mask, bodyTypes }: Display,
  topic: string,
): Promise<Body> {
  const { bytes: plain, compression, isPlain } = await inflated(stored, limits);
  const found = isPlain ? kindOf(plain) : 'compressed';
  const type = found === 'json' || found === 'compressed' ? undefined : bodyTypes.get(topic);
  const { json = null, protobuf = null } = type === undefined ? {} : decoded(plain, type, limits);
  const kind = json === null ? found : 'json';
  const about = { kind, compression, storedBytes: stored.body.length, bytes: plain.length, protobuf };
  // Bytes that cannot be read may have the values that are to be hidden.
  if (!mask.isEmpty && (!isPlain || (type !== undefined && json === null)))
    return { ...about, content: '', truncated: true, masked: true };
  const bytes = json ?? plain;
  const isText = kind === 'json' || kind === 'text';
  let end = Math.min(bytes.length, limits.shownBytes);
  // Not in the middle of a character.
  while (isText && ((bytes[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  const part = bytes.subarray(0, end);
  const shown = mask.body(part);
  const content = shown.toString(isText ? 'utf8' : 'base64');
  return { ...about, content, truncated: end < bytes.length, masked: shown !== part };
}

function decoded(
  bytes: Buffer,
  type: BodyType,
  { decodedBytes }: BodyLimits,
): { readonly json: Buffer | null; readonly protobuf: Body['protobuf'] } {
  const failed = (problem: string) => ({ json: null, protobuf: { type: type.name, problem } });
  if (bytes.length > decodedBytes) return failed(`it has more than ${decodedBytes} bytes`);
  try {
    return { json: Buffer.from(type.decode(bytes)), protobuf: { type: type.name, problem: null } };
  } catch {
    // The error may quote a value.
    return failed('it is damaged, nested too deeply, or of another type');
  }
}

/** How a program gets a body. JSON needs six bytes for a control character, so a large body of them is not sent as text. */
export function encodingOf(bytes: Buffer): 'utf8' | 'base64' {
  const isText = bytes.length > WHOLE.inflatedBytes ? kindOf(bytes) !== 'binary' : isUtf8(bytes);
  return isText ? 'utf8' : 'base64';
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
