import { setFlagsFromString } from 'node:v8';
import { untilBeat } from '../time/beat.ts';

/** How far the heap may grow beyond its live objects before they are collected. */
const GROWTH_PERCENT = 400;
/** A quiet server collects when it has used this much of that room. */
const QUIET_TRIGGER_PERCENT = 10;
/** A server is busy while its threads use more than this share of a processor. So early collections never cost more for long. */
const BUSY_CPU_SHARE = 0.1;
/** What counts of a peak after each further second. */
const PEAK_DECAY = 0.9;
const SAMPLE_MS = 1_000;

/**
 * Decides whether the heap is collected early. V8 counts buffers towards its growth, so without much room a busy server would collect
 * all the time. But a quiet one would fill that room with garbage for half an hour, which looks like a leak.
 */
export class EarlyCollection {
  #cpuShare = 0;

  /** Returns the value for `--incremental-marking-soft-trigger`; 0 is off. */
  afterSecond(cpuShare: number): number {
    this.#cpuShare = Math.max(cpuShare, this.#cpuShare * PEAK_DECAY);
    return this.#cpuShare > BUSY_CPU_SHARE ? 0 : QUIET_TRIGGER_PERCENT;
  }
}

/** The growth itself stays the same, because V8 reads it only after a full collection. A growth that was given to Node is kept. */
export function growHeapUnderLoad(growthPercent: number = GROWTH_PERCENT): void {
  if (process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag))) return;
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  const early = new EarlyCollection();
  const watch = (trigger: number): void => {
    const before = process.cpuUsage();
    const sample = (): void => {
      const { user, system } = process.cpuUsage(before);
      const next = early.afterSecond((user + system) / 1_000 / SAMPLE_MS);
      if (next !== trigger) setFlagsFromString(`--incremental-marking-soft-trigger=${next}`);
      watch(next);
    };
    setTimeout(sample, untilBeat(Date, SAMPLE_MS)).unref();
  };
  watch(0);
}
