import { ExpressionType, SUBSCRIBE_ALL } from '@ledgermq/protocol';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';

/**
 * The fields that identify a filter of a group. Members with the same expression but different orders have
 * different filters.
 */
export interface FilterName {
  readonly expressionType: string;
  readonly expression: string;
  readonly order: number;
}

/** A filter and an order that some members of a group ask for, or have asked for. See `Interest` in command.proto. */
export interface GroupFilter extends FilterName {
  readonly filter: MessageFilter | null;
  /** The time for which a member without an id counts after its last receive, ms. */
  anonymousMs: number;
  /** The monotonic time until which each member counts, by client id. */
  readonly members: Map<string, number>;
  /** The identities of the queues in which messages wait for this filter alone, while it has no members. */
  readonly awaitedIn: Set<number>;
  /** The time at which the wait for a member began, by the group clock; 0 if the filter does not wait. */
  absentSince: number;
  /** Whether the rest of the group has run without this filter, so that it may be set aside. */
  isMissed: boolean;
  /** Whether the wait for a member has begun a second time at this master. */
  waitsAgain: boolean;
  /** Whether the filter has been absent for so long that its messages no longer hold back those of other members. */
  isSetAside: boolean;
  /** Whether the filter ends as soon as it has no members. */
  isWithdrawn: boolean;
  /**
   * The offset that the group had reached when the filter began, by queue id. Empty if the filter began under
   * another master.
   */
  readonly beganAt: Map<number, number>;
}

/** A placeholder for the filters that only other broker groups may know, until all of those have answered. */
export const UNKNOWN_FILTERS: FilterName = {
  expressionType: ExpressionType.tag,
  expression: SUBSCRIBE_ALL,
  order: Order.UNSTATED,
};

/** A placeholder for the filters without members that were ended to make room in a full subscription. */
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
