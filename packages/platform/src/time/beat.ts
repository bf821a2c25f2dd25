import type { Clock } from '../ports/clock.ts';

/**
 * The time until the wall clock next shows a multiple of `periodMs`: at least a tenth of the period, because a timer may fire early.
 *
 * Waking up costs a process far more than a periodic check does. Timers that use this fire together, also with those of other
 * processes. The wall clock only sets the phase, so its jumps do no harm.
 */
export function untilBeat(clock: Pick<Clock, 'now'>, periodMs: number): number {
  const leftMs = periodMs - (Math.abs(clock.now()) % periodMs);
  return leftMs * 10 < periodMs ? leftMs + periodMs : leftMs;
}

/** Short enough that the requests of thousands of clients on one beat delay no other request by more than a few milliseconds. */
const FINE_BEAT_MS = 50;
/** Shorter waits would change by more than a tenth. */
const ALIGNED_MS_MIN = 5 * FINE_BEAT_MS;

/**
 * A wait within 25 ms of `ms` that ends when the wall clock shows a multiple of 50 ms. It is for timers of which a cluster has thousands:
 * they stay spread over their period, but wake a server only 20 times a second.
 */
export function nearBeat(clock: Pick<Clock, 'now'>, ms: number): number {
  if (ms < ALIGNED_MS_MIN || ms === Infinity) return ms;
  const now = clock.now();
  return Math.round((now + ms) / FINE_BEAT_MS) * FINE_BEAT_MS - now;
}
