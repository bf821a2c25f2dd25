import { useEffect, useState } from 'preact/hooks';
import { asApiError, events, request, type ApiError } from './http.ts';
import { pause, whenVisible } from './pause.ts';

export interface Resource<Data> {
  /** The last answer. It stays while the next one loads, and when a repetition fails. */
  readonly data: Data | null;
  readonly error: ApiError | null;
  /** The path has changed, and `data` still belongs to the one before. */
  readonly stale: boolean;
}

interface Loaded<Data> {
  readonly path: string | null;
  readonly data: Data | null;
  readonly error: ApiError | null;
}

const USUAL_MS = 3000;

/** Counts the occurrences of an event of the API. */
export function useEventCount(name: 'outdated' | 'refused'): number {
  const [count, setCount] = useState(0);
  useEffect(() => {
    const increase = (): void => setCount((before) => before + 1);
    events.addEventListener(name, increase);
    return () => events.removeEventListener(name, increase);
  }, [name]);
  return count;
}

/** Asking again would not help, and each refusal is a line in the audit log. */
function isFinal({ status }: ApiError): boolean {
  return status === 400 || status === 401 || status === 403;
}

/**
 * Reads a path of the API, again `everyMs` after each answer while the page is visible, and at once after the event.
 * With `everyMs` null, only a failure is repeated.
 */
export function useResource<Data>(
  path: string | null,
  everyMs: number | null = USUAL_MS,
  event: 'outdated' | 'refused' = 'outdated',
): Resource<Data> {
  const [loaded, setLoaded] = useState<Loaded<Data>>({ path: null, data: null, error: null });
  const changes = useEventCount(event);

  useEffect(() => {
    if (path === null) return undefined;
    const stop = new AbortController();
    const { signal } = stop;
    /** Resolves with the time until the next reading, or null. */
    const read = async (): Promise<number | null> => {
      try {
        const data = await request<Data>({ path, signal });
        if (!signal.aborted) setLoaded({ path, data, error: null });
        return everyMs;
      } catch (thrown) {
        const error = asApiError(thrown);
        const isGone = isFinal(error) || error.status === 404;
        if (!signal.aborted)
          setLoaded((last) => ({ path, data: last.path === path && !isGone ? last.data : null, error }));
        return isFinal(error) ? null : USUAL_MS;
      }
    };
    void (async () => {
      while (!signal.aborted) {
        const waitMs = await read();
        if (waitMs === null) return;
        await pause(waitMs, signal);
        await whenVisible(signal);
      }
    })();
    return () => stop.abort();
  }, [path, everyMs, changes]);

  if (path === null) return { data: null, error: null, stale: false };
  const stale = loaded.path !== path;
  return { data: loaded.data, error: stale ? null : loaded.error, stale };
}

/** Follows `value` once it has stayed the same for `ms`. */
export function useSettled<Value>(value: Value, ms: number = 200): Value {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), ms);
    return () => clearTimeout(timer);
  }, [value, ms]);
  return settled;
}
