import type { VNode } from 'preact';

export const CELLS = 32;
/** The window moves by several entries at a time, so that one sees the logs grow. */
const STEP = 8;

export interface LogEnd {
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/** The first index of a window that contains the end of the longest log. */
export function windowStart(highestIndex: number): number {
  return Math.max(0, Math.ceil((highestIndex + 1) / STEP) * STEP - CELLS) + 1;
}

/** One cell for each entry of the window. */
export function LogStrip({ first, log }: { readonly first: number; readonly log: LogEnd }): VNode {
  const kindOf = (index: number): string | undefined =>
    index <= log.commitIndex ? 'committed' : index <= log.lastIndex ? 'uncommitted' : undefined;
  return (
    <div class="log" aria-hidden="true">
      {Array.from({ length: CELLS }, (_, cell) => (
        <i class={kindOf(first + cell)} />
      ))}
    </div>
  );
}

export function LogLegend(): VNode {
  return (
    <div class="legend">
      <span>
        <i class="cell committed" /> committed
      </span>
      <span>
        <i class="cell uncommitted" /> not yet known to be committed
      </span>
      <span>
        <i class="cell" /> not in this log
      </span>
    </div>
  );
}
