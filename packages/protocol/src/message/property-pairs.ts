import { Buffer } from 'node:buffer';
import { NAME_END, VALUE_END } from './message.ts';

/** Properties to set, by name and value, or with the value null to remove. A value must not contain U+0002. */
export type PropertyChanges = readonly (readonly [name: string, value: string | null])[];

/** One character per byte, so that bytes which are not UTF-8 survive. */
const BYTES = 'latin1';

/**
 * Encoded properties that are being changed. Unlike `decodeProperties` and `encodeProperties`, this accepts any bytes and never
 * throws: a pair that is not changed keeps its bytes and its place, even if it is malformed or its name occurs twice.
 */
export class PropertyPairs {
  /** Without their terminators. */
  #pairs: string[];

  constructor(encoded: string | Buffer) {
    const bytes = typeof encoded === 'string' ? Buffer.from(encoded) : encoded;
    this.#pairs = bytes
      .toString(BYTES)
      .split(VALUE_END)
      .filter((pair) => pair !== '');
  }

  /** Size of the encoded properties. */
  get bytes(): number {
    return this.#pairs.reduce((sum, pair) => sum + pair.length + VALUE_END.length, 0);
  }

  /** Name and encoded size of each pair, in order. Names are exact if they are ASCII; a malformed pair has an empty one. */
  sizes(): (readonly [name: string, bytes: number])[] {
    return this.#pairs.map((pair) => [nameOf(pair), pair.length + VALUE_END.length]);
  }

  /** Removes all pairs with the names, which must be ASCII, and appends the new values. The last change of a name counts. */
  change(changes: PropertyChanges): this {
    const values = new Map(changes);
    this.remove((name) => values.has(name));
    for (const [name, value] of values) {
      if (value !== null) this.#pairs.push(name + NAME_END + Buffer.from(value).toString(BYTES));
    }
    return this;
  }

  /** Removes the selected pairs; `index` refers to `sizes`. */
  remove(selects: (name: string, index: number) => boolean): this {
    this.#pairs = this.#pairs.filter((pair, index) => !selects(nameOf(pair), index));
    return this;
  }

  /** The result may exceed PROPERTIES_BYTES_MAX. */
  encode(): Buffer {
    return Buffer.from(this.#pairs.length === 0 ? '' : this.#pairs.join(VALUE_END) + VALUE_END, BYTES);
  }
}

function nameOf(pair: string): string {
  return pair.slice(0, Math.max(0, pair.indexOf(NAME_END)));
}
