import type { LeaseRows } from './lease-rows.ts';

const FIRST_MS = 250;
const LONGEST_MS = 10_000;
/** 2^32 divided by the golden ratio, which spreads consecutive numbers evenly. */
const SPREAD = 0x9e3779b1;

/**
 * The time for which a message rests after an attempt that has ended unsettled, ms; 0 after the first such
 * attempt. The time varies by half, so that messages that were lost together do not return together. Applying
 * an entry depends on the result, so it must not change.
 */
export function backOffMs(rows: LeaseRows, slot: number, doublings: number = 0): number {
  if (!rows.mayBeSuspect(slot)) return 0;
  const longest = Math.min(LONGEST_MS, FIRST_MS << Math.min(doublings, 8));
  const share = (Math.imul(rows.offset(slot) + rows.lease(slot), SPREAD) >>> 0) / 2 ** 32;
  return Math.ceil((longest * (1 + share)) / 2);
}
