import { setFlagsFromString } from 'node:v8';

const LOOK_MS = 1_000;
/** Shares of the time in which the event loop works. */
const LIGHT_LOAD = { min: 0.05, max: 0.6 };
const LIGHT_LOOKS_MIN = 3;

/**
 * Node 20 optimises a function after thousands of calls, which code that runs once per log entry needs minutes for under a light load.
 * So the threshold is lowered once the load has been light for some seconds. Under a heavy one the compiler would take half of the
 * processors from a server that has just started. Later versions have a faster first tier, and not this flag.
 */
export function optimizeSoonerUnderLightLoad(): void {
  if (!process.versions.v8.startsWith('11.')) return;
  let before = performance.eventLoopUtilization();
  let lightLooks = 0;
  const timer = setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    lightLooks = utilization > LIGHT_LOAD.min && utilization < LIGHT_LOAD.max ? lightLooks + 1 : 0;
    if (lightLooks < LIGHT_LOOKS_MIN) return;
    clearInterval(timer);
    setFlagsFromString('--interrupt-budget=8000');
  }, LOOK_MS).unref();
}
