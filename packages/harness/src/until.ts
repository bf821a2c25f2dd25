import { setTimeout as delay } from 'node:timers/promises';

/** Long enough for a busy machine. Only a failing test waits for it. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS_MAX = 100;
/** A look may take this much longer than the timeout, so that a slow one still counts. */
const LAST_LOOK_MS = 60_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

type NotYet = false | null | undefined;
type Look<Value> = () => Value | NotYet | Promise<Value | NotYet>;

/**
 * Repeats `look` in real time until it returns something other than false, null or undefined, and resolves to that. The pauses
 * grow, so that a short wait ends soon and a long one costs little. An error of `look` ends the wait, and so does a look that hangs.
 *
 * @param what the awaited state, such as "broker-a has a master"
 */
export async function until<Value>(
  look: Look<Value>,
  what: string,
  timeoutMs: number = TIMEOUT_MS,
): Promise<Value> {
  const startedAt = performance.now();
  const timedOut = `timed out after ${timeoutMs} ms, waiting until ${what}`;
  for (;;) {
    const waitedMs = performance.now() - startedAt;
    const value = await within(Math.max(0, timeoutMs - waitedMs) + LAST_LOOK_MS, look(), timedOut);
    if (value !== false && value !== null && value !== undefined) return value;
    if (waitedMs >= timeoutMs) throw new Error(timedOut);
    await delay(Math.min(PAUSE_MS_MAX, 5 + waitedMs / 10));
  }
}

function within<Value>(ms: number, result: Value | Promise<Value>, timedOut: string): Value | Promise<Value> {
  if (!(result instanceof Promise) || ms > TIMER_MS_MAX) return result;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${timedOut}; the last look did not return`)), ms);
    result.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

/** Like `until`, but an error of `look` means "not yet". The last one is the cause of the timeout. */
export async function retryUntil<Value>(look: Look<Value>, what: string, timeoutMs?: number): Promise<Value> {
  let cause: unknown;
  const tolerant = async () => {
    try {
      return await look();
    } catch (error) {
      cause = error;
      return null;
    }
  };
  return until(tolerant, what, timeoutMs).catch((timeout: Error) => {
    throw Object.assign(timeout, { cause });
  });
}
