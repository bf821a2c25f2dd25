import { Buffer, isAscii } from 'node:buffer';
import { NAME_END_BYTE, PropertyPairs, VALUE_END_BYTE } from '@ledgermq/protocol';

/** Separators of encoded properties: name \u0001 value \u0002. */
const VALUE_MARK = '\u0001';
const END_MARK = '\u0002';
const LETTER_A = 0x41;
const LETTER_Z = 0x5a;
const UNDERSCORE = 0x5f;
const UNDERSCORE_BIT: number = 1 << 26;

/** Receipt of an earlier delivery. It is invalid when the message is sent again. */
const RECEIPT = 'POP_CK';
const RECEIPT_INITIAL: number = initialOf(RECEIPT, 0);

export interface StoredPropertiesOptions {
  readonly clusterName: string;
  readonly regionId: string;
  /** Returns a new id for a message without one. */
  nextUniqKey(): string;
}

/** Properties as they are stored, with the id of the message. */
export interface CompletedProperties<T extends string | Buffer> {
  readonly properties: T;
  readonly uniqKey: string;
  /** Whether the broker generated the id. Another attempt gets a different one. */
  readonly generated: boolean;
  /** Whether a broker has stored these properties before: an application forwards a message that it received. */
  readonly forwarded: boolean;
  /** The initials of the properties that the client sent; see `initialsOf`. */
  readonly initials: number;
}

/**
 * Completes the properties of a sent message like RocketMQ 5: adds cluster, region, trace switch and message id if they
 * are missing, and removes a pop receipt. Existing properties are kept byte by byte, so that signatures and unusual
 * encodings are preserved.
 */
export class StoredProperties {
  readonly #options: StoredPropertiesOptions;
  readonly #fixed: readonly { readonly name: string; readonly text: string }[];
  /**
   * All added properties, and the initials of their names. If a message has no property with these initials, all are
   * added at once.
   */
  readonly #allFixed: string;
  readonly #fixedInitials: number;

  constructor(options: StoredPropertiesOptions) {
    this.#options = options;
    this.#fixed = [
      { name: 'CLUSTER', text: `CLUSTER${VALUE_MARK}${options.clusterName}${END_MARK}` },
      { name: 'MSG_REGION', text: `MSG_REGION${VALUE_MARK}${options.regionId}${END_MARK}` },
      { name: 'TRACE_ON', text: `TRACE_ON${VALUE_MARK}true${END_MARK}` },
    ];
    this.#allFixed = this.#fixed.map(({ text }) => text).join('');
    this.#fixedInitials = this.#fixed.reduce((initials, { name }) => initials | initialOf(name, 0), 0);
  }

  completeText(properties: string): CompletedProperties<string> {
    const initials = initialsOf(properties);
    const kept = hasReceipt(properties, initials) ? withoutReceipt(properties).toString() : properties;
    const { suffix, uniqKey, generated, forwarded } = this.#missingIn(kept, initials);
    const completed = suffix === '' ? kept : terminated(kept) + suffix;
    return { properties: completed, uniqKey, generated, forwarded, initials };
  }

  /** Like `completeText`, for encoded properties such as those in a batch. */
  completeBytes(properties: Buffer): CompletedProperties<string | Buffer> {
    // In latin1 each byte is one character, so arbitrary bytes are preserved.
    const text = properties.toString('latin1');
    if (isAscii(properties)) return this.completeText(text);
    const initials = initialsOf(text);
    const kept = hasReceipt(text, initials) ? withoutReceipt(properties).toString('latin1') : text;
    const { suffix, uniqKey, generated, forwarded } = this.#missingIn(kept, initials);
    const bytes = Buffer.from(suffix === '' ? kept : terminated(kept), 'latin1');
    return {
      properties: suffix === '' ? bytes : Buffer.concat([bytes, Buffer.from(suffix)]),
      uniqKey: Buffer.from(uniqKey, 'latin1').toString(),
      generated,
      forwarded,
      initials,
    };
  }

  #missingIn(
    properties: string,
    initials: number,
  ): { readonly suffix: string } & Pick<CompletedProperties<string>, 'uniqKey' | 'generated' | 'forwarded'> {
    const noneFixed = (initials & this.#fixedInitials) === 0;
    let suffix = noneFixed ? this.#allFixed : '';
    for (const { name, text } of this.#fixed) {
      if (!noneFixed && valueOf(properties, name) === null) {
        suffix += text;
      }
    }
    const forwarded = !noneFixed && valueOf(properties, 'MSG_REGION') !== null;
    const given = valueOf(properties, 'UNIQ_KEY');
    if (given !== null) return { suffix, uniqKey: given, generated: false, forwarded };
    const uniqKey = this.#options.nextUniqKey();
    suffix += `UNIQ_KEY${VALUE_MARK}${uniqKey}${END_MARK}`;
    return { suffix, uniqKey, generated: true, forwarded };
  }
}

/**
 * Returns the set of capital letters with which property names start, as bits, with one more for the underscore. A search for a
 * name whose bit is missing can be skipped. Most messages have two or three properties, and the broker looks for a dozen names.
 */
export function initialsOf(properties: string): number {
  let initials = 0;
  for (let at = 0; at < properties.length;) {
    initials |= initialOf(properties, at);
    const end = properties.indexOf(END_MARK, at);
    if (end < 0) break;
    at = end + 1;
  }
  return initials;
}

/** The bit for the name that starts at `at`. */
export function initialOf(properties: string, at: number): number {
  const letter = properties.charCodeAt(at);
  if (letter >= LETTER_A && letter <= LETTER_Z) return 1 << (letter - LETTER_A);
  return letter === UNDERSCORE ? UNDERSCORE_BIT : 0;
}

/**
 * The value of a property; null if it is missing. Agrees with `decodeProperties`, and so with consumers and the state machine: an
 * empty value is ignored, and of several the last one counts.
 */
export function valueOf(properties: string, name: string): string | null {
  let value: string | null = null;
  for (let at = properties.indexOf(name); at >= 0; at = properties.indexOf(name, at)) {
    const starts = at === 0 || properties.charCodeAt(at - 1) === VALUE_END_BYTE;
    const from = at + name.length + 1;
    const end = properties.indexOf(END_MARK, at);
    at = end < 0 ? properties.length : end;
    if (starts && from < at && properties.charCodeAt(from - 1) === NAME_END_BYTE)
      value = properties.slice(from, at);
  }
  return value;
}

function hasReceipt(properties: string, initials: number): boolean {
  return (initials & RECEIPT_INITIAL) !== 0 && valueOf(properties, RECEIPT) !== null;
}

function withoutReceipt(properties: string | Buffer): Buffer {
  return new PropertyPairs(properties).change([[RECEIPT, null]]).encode();
}

function terminated(properties: string): string {
  return properties === '' || properties.endsWith(END_MARK) ? properties : properties + END_MARK;
}
