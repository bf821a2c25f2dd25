/** Resolves after `ms`, or at once when the signal aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', end);
  });
}

/** A page that nobody sees puts no load on the cluster. Also resolves when the signal aborts. */
export async function whenVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden || signal.aborted) return;
  const ended = new AbortController();
  await new Promise((resolve) => {
    document.addEventListener('visibilitychange', resolve, { signal: ended.signal });
    signal.addEventListener('abort', resolve, { signal: ended.signal });
  });
  ended.abort();
}
