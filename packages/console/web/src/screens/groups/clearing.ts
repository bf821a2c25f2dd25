import type { GroupSummary } from '../../data/api.ts';
import { dateAndTime, timeOfDay, UNKNOWN } from '../../text/format.ts';

/** The lag of consumers that pull rises between their commits, although they keep up. */
export const KEEPS_UP_MS = 10_000;
const HALF_DAY_MS = 43_200_000;
const MONTH_MS = 60 * HALF_DAY_MS;

/** When a group has caught up, if its lag goes on changing by `slope` a second. */
export function clearsAt(
  { lag, oldestAgeMs, broadcasting }: Pick<GroupSummary, 'lag' | 'oldestAgeMs' | 'broadcasting'>,
  slope: number | null,
): string {
  if (broadcasting || lag === 0) return UNKNOWN;
  if (oldestAgeMs < KEEPS_UP_MS) return 'keeps up';
  if (slope === null) return 'measuring';
  if (slope >= 0) return slope === 0 ? 'lag stands' : 'lag grows';
  const ms = (1000 * lag) / -slope;
  if (ms > MONTH_MS) return 'over a month';
  return `≈ ${ms < HALF_DAY_MS ? timeOfDay(Date.now() + ms).slice(0, 5) : dateAndTime(Date.now() + ms).slice(0, 10)}`;
}
