import { ExpressionType, SUBSCRIBE_ALL } from '@ledgermq/protocol';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';

export interface FilterName {
  readonly expressionType: string;
  readonly expression: string;
  readonly order: number;
}

/** A filter and an order that some members of a group ask for, or have asked for. See `Interest` in command.proto. */
export interface GroupFilter extends FilterName {
  readonly filter: MessageFilter | null;
  anonymousMs: number;
  /** The monotonic time until which each counts, by client id. */
  readonly members: Map<string, number>;
  /** While it has no members, the identities of the queues in which takes have left messages to it alone. */
  readonly awaitedIn: Set<number>;
  absentSince: number;
  isMissed: boolean;
  /** Its wait has begun a second time at this master. */
  waitsAgain: boolean;
  isSetAside: boolean;
  /** It ends as soon as it has no members. */
  isWithdrawn: boolean;
  /** By queue id, how far the group had read when the filter began. Empty if it began under another master. */
  readonly beganAt: Map<number, number>;
}

/** Stands for the filters that only other broker groups may know, until all of those have told theirs. */
export const UNKNOWN_FILTERS: FilterName = {
  expressionType: ExpressionType.tag,
  expression: SUBSCRIBE_ALL,
  order: Order.UNSTATED,
};

/** Stands for the filters without members that a full subscription has ended. */
export const FORGOTTEN_FILTERS: FilterName = { ...UNKNOWN_FILTERS, order: Order.NONE };

const NOT_WAITING = { absentSince: 0, isMissed: false, waitsAgain: false };

export function isUnknown({ order }: FilterName): boolean {
  return order === UNKNOWN_FILTERS.order;
}

export function hasMembers({ members }: GroupFilter): boolean {
  return members.size > 0;
}

export function isSameFilter(a: FilterName, b: FilterName): boolean {
  return a.expression === b.expression && a.expressionType === b.expressionType && a.order === b.order;
}

/**
 * Sets a filter aside `waitMs` after its last member. If the whole group is stopped by then, the wait begins once more with the next
 * member, because the members of a group do not start at the same moment.
 *
 * @param stoppedAt when the last member of the group was seen; null while it has one. Times are those of the group clock
 */
export function reviewAbsence(one: GroupFilter, stoppedAt: number | null, now: number, waitMs: number): void {
  // The clock of a new master may be behind.
  one.absentSince = Math.min(one.absentSince, now);
  const endsAt = one.absentSince + waitMs;
  if (hasMembers(one)) Object.assign(one, NOT_WAITING);
  else if (one.absentSince === 0) {
    if (stoppedAt === null) Object.assign(one, { absentSince: now, isMissed: true, waitsAgain: true });
  } else if (now >= endsAt) {
    if (stoppedAt === null) one.isMissed = true;
    // Members that have crashed count for a while, so `isMissed` may have been wrong.
    else if (!one.isMissed || (stoppedAt < endsAt && !one.waitsAgain)) Object.assign(one, NOT_WAITING);
  }
  one.isSetAside = one.isMissed && now - one.absentSince >= waitMs;
}
