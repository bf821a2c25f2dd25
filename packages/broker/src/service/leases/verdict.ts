import { SUSPECT_AFTER, type LeaseRows } from '../../machine/tables/leases/lease-rows.ts';
import { backOffMs } from '../../machine/tables/leases/suspect-back-off.ts';

export interface AttemptPolicy {
  /** Failures after which a message becomes a dead letter. */
  readonly attemptsMax: number;
}

/** What happens next to a message. `deliver-alone` is for a suspect, and `wait` lasts until `dueAt`. */
export type Verdict = 'deliver' | 'deliver-alone' | 'wait' | 'dead-letter' | 'discard';

/**
 * What happens next to a message that has a row. See docs/decisions/0059-suspects.md.
 *
 * @param policy null to learn whether any policy may deliver it alone
 */
export function verdictOn(rows: LeaseRows, slot: number, policy: AttemptPolicy | null, now: number): Verdict {
  if (rows.visibleAt(slot) > now) return 'wait';
  if (rows.hasSucceeded(slot)) return 'discard';
  if (policy !== null && rows.failures(slot) >= policy.attemptsMax) return 'dead-letter';
  if (!rows.mayBeSuspect(slot)) return 'deliver';
  if (policy !== null && rows.isUnreported(slot) && wasAlone(rows, slot, policy)) return 'dead-letter';
  if (dueAt(rows, slot) > now) return 'wait';
  return policy === null || rows.attempts(slot) > policy.attemptsMax ? 'deliver-alone' : 'deliver';
}

/** What happens to a message whose consumer reports a failure. `wait` means a retry. */
export function verdictOnFailure(rows: LeaseRows, slot: number, attemptsMax: number): Verdict {
  if (rows.hasSucceeded(slot)) return 'discard';
  return earlierFailures(rows, slot) + 1 >= attemptsMax ? 'dead-letter' : 'wait';
}

/**
 * The time at which a message may be delivered again, by the group clock. If its owner is gone, `visibleAt`
 * already includes the back-off.
 */
export function dueAt(rows: LeaseRows, slot: number): number {
  return rows.visibleAt(slot) + (rows.isHeld(slot) ? backOffMs(rows, slot) : 0);
}

/** Failures before the last delivery. */
export function earlierFailures(rows: LeaseRows, slot: number): number {
  return rows.failures(slot) - Number(!rows.isUncounted(slot));
}

/** Whether the last delivery had to run alone. */
export function wasAlone(rows: LeaseRows, slot: number, { attemptsMax }: AttemptPolicy): boolean {
  const earlier = rows.attempts(slot) - 1;
  return earlier - earlierFailures(rows, slot) >= SUSPECT_AFTER && earlier > attemptsMax;
}

/** Whether crashes or expired leases have used up a message's attempts, rather than reported failures. */
export function endsUnsettled(rows: LeaseRows, slot: number): boolean {
  return rows.mayBeSuspect(slot) || rows.isUnreported(slot);
}
