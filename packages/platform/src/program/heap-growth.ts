import { setFlagsFromString } from 'node:v8';
import { untilBeat } from '../time/beat.ts';

/** How far the heap of a busy server may grow beyond its live objects before they are collected. */
const BUSY_GROWTH_PERCENT = 400;
/** With this value V8 chooses the growth. */
const AUTOMATIC = 0;
/** A server is busy while its threads use this share of a processor on average. */
const BUSY_CPU_SHARE = 0.05;
/** Weight of the last second in that average. */
const AVERAGE_SHARE = 1 / 4;
const SAMPLE_MS = 1_000;

/**
 * Chooses the growth of the heap by the load. V8's own choice keeps a quiet server small. But it counts buffers towards the growth, so
 * a busy server would collect its whole heap all the time. A large growth in turn lets a quiet one gather garbage for half an hour.
 */
export class HeapGrowth {
  readonly #busyPercent: number;
  #cpuShare = 0;

  constructor(busyPercent: number = BUSY_GROWTH_PERCENT) {
    this.#busyPercent = busyPercent;
  }

  /** For `--heap-growing-percent`, which V8 reads after each full collection. */
  get percent(): number {
    return this.#cpuShare > BUSY_CPU_SHARE ? this.#busyPercent : AUTOMATIC;
  }

  sample(cpuShare: number): void {
    this.#cpuShare += (cpuShare - this.#cpuShare) * AVERAGE_SHARE;
  }
}

/** Must be called when the server has started, because starting is no load. Keeps a growth that was given to Node. */
export function growHeapUnderLoad(busyPercent?: number): void {
  if (process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag))) return;
  const growth = new HeapGrowth(busyPercent);
  const watch = (): void => {
    const before = process.cpuUsage();
    setTimeout(
      () => {
        const { user, system } = process.cpuUsage(before);
        const { percent } = growth;
        growth.sample((user + system) / 1_000 / SAMPLE_MS);
        if (growth.percent !== percent) setFlagsFromString(`--heap-growing-percent=${growth.percent}`);
        watch();
      },
      untilBeat(Date, SAMPLE_MS),
    ).unref();
  };
  watch();
}
