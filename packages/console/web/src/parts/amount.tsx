import type { VNode } from 'preact';
import { number } from '../text/format.ts';

/** A number in a table, with a bar that compares it with the largest of its column. */
export function Amount({ value, of }: { readonly value: number; readonly of: number }): VNode {
  return (
    <span class="amount">
      <svg class="series-3 secondary" aria-hidden="true">
        <rect width="100%" height="5" rx="2" />
        <rect width={`${value > 0 ? Math.max(4, (100 * value) / of) : 0}%`} height="5" rx="2" />
      </svg>
      <span style={{ minWidth: `${number(of).length}ch` }}>{number(value)}</span>
    </span>
  );
}
