// The rules for clients that cannot say how an attempt begins or ends: those of POP, and those of release 0.2.0.
import type { LeaseRows } from '../../machine/tables/leases/lease-rows.ts';
import { earlierFailures } from './verdict.ts';

/** They may fail by letting the time run out, and cannot be made to wait for each suspect. Suspects are spread over this time instead, ms. */
export const SPREAD_MS = 10_000;
/** The same for members without an id. Nothing shows whether they have survived a suspect, so only very many suspects overlap. */
export const ANONYMOUS_SPREAD_MS = 600_000;

/** Whether the time of an attempt that was counted in advance has run out. */
export function hasFailedBySilence(rows: LeaseRows, slot: number, now: number): boolean {
  return rows.visibleAt(slot) <= now && !rows.isUncounted(slot);
}

/** Apache's proxy, whose leases have no owner, keeps a message by releasing it until a later time. That is no failure. */
export function isRenewal(rows: LeaseRows, slot: number, until: number): boolean {
  return until > rows.visibleAt(slot) && rows.isUncounted(slot) && rows.owner(slot) === 0;
}

/** POP clients give a message up when this reaches the retries of the group. So uncounted attempts raise it that far only for a suspect. */
export function poppedReconsumeTimes(
  rows: LeaseRows,
  slot: number,
  attempt: number,
  retries: number,
): number {
  const least = rows.isUnreported(slot) ? retries : Math.min(attempt, retries) - 1;
  return Math.max(earlierFailures(rows, slot), least);
}
