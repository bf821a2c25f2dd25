/** A string that is not closed, at the end of a text that was cut, is one token too. */
const TOKEN = /"(?:[^"\\]|\\[^])*(?:"|\\?$)|[{}[\],:]|[^\s{}[\],:"]+/g;
const VALUE_LENGTH_MAX = 200;

/**
 * The values at paths such as `items.0.sku`, as they are written in a JSON text; null for those that it lacks. The text is not
 * parsed, so large numbers keep their digits, and it may be only the beginning of a body.
 */
export function jsonFields(json: string, paths: readonly string[]): (string | null)[] {
  const wanted = paths.map((path) => path.split('.'));
  const values = paths.map((): string | null => null);
  /** For each open object or array: where it begins, and the name or index of its present member. */
  const open: { readonly from: number; key: string | number }[] = [];
  const found = (from: number, to: number): void =>
    wanted.forEach((path, at) => {
      if (path.length === open.length && open.every(({ key }, depth) => String(key) === path[depth]))
        values[at] ??= shortened(json.slice(from, to));
    });
  let expectsName = false;
  for (const { 0: token, index } of json.matchAll(TOKEN)) {
    const inner = open.at(-1);
    const end = index + token.length;
    if (token === '{' || token === '[') {
      open.push({ from: index, key: token === '[' ? 0 : '' });
      expectsName = token === '{';
    } else if (token === '}' || token === ']') {
      expectsName = false;
      found(open.pop()?.from ?? index, end);
    } else if (inner === undefined || token === ':') continue;
    else if (token === ',') {
      if (typeof inner.key === 'number') inner.key += 1;
      else expectsName = true;
    } else if (expectsName) {
      expectsName = false;
      inner.key = nameOf(token);
    } else if (end < json.length) found(index, end);
  }
  return values;
}

function nameOf(token: string): string {
  try {
    return String(JSON.parse(token));
  } catch {
    return token;
  }
}

function shortened(value: string): string {
  return value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}…` : value;
}
