// The rules for clients that cannot say how an attempt begins or ends: those of POP.
import type { LeaseRows } from '../../machine/tables/leases/lease-rows.ts';
import { earlierFailures } from './verdict.ts';

/**
 * The time over which the suspects of such a client are spread, ms. The client may report a failure by
 * letting the lease run out, so it cannot be made to wait for the end of each suspect.
 */
export const SPREAD_MS = 10_000;
/**
 * The time over which the suspects of members without an id are spread, ms. Nothing shows whether such a
 * member has survived a suspect, so suspects overlap only if there are very many.
 */
export const ANONYMOUS_SPREAD_MS = 600_000;

/** Whether the time of an attempt that was counted in advance has run out. */
export function hasFailedBySilence(rows: LeaseRows, slot: number, now: number): boolean {
  return rows.visibleAt(slot) <= now && !rows.isUncounted(slot);
}

/**
 * Whether a release only renews a lease, and so is no failure. Apache's proxy, whose leases have no owner,
 * keeps a message by releasing it until a later time.
 */
export function isRenewal(rows: LeaseRows, slot: number, until: number): boolean {
  return until > rows.visibleAt(slot) && rows.isUncounted(slot) && rows.owner(slot) === 0;
}

/**
 * The `reconsumeTimes` that a POP client gets. The client gives a message up when this reaches the retries of
 * the group, so uncounted attempts raise it that far only for a suspect.
 */
export function poppedReconsumeTimes(
  rows: LeaseRows,
  slot: number,
  attempt: number,
  retries: number,
): number {
  const least = rows.isUnreported(slot) ? retries : Math.min(attempt, retries) - 1;
  return Math.max(earlierFailures(rows, slot), least);
}
