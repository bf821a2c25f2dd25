import { geometricMean } from '../report.ts';
import { isPaced, LOADS } from './loads.ts';
import type { Cell, Measurement } from './stage.ts';

/** Rates are level if the best pass of this last time is at most this much faster than the best one before. */
const RECENT_SECONDS = 30;
const RISE_MAX = 1.05;
/** A system that still gets faster is measured after this many times `--warmup`. */
const LONGEST_FACTOR = 4;

/**
 * Runs the loads of one system that have the most messages in passes, for `seconds` and until their rates are level, and then the
 * others once. Returns false if the rates still rise.
 */
export async function warmUp(
  cells: readonly Cell[],
  seconds: number,
  run: (cell: Cell) => Promise<Measurement>,
): Promise<boolean> {
  const startedAt = performance.now();
  const passed = (): number => (performance.now() - startedAt) / 1000;
  const heavy = cells.filter(isHeavy);
  const repeated = heavy.length === 0 ? cells : heavy;

  const passes: { readonly endedAt: number; readonly rate: number }[] = [];
  const bestOf = (isRecent: boolean): number =>
    Math.max(
      ...passes
        .filter(({ endedAt }) => endedAt > passed() - RECENT_SECONDS === isRecent)
        .map(({ rate }) => rate),
    );
  const isLevel = (): boolean => bestOf(true) <= RISE_MAX * bestOf(false);
  do {
    const rates: number[] = [];
    for (const cell of repeated) rates.push((await run(cell)).messagesPerSecond);
    passes.push({ endedAt: passed(), rate: geometricMean(rates) });
  } while (passed() < (isLevel() ? 1 : LONGEST_FACTOR) * seconds);
  const wasLevel = isLevel();
  for (const cell of cells.filter((one) => !repeated.includes(one))) await run(cell);
  return wasLevel;
}

/** The loads that run as fast as they can, and so get code compiled. */
function isHeavy({ load }: Cell): boolean {
  return !isPaced(load) && LOADS[load].syncMs === undefined && load !== 'jobs-10';
}
