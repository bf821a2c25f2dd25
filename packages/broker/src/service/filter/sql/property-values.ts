import { Buffer } from 'node:buffer';
import { ownCopy } from '@ledgermq/platform';
import { NAME_END_BYTE, VALUE_END_BYTE } from '@ledgermq/protocol';

interface WantedName {
  readonly name: Buffer;
  readonly place: number;
}

/**
 * The values of some properties of a record. The encoded properties are scanned once, regardless of the number of
 * names, and only requested values are converted to strings.
 */
export class PropertyValues {
  /** By the hash of the name. */
  readonly #wanted: ReadonlyMap<number, readonly WantedName[]>;
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  /** Undefined if not decoded yet. */
  readonly #texts: (string | null | undefined)[];
  #source: Buffer = Buffer.alloc(0);

  /** @param names their indexes identify the properties */
  constructor(names: readonly string[]) {
    const wanted = new Map<number, WantedName[]>();
    for (const [place, text] of names.entries()) {
      const name = ownCopy(Buffer.from(text));
      let hash = 0;
      for (const byte of name) hash = hashWith(hash, byte);
      const alike = wanted.get(hash);
      if (alike === undefined) wanted.set(hash, [{ name, place }]);
      else alike.push({ name, place });
    }
    this.#wanted = wanted;
    this.#starts = new Int32Array(names.length);
    this.#ends = new Int32Array(names.length);
    this.#texts = new Array<string | null | undefined>(names.length).fill(null);
  }

  /** Scans the encoded properties from `at` on. They must not change while values are read. */
  read(source: Buffer, at: number, bytes: number): void {
    this.#source = source;
    this.#texts.fill(null);
    const end = at + bytes;
    for (let next = at; next < end;) {
      const start = next;
      let hash = 0;
      let byte = source[next] ?? 0;
      while (byte !== NAME_END_BYTE && byte !== VALUE_END_BYTE && next < end) {
        hash = hashWith(hash, byte);
        next += 1;
        byte = source[next] ?? 0;
      }
      const nameEnd = next;
      while (next < end && source[next] !== VALUE_END_BYTE) next += 1;
      // As in Java, pairs without a value are ignored, and the last one with a name counts.
      if (next > nameEnd + 1) this.#found(this.#wanted.get(hash), start, nameEnd, next);
      next += 1;
    }
  }

  /** Null if the record has no such property. */
  get(place: number): string | null {
    const known = this.#texts[place];
    if (known !== undefined) return known;
    const text = this.#source.toString('utf8', this.#starts[place], this.#ends[place]);
    this.#texts[place] = text;
    return text;
  }

  #found(alike: readonly WantedName[] | undefined, start: number, nameEnd: number, valueEnd: number): void {
    if (alike === undefined) return;
    for (const { name, place } of alike) {
      if (name.length !== nameEnd - start || this.#source.compare(name, 0, name.length, start, nameEnd) !== 0)
        continue;
      this.#starts[place] = nameEnd + 1;
      this.#ends[place] = valueEnd;
      this.#texts[place] = undefined;
    }
  }
}

function hashWith(hash: number, byte: number): number {
  return (Math.imul(hash, 31) + byte) | 0;
}
