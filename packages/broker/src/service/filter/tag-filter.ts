import { Buffer } from 'node:buffer';
import { ownCopy } from '@ledgermq/platform';
import {
  findProperty,
  javaStringHash,
  locateRecord,
  MessageProperty,
  NAME_END,
  parseTagExpression,
  VALUE_END,
  type SubscriptionData,
  type TagExpression,
} from '@ledgermq/protocol';
import type { MessageFilter } from '../../replica/group-port.ts';

const TAGS: Buffer = Buffer.from(MessageProperty.TAGS);
/** What Java and Go trim from the ends of a tag. JavaScript trims other characters, such as the ideographic space. */
const TRIMMED: readonly ((code: number) => boolean)[] = [(code) => code <= 0x20, (code) => code === 0x20];

/** Approximate memory of a filter per tag, excluding the tag itself. */
const TAG_BYTES = 150;
/** Time to compare one tag, ns. */
const TAG_WORK = 10;
/** Filters with more tags are costly. They look a tag up instead of comparing it with each of theirs. */
const TAGS_MAX = 100;

/**
 * Filters messages by tag: first by its hash code, then by its text, because different tags can have the same hash
 * code.
 */
export class TagFilter implements MessageFilter {
  readonly needsRecord: boolean;
  readonly bytes: number;
  readonly costly: boolean;
  readonly #codes: ReadonlySet<number>;
  readonly #tags: readonly string[];
  /** The encoded TAGS properties that match. Null until the first message is compared. */
  #wanted: readonly Buffer[] | null = null;
  /** The tags of a costly filter. Null until the first message is compared. */
  #lookup: ReadonlySet<string> | null = null;
  #work = 0;
  /**
   * Distance of the last found tag from the end of its record. Messages of one producer usually have the same
   * properties in the same order, so the next tag is probably at the same place. If other bytes there look like a tag,
   * the message matches if its hash code does.
   */
  #lastBeforeEnd = 0;

  private constructor({ tagsSet, codeSet }: TagExpression) {
    // The Go client hashes UTF-8 bytes, so the hash codes of a client are used only if it sends nothing else.
    this.needsRecord = tagsSet.length > 0;
    this.#codes = new Set(this.needsRecord ? tagsSet.map(javaStringHash) : codeSet);
    this.#tags = tagsSet;
    this.costly = tagsSet.length > TAGS_MAX;
    this.bytes = tagsSet.reduce((sum, tag) => sum + tag.length, this.#codes.size * TAG_BYTES);
  }

  /** Null if all tags match. */
  static of(expression: TagExpression): TagFilter | null {
    return expression.codeSet.length === 0 ? null : new TagFilter(expression);
  }

  get work(): number {
    return this.#work;
  }

  mayMatch(tagsCode: number): boolean {
    return this.#codes.has(tagsCode);
  }

  matches(source: Buffer, at: number, bytes: number): boolean {
    if (this.costly) return this.#contains(source, at);
    const end = at + bytes;
    this.#work += this.#tags.length * TAG_WORK;
    if (this.#standsAt(source, end - this.#lastBeforeEnd, end)) return true;
    const { propertiesAt, propertiesBytes } = locateRecord(source, at);
    const tag = findProperty(source, propertiesAt, propertiesBytes, TAGS);
    if (tag === null) return false;
    const from = tag.at - TAGS.length - NAME_END.length;
    this.#lastBeforeEnd = end - from;
    return this.#standsAt(source, from, end);
  }

  #contains(source: Buffer, at: number): boolean {
    this.#work += TAGS_MAX * TAG_WORK;
    this.#lookup ??= new Set(this.#tags);
    const { propertiesAt, propertiesBytes } = locateRecord(source, at);
    const tag = findProperty(source, propertiesAt, propertiesBytes, TAGS);
    return tag !== null && this.#lookup.has(source.toString('utf8', tag.at, tag.at + tag.bytes));
  }

  /** Whether a matching tag property is at this place. */
  #standsAt(source: Buffer, from: number, end: number): boolean {
    this.#wanted ??= this.#tags.map((tag) =>
      ownCopy(Buffer.from(MessageProperty.TAGS + NAME_END + tag + VALUE_END)),
    );
    for (const property of this.#wanted) {
      // The separator after the last property may be missing.
      const bytes = Math.min(property.length, end - from);
      if (bytes >= property.length - 1 && startsWith(source, from, property, bytes)) return true;
    }
    return false;
  }
}

/**
 * The tags of an expression as any client reads them. Clients filter again, so a tag too many does no harm, while a missing one
 * would skip messages. Throws SUBSCRIPTION_INVALID.
 */
export function tagsOfText(text: string): TagExpression {
  const parsed = parseTagExpression(text);
  if (parsed.tagsSet.length === 0) return parsed;
  const others = text.split('||').flatMap((part) => TRIMMED.map((isBlank) => trimmed(part, isBlank)));
  const tagsSet = [...new Set([...parsed.tagsSet, ...others])].filter((tag) => tag !== '');
  return { tagsSet, codeSet: tagsSet.map(javaStringHash) };
}

/** The tags by which the client of a subscription filters. Throws SUBSCRIPTION_INVALID. */
export function tagsOfSubscription(subscription: SubscriptionData): TagExpression {
  const { subString, tagsSet, codeSet, classFilterMode } = subscription;
  if (tagsSet.length > 0 || codeSet.length === 0 || classFilterMode) return subscription;
  return { tagsSet: tagsOfText(subString).tagsSet, codeSet };
}

function trimmed(text: string, isBlank: (code: number) => boolean): string {
  let [from, to] = [0, text.length];
  while (from < to && isBlank(text.charCodeAt(from))) from += 1;
  while (to > from && isBlank(text.charCodeAt(to - 1))) to -= 1;
  return text.slice(from, to);
}

/** Tags are short, so this is faster than `compare`. */
function startsWith(source: Buffer, at: number, text: Buffer, bytes: number): boolean {
  for (let i = 0; i < bytes; i += 1) {
    if (source[at + i] !== text[i]) return false;
  }
  return true;
}
