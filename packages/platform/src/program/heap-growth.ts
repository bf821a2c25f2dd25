import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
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

/**
 * Limits the garbage of a large heap. The room that a small heap needs for its buffers would otherwise multiply the memory of each of
 * thousands of connections. The garbage may always be as much as the live objects, so that collections stay in proportion to the work.
 */
export class GarbageLimit {
  readonly #bytesMax: number;
  readonly #growthPercent: number;
  #usedBytes = Infinity;
  #liveBytes = 0;

  constructor(bytesMax: number, growthPercent: number) {
    this.#bytesMax = bytesMax;
    this.#growthPercent = growthPercent;
  }

  /**
   * Returns the value for `--incremental-marking-soft-trigger`; 0 is off.
   *
   * @param usedBytes the size of the old generation, which only a collection reduces
   */
  afterSecond(usedBytes: number): number {
    if (usedBytes < this.#usedBytes) this.#liveBytes = usedBytes;
    this.#usedBytes = usedBytes;
    const roomBytes = (this.#liveBytes * this.#growthPercent) / 100;
    const allowedBytes = Math.max(this.#bytesMax, this.#liveBytes);
    return allowedBytes < roomBytes ? Math.floor((100 * allowedBytes) / roomBytes) : 0;
  }
}

/**
 * The growth itself stays the same, because V8 reads it only after a full collection. A growth that was given to Node is kept.
 *
 * @param garbageBytesMax see `GarbageLimit`. Default: no limit.
 */
export function growHeapUnderLoad(growthPercent: number = GROWTH_PERCENT, garbageBytesMax?: number): void {
  if (process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag))) return;
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  const early = new EarlyCollection();
  const limit = garbageBytesMax === undefined ? null : new GarbageLimit(garbageBytesMax, growthPercent);
  const watch = (trigger: number): void => {
    const before = process.cpuUsage();
    const sample = (): void => {
      const { user, system } = process.cpuUsage(before);
      const whenBusy = limit?.afterSecond(oldGenerationBytes()) ?? 0;
      const next = early.afterSecond((user + system) / 1_000 / SAMPLE_MS) || whenBusy;
      if (next !== trigger) setFlagsFromString(`--incremental-marking-soft-trigger=${next}`);
      watch(next);
    };
    setTimeout(sample, untilBeat(Date, SAMPLE_MS)).unref();
  };
  watch(0);
}

function oldGenerationBytes(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith('new_'))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}
