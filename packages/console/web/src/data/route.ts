import { useEffect, useState } from 'preact/hooks';
import { readAgain } from './http.ts';

/** The address of a view, such as `#/topics/orders?offset=50`. */
export interface Route {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** Encodes the parts of a path, and leaves out parameters without a value. */
export function locate(path: readonly string[], query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== null && value !== undefined && value !== '') parameters.set(name, String(value));
  return path.map(encodeURIComponent).join('/') + (parameters.size > 0 ? `?${parameters.toString()}` : '');
}

export function href(path: readonly string[], query: Query = {}): string {
  return `#/${locate(path, query)}`;
}

/** Typed addresses may have a bare percent sign, as in `%DLQ%billing`. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function currentRoute(): Route {
  const [path = '', ...query] = location.hash.slice(1).split('?');
  return { path: path.split('/').filter(Boolean).map(decoded), query: new URLSearchParams(query.join('?')) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const follow = (): void => setRoute(currentRoute());
    addEventListener('hashchange', follow);
    follow();
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}

/** The address of the present view with some parameters changed. */
export function hrefWith(changes: Query): string {
  const { path, query } = currentRoute();
  return href(path, { ...Object.fromEntries(query), ...changes });
}

/** To the present view, it reads that again. */
export function go(address: string): void {
  if (location.hash === address) readAgain();
  else location.hash = address;
}
