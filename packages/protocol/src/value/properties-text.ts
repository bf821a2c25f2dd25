import { Buffer } from 'node:buffer';
import { readProperties } from '@ledgermq/platform';
import { ProtocolError } from '../errors.ts';

/** Java's properties format, in which settings are sent: a line `name=value` for each. */
export function encodePropertiesText(properties: ReadonlyMap<string, string>): Buffer {
  const lines = Array.from(properties, ([name, value]) => `${name}=${value.replaceAll('\\', '\\\\')}\n`);
  return Buffer.from(lines.join(''));
}

/** Maximum number of lines; RocketMQ has about 400 settings. */
const LINES_MAX = 1_000;
/** Size of a request that changes settings. */
const CHANGES_BYTES_MAX = 65_536;
/** Length of a name or value in such a request. */
const WORD_CHARS_MAX = 256;

/** Values are trimmed, as by RocketMQ. Throws BODY_INVALID for a line without a name, an invalid escape and too many lines. */
export function decodePropertiesText(body: Buffer): Map<string, string> {
  const text = body.toString('utf8').trim();
  if (text.split(/\r\n?|\n/, LINES_MAX + 1).length > LINES_MAX)
    throw invalid(`more than ${LINES_MAX} lines of settings`);
  const reading = readProperties(text);
  if (reading.type === 'invalid') throw invalid(reading.problem);
  const properties = new Map(reading.properties.map(({ name, value }) => [name, value.trim()]));
  if (properties.has('')) throw invalid('a line is not a setting: name=value');
  return properties;
}

/**
 * The body of UPDATE_BROKER_CONFIG (25) and UPDATE_NAMESRV_CONFIG (318). Also throws BODY_INVALID if the body, a name or a
 * value is too long, so that callers may validate, store and quote them.
 */
export function decodeSettingChanges(body: Buffer): Map<string, string> {
  if (body.length > CHANGES_BYTES_MAX) throw invalid(`more than ${CHANGES_BYTES_MAX} bytes of settings`);
  const changes = decodePropertiesText(body);
  for (const [name, value] of changes) {
    // The value, which may be a secret, would be quoted as a part of an unknown name.
    if (/[\uff1d\uff1a]/.test(name)) throw invalid('a full-width separator; write name=value');
    if (Math.max(name.length, value.length) <= WORD_CHARS_MAX) continue;
    throw invalid(`a name or value of more than ${WORD_CHARS_MAX} characters`);
  }
  return changes;
}

function invalid(message: string): ProtocolError {
  return new ProtocolError('BODY_INVALID', message);
}
