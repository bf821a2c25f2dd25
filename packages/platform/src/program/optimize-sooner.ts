import { setFlagsFromString } from 'node:v8';

const LOOK_MS = 1_000;
/** A light load uses between these shares of a processor in all threads, and keeps the main event loop busy for this share at most. */
const CPU_SHARE_MIN = 0.05;
const CPU_SHARE_MAX = 0.9;
const LOOP_SHARE_MAX = 0.6;
const LIGHT_LOOKS_MIN = 3;

/**
 * Node 20 optimises a function after thousands of calls, which code that runs once per log entry needs minutes for under a light load.
 * So the threshold is lowered once the load has been light for some seconds. Under a heavy one the compiler would take half of the
 * processors from a server that has just started. Later versions have a faster first tier, and not this flag.
 * A threshold that was given to Node is kept.
 */
export function optimizeSoonerUnderLightLoad(): void {
  if (!process.versions.v8.startsWith('11.')) return;
  if (process.execArgv.some((flag) => /^--interrupt.budget=/.test(flag))) return;
  let before = { loop: performance.eventLoopUtilization(), cpu: process.cpuUsage() };
  let lightLooks = 0;
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage(before.cpu);
    const cpuShare = (user + system) / 1_000 / LOOK_MS;
    const isLight =
      cpuShare > CPU_SHARE_MIN &&
      cpuShare < CPU_SHARE_MAX &&
      performance.eventLoopUtilization(before.loop).utilization < LOOP_SHARE_MAX;
    before = { loop: performance.eventLoopUtilization(), cpu: process.cpuUsage() };
    lightLooks = isLight ? lightLooks + 1 : 0;
    if (lightLooks < LIGHT_LOOKS_MIN) return;
    clearInterval(timer);
    setFlagsFromString('--interrupt-budget=8000');
  }, LOOK_MS).unref();
}
