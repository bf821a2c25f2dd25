import type { TObject } from 'typebox';
import { Errors } from 'typebox/schema';
import { input } from '../api/schemas/common.ts';
import { Problem } from '../errors.ts';
import { sentencesOf, unknownField, type Described, type Place } from './faults.ts';

const NO_FIELDS = input({});
const FAULTS_SHOWN_MAX = 3;
/** Four times what the longest list of any request has. */
const VALUES_MAX = 4_096;
const [QUOTE, COMMA, OPEN_BRACKET, BACKSLASH, OPEN_BRACE] = [0x22, 0x2c, 0x5b, 0x5c, 0x7b];

/** To be called before JSON is parsed: two bytes may become an object, and then an error of validation. @throws Problem */
export function requireFewValues(json: Buffer): void {
  let values = 0;
  let strings = 0;
  // A value has two strings at most. With more, the parser stops at an error before this point.
  for (let at = 0; at < json.length && values <= VALUES_MAX && strings <= 2 * VALUES_MAX + 2; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) {
      at = endOfString(json, at + 1);
      strings += 1;
    } else if (byte === COMMA || byte === OPEN_BRACKET || byte === OPEN_BRACE) values += 1;
  }
  if (values > VALUES_MAX) throw new Problem('too-large', `a body may have ${VALUES_MAX} JSON values`);
}

/** The index of the closing quote, or at least the length. A native search finds that of a long string without escaped quotes. */
function endOfString(json: Buffer, start: number): number {
  const quote = json.indexOf(QUOTE, start);
  if (quote === -1) return json.length;
  if (json[quote - 1] !== BACKSLASH) return quote;
  let at = start;
  while (at < json.length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1;
  return at;
}

/** Reads a body, in which JSON gives the types. A missing one counts as empty, and a route without a schema takes no field. @throws Problem */
export function readBody(schema: TObject | undefined, value: unknown = {}): unknown {
  if (Object.hasOwn(Object(value) as object, 'dryRun'))
    throw new Problem(
      'invalid-request',
      'The field dryRun is unknown. For a dry run, add ?dryRun=true to the address.',
    );
  const body = checked('body', schema ?? NO_FIELDS, schema === undefined ? (value ?? {}) : value);
  if (!isWellFormed(body))
    throw new Problem(
      'invalid-request',
      'The request has half of a surrogate pair, which UTF-8 cannot hold.',
    );
  return schema && body;
}

function isWellFormed(value: unknown): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  return typeof value !== 'object' || value === null || Object.entries(value).flat().every(isWellFormed);
}

/** Reads the parameters of a path or a query, which are all text. @throws Problem */
export function readParameters(
  where: 'path' | 'query',
  schema: TObject | undefined,
  texts: unknown,
): unknown {
  const fields = (schema?.properties ?? {}) as Readonly<Record<string, Described>>;
  const entries = Object.entries(texts as object).map(([name, text]: [string, unknown]) => {
    if (!Object.hasOwn(fields, name))
      throw new Problem('invalid-request', unknownField(where, `/${name}`, fields));
    return [name, converted(fields[name] ?? {}, text)];
  });
  return schema && checked(where, schema, Object.fromEntries(entries));
}

function converted(schema: Described, text: unknown): unknown {
  if (schema.type === 'array') return [text].flat().map((item) => converted(schema.items ?? {}, item));
  if (typeof text !== 'string') return text;
  const types = (schema.anyOf ?? [schema]).map(({ type }) => type);
  if (types.includes('boolean') && (text === 'true' || text === 'false')) return text === 'true';
  const isNumber = types.includes('integer') || types.includes('number');
  return isNumber && /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text;
}

function checked(where: Place, schema: TObject, value: unknown): unknown {
  const [isValid, errors] = Errors(schema, value);
  if (isValid) return value;
  const sentences = sentencesOf(where, schema, errors).slice(0, FAULTS_SHOWN_MAX);
  throw new Problem('invalid-request', sentences.join(' ') || `The ${where} of the request is not valid.`);
}
