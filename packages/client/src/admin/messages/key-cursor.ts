import { badOptions } from '../../errors.ts';

/** For each broker group, the log address before which a search continues. 0 if it has ended there. */
export type KeyCursor = ReadonlyMap<string, number>;

export function cursorText(cursor: KeyCursor): string {
  const query = new URLSearchParams(Array.from(cursor, ([name, before]) => [name, String(before)]));
  return Buffer.from(query.toString()).toString('base64url');
}

/** @throws MQClientException unless `cursorText` has made the text. */
export function keyCursorOf(text: string | undefined): KeyCursor {
  if (text === undefined) return new Map();
  const query = new URLSearchParams(
    typeof text === 'string' ? Buffer.from(text, 'base64url').toString() : '',
  );
  const cursor = new Map(Array.from(query, ([name, before]) => [name, Number(before)]));
  const isValid = [...cursor.values()].every((before) => Number.isSafeInteger(before) && before >= 0);
  if (!isValid || cursor.size === 0 || cursorText(cursor) !== text)
    throw badOptions('the cursor is not one that a page of this search has returned');
  return cursor;
}
