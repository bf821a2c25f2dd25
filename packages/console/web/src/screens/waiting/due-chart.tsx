import type { VNode } from 'preact';
import type { Timers } from '../../data/api.ts';
import { duration, number } from '../../text/format.ts';

function labelOf(withinMs: number | null): string {
  if (withinMs === null) return 'later';
  return withinMs === 0 ? 'overdue' : `within ${duration(withinMs).replaceAll(' ', '\u00a0')}`;
}

export function DueChart({ buckets }: Pick<Timers, 'buckets'>): VNode {
  const most = Math.max(1, ...buckets.map(({ count }) => count));
  return (
    <ol class="histogram" aria-label="Messages by the time until they are due">
      {buckets.map(({ withinMs, count }) => (
        <li class={withinMs === 0 ? 'series-3' : 'series-1'}>
          <strong>{number(count)}</strong>
          <i style={{ height: `${count === 0 ? 0 : Math.max(2, (72 * count) / most)}px` }} />
          <span>{labelOf(withinMs)}</span>
        </li>
      ))}
    </ol>
  );
}
