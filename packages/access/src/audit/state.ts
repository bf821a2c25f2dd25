import { isObject } from '@ledgermq/platform';

/** The properties of a resource, without secrets; null if it does not exist. It must not change after it was read. */
export type State = object | null;

export interface Difference {
  readonly before: State;
  readonly after: State;
}

/** Only the properties that differ, at any depth. Lists are compared as a whole. Both are `{}` if nothing differs. */
export function difference(before: State, after: State): Difference {
  if (before === null || after === null) return { before, after };
  const [old, current] = [
    new Map<string, unknown>(Object.entries(before)),
    new Map<string, unknown>(Object.entries(after)),
  ];
  for (const [name, was] of old) {
    const is = current.get(name);
    if (isSame(was, is)) {
      old.delete(name);
      current.delete(name);
    } else if (isObject(was) && isObject(is)) {
      const inner = difference(was, is);
      old.set(name, inner.before);
      current.set(name, inner.after);
    }
  }
  // Unlike an assignment, this keeps a property named "__proto__".
  return { before: Object.fromEntries(old), after: Object.fromEntries(current) };
}

export function isSame(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
