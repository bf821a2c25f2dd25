import type { ledgermq } from '#generated/command.js';
import type { Plain } from '../../proto-fields.ts';
import type { LeaseRows } from './lease-rows.ts';

/** The range of offsets, and the number, of the waiting messages of one key or tag; see command.proto. */
export type KeyCursor = Plain<ledgermq.machine.KeyCursor>;

/**
 * What a cursor collects: a sharding key, a tag's messages without keys, or a tag's messages with keys. The
 * numbers are stored in the log.
 */
export const CursorKind = { KEY: 0, TAG: 1, KEYED_TAG: 2 } as const;
export type CursorName = Pick<KeyCursor, 'key' | 'kind'>;

const KEYS = 2 ** 32;

/** A number that tells the cursors of a queue apart. For the cursor of a sharding key, it is the key's hash. */
export function cursorIdOf({ key, kind }: CursorName): number {
  return key + kind * KEYS;
}

/** The cursor in which a message with this tag would wait. */
export function tagCursorName(tagsCode: number, hasKey: boolean): CursorName {
  return { key: tagsCode >>> 0, kind: hasKey ? CursorKind.KEYED_TAG : CursorKind.TAG };
}

/**
 * The number of a cursor's messages from this offset on. If the cursor begins earlier, they are assumed to be
 * evenly spread.
 */
export function messagesFrom({ first, last, count }: KeyCursor, offset: number): number {
  return first >= offset ? count : Math.ceil((count * Math.max(0, last + 1 - offset)) / (last + 1 - first));
}

/**
 * The cursors of one queue: for each key or tag that receives have passed over, the range of offsets that has
 * its remaining messages.
 *
 * With order by key, receives must get past the messages of a busy key and find them again later. A row for
 * each would let one slow key fill the lease table. A cursor has a fixed size, however many messages wait at
 * it. These messages are unacknowledged, and have never been delivered. While a key has a cursor, its new
 * messages join it, so that they cannot overtake.
 *
 * Example: key A has a row at offset 0, and its next messages are at 2, 3 and 900. Its cursor has `first` 2,
 * `last` 900 and `count` 3. See docs/decisions/0060-key-cursors.md.
 */
export class KeyCursors {
  /** The cursors by `cursorIdOf`. Null until there is one: most queues never have any. */
  #byKey: Map<number, KeyCursor> | null = null;
  /** The keys that may have no row, those that have waited longest first. Not replicated: it only saves going through all cursors. */
  #maybeFree: Set<number> | null = null;
  /** The cached lowest offset of any cursor. Null if it has to be searched for. */
  #first: number | null = Infinity;
  #tagCount = 0;

  /** The number of cursors that belong to tags. */
  get tagCount(): number {
    return this.#tagCount;
  }

  get size(): number {
    return this.#byKey?.size ?? 0;
  }

  /** The lowest offset of any cursor; Infinity if there is none. */
  get first(): number {
    if (this.#first !== null) return this.#first;
    let lowest = Infinity;
    for (const { first } of this.all()) lowest = Math.min(lowest, first);
    return (this.#first = lowest);
  }

  get(key: number): KeyCursor | undefined {
    return this.#byKey?.get(key);
  }

  /** Whether an offset lies within the range of the named cursor. */
  spans(name: CursorName, offset: number): boolean {
    const cursor = this.get(cursorIdOf(name));
    return cursor !== undefined && cursor.first <= offset && offset <= cursor.last;
  }

  /** All cursors, in an order that differs between replicas. */
  all(): Iterable<KeyCursor> {
    return this.#byKey?.values() ?? [];
  }

  /** The cursors of tags, and of the keys that have no row. */
  *free(rows: Pick<LeaseRows, 'offsetsOf'>): IterableIterator<KeyCursor> {
    const keys = (this.#maybeFree ??= new Set(this.#byKey?.keys()));
    for (const key of keys) {
      if (rows.offsetsOf(key) === undefined) yield this.get(key) as KeyCursor;
      else keys.delete(key);
    }
  }

  rowRemoved(key: number): void {
    if (this.#byKey?.has(key) === true) this.#maybeFree?.add(key);
  }

  /** The estimated number of messages at all cursors from this offset on. */
  countFrom(offset: number): number {
    let sum = 0;
    for (const cursor of this.all()) sum += messagesFrom(cursor, offset);
    return sum;
  }

  /** Adds messages at the end of a cursor, and creates the cursor if necessary. */
  append({ key, kind, first, last, count }: KeyCursor): void {
    const id = cursorIdOf({ key, kind });
    const known = this.get(id);
    (this.#byKey ??= new Map()).set(id, {
      key,
      kind,
      first: known?.first ?? first,
      last,
      count: (known?.count ?? 0) + count,
    });
    if (known === undefined) this.#maybeFree?.add(id);
    if (known === undefined && kind !== CursorKind.KEY) this.#tagCount += 1;
    if (this.#first !== null) this.#first = Math.min(this.#first, first);
  }

  /** Changes the count of an existing cursor, and lengthens it to `last` if it ends earlier. */
  resize(id: number, change: number, last: number): void {
    const known = this.get(id) as KeyCursor;
    const count = Math.max(1, known.count + change);
    this.#byKey?.set(id, { ...known, last: Math.max(known.last, last), count });
  }

  /** Moves an existing cursor past `taken` messages, and removes it at its end. */
  advance(id: number, to: number, taken: number): void {
    const { key, kind, first, last, count } = this.get(id) as KeyCursor;
    if (first === this.#first) this.#first = null;
    if (to > last || (taken > 0 && kind === CursorKind.KEY)) this.#maybeFree?.delete(id);
    if (to > last && kind !== CursorKind.KEY) this.#tagCount -= 1;
    if (to > last) this.#byKey?.delete(id);
    else
      this.#byKey?.set(id, {
        key,
        kind,
        first: to,
        last,
        count: Math.max(1, Math.min(count - taken, last + 1 - to)),
      });
  }
}
