import { existsSync, readFileSync } from 'node:fs';
import { cpuUsage, stderr } from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';

/**
 * The guaranteed maximum duration of an event-loop iteration, in ms, for any input on an idle machine. Test machines are
 * shared, so tests make several attempts.
 */
export const TURN_MS_MAX = 50;
/** For machines of half the speed. Tests that measure have the tag `alone`, so no other test runs beside them. */
const NOISE_FACTOR = 2;
const ATTEMPTS = 6;
const ANSWER_MS_MAX = 20_000;

/** CPU time used by this process, ms. Unlike elapsed time, it does not grow while other processes use the CPU. */
function processorMs(): number {
  const { user, system } = cpuUsage();
  return (user + system) / 1_000;
}

const THREAD_TIMES = '/proc/thread-self/schedstat';

/** Test files run in threads of one process. Only Linux tells the CPU time of one. */
function threadMs(): number {
  const ns = existsSync(THREAD_TIMES) ? Number.parseInt(readFileSync(THREAD_TIMES, 'utf8'), 10) : 0;
  // Some kernels have the file, but do not count.
  return ns > 0 ? ns / 1e6 : processorMs();
}

/** How long `work` blocks the event loop, in ms, without the time in which other threads have the CPU. */
export function blockingMs(work: () => unknown): number {
  const used = threadMs();
  const from = performance.now();
  work();
  return Math.min(performance.now() - from, threadMs() - used);
}

/** The longest event-loop iteration, in ms, from the call of `act` until `done` returns true. */
export async function longestTurn(act: () => void, done: () => boolean): Promise<number> {
  await nextTurn();
  act();
  const from = performance.now();
  let longest = 0;
  let used = processorMs();
  for (let last = from; !done() || last - from < 50;) {
    if (last - from > ANSWER_MS_MAX) throw new Error('no answer');
    await nextTurn();
    const now = performance.now();
    const usedNow = processorMs();
    longest = Math.max(longest, Math.min(now - last, usedNow - used));
    used = usedNow;
    last = now;
  }
  return longest;
}

/**
 * The minimum of several attempts: other load on the machine only makes iterations longer. But so does code that runs for the first
 * time, which users meet too. So a first attempt above the limit is printed.
 */
export async function leastOf(attempt: () => Promise<number>): Promise<number> {
  const first = await attempt();
  let least = first;
  for (let i = 1; i < ATTEMPTS && least > TURN_MS_MAX; i += 1) least = Math.min(least, await attempt());
  if (first > TURN_MS_MAX)
    stderr.write(`NOTE the first attempt took ${first.toFixed(0)} ms, and the best ${least.toFixed(0)} ms\n`);
  return least;
}

/** Whether an event-loop iteration is within the guaranteed maximum, with allowance for a shared test machine. */
export function isShortTurn(ms: number): boolean {
  return ms < TURN_MS_MAX * NOISE_FACTOR;
}
