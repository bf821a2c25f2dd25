import { ExpressionType, parseTagExpression } from '@ledgermq/protocol';
import type { MessageFilter } from '../../replica/group-port.ts';

/** A filter and an order that some members ask for, or have asked for. */
export interface Interest {
  readonly expressionType: string;
  readonly expression: string;
  readonly order: number;
  readonly filter: MessageFilter | null;
  /** The longest time for which a member without an id has asked to count, ms. */
  anonymousMs: number;
  /** The monotonic time until which each counts, by client id. */
  readonly members: Map<string, number>;
  /** Monotonic times since which it has been seen without members, and `isReplaced` too; Infinity otherwise. */
  absentSince: number;
  replacedSince: number;
  /** It has had no member for longer than a restart takes, so its messages must not stop those of others. */
  isAbandoned: boolean;
  /** Its last member has asked for something else, so it ends with that member. */
  isWithdrawn: boolean;
}

export const PRESENT: Pick<Interest, 'absentSince' | 'replacedSince' | 'isAbandoned' | 'isWithdrawn'> = {
  absentSince: Infinity,
  replacedSince: Infinity,
  isAbandoned: false,
  isWithdrawn: false,
};

/**
 * Whether the members of the group have moved on from an interest that has none: they use a newer one that shares tags with it. Under an
 * order its messages would hold up those of the others, so then any that may share messages with it counts.
 *
 * @param all oldest first
 */
export function isReplaced(absent: Interest, all: readonly Interest[], isOrdered: boolean): boolean {
  const candidates = isOrdered ? all : all.slice(all.indexOf(absent));
  return candidates.some((other) => other.members.size > 0 && (overlaps(absent, other) ?? isOrdered));
}

/** Null if that cannot be told. */
function overlaps(one: Interest, other: Interest): boolean | null {
  if (one.filter === null || other.filter === null || one.expression === other.expression) return true;
  if (one.expressionType !== ExpressionType.tag || other.expressionType !== ExpressionType.tag) return null;
  const { filter } = other;
  return parseTagExpression(one.expression).codeSet.some((code) => filter.mayMatch(code));
}
