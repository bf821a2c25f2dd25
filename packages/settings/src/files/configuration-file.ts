import { decodeText, readProperties, withoutMark } from '@ledgermq/platform';
import type { FileNotes, FileProperty } from './file-notes.ts';
import { readJson } from './json-text.ts';

export interface ConfigurationFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** What a configuration file contains: JSON, or the properties of RocketMQ. */
export type FileContent =
  | { readonly type: 'json'; readonly value: unknown }
  | { readonly type: 'properties'; readonly properties: readonly FileProperty[] }
  | { readonly type: 'invalid' };

/** A larger file is not a configuration. */
export const FILE_BYTES_MAX = 1024 * 1024;

/**
 * A file whose name ends with ".json", or whose text begins with a brace, is JSON in UTF-8. Properties are in ISO-8859-1, as in
 * Java, unless the file begins with a byte order mark of UTF-8: another rule would rename directories and brokers that exist.
 * If the content is invalid, `notes` has the fault.
 */
export function readFileContent({ name, bytes }: ConfigurationFile, notes: FileNotes): FileContent {
  const invalid = (line: number | null, problem: string): FileContent => {
    notes.fault(line, problem);
    return { type: 'invalid' };
  };
  if (bytes.length > FILE_BYTES_MAX) return invalid(null, `it has more than ${FILE_BYTES_MAX} bytes`);
  const plain = withoutMark(bytes);
  let text = plain.toString('latin1');
  const isJson = /\.json$/i.test(name) || /^\s*\{/.test(text);
  const isDeclared = isJson || plain.length < bytes.length || bytes.includes(0);
  if (isDeclared) {
    const decoded = decodeText(bytes);
    if (decoded.type === 'invalid') return invalid(decoded.line, `it ${decoded.problem}`);
    ({ text } = decoded);
  }
  if (isJson) {
    if (text.trim() === '') return invalid(null, 'it is empty');
    const json = readJson(text);
    if (json.type === 'invalid') return invalid(json.line, json.problem);
    for (const { path, line } of json.repeated)
      notes.repeated(path, line, `${path} replaces an earlier value`);
    return json;
  }
  const reading = readProperties(text);
  if (reading.type === 'invalid') return invalid(reading.line, reading.problem);
  // Unlike a byte outside ASCII, a \uXXXX escape gives the same value in this second reading.
  const ascii = isDeclared ? reading : readProperties(text.replace(/[\x80-\xff]/g, '?'));
  const properties = reading.properties.map((property, i) => ({
    ...property,
    guessed: ascii.type === 'read' && ascii.properties[i]?.value !== property.value,
  }));
  return { type: 'properties', properties };
}
