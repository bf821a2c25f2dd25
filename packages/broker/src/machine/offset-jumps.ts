import type { ledgermq } from '#generated/command.js';
import type { ConsumerOffset } from './command.ts';
import { machineLimits } from './machine-limits.ts';
import type { Plain } from './proto-fields.ts';

export type StoredJump = Plain<ledgermq.machine.OffsetJump>;

/** The numbers are stored in rows. */
export const JumpKind = { RESET: 0, START: 1, FIRST_COMMIT: 2 } as const;

/** By queue id, oldest first. */
export type QueueJumps = Map<number, StoredJump[]>;

/**
 * How a commit moves a group other than by consumption; null if it does not, or if it is from before cluster version 3.
 *
 * @param from the offset that it replaces
 * @param leasedTo the next offset to hand out on lease; 0 without leases
 */
export function jumpOf(
  { queueId, offset: to, timestamp, by = '', mayFollowConsumption = false }: ConsumerOffset,
  force: boolean,
  from: number | undefined,
  leasedTo: number,
): StoredJump | null {
  if (timestamp === undefined || (from === undefined ? to === 0 : !force)) return null;
  const first = mayFollowConsumption ? JumpKind.FIRST_COMMIT : JumpKind.START;
  return { queueId, kind: force ? JumpKind.RESET : first, from: from ?? 0, to, leasedTo, timestamp, by };
}

export function addJump(jumps: QueueJumps, jump: StoredJump): void {
  const kept = (jumps.get(jump.queueId) ?? []).slice(1 - machineLimits.offsetJumpsMax);
  jumps.set(jump.queueId, [...kept, jump]);
}
