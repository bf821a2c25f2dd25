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
  /** While it has no members, the numbers of the queues in which takes have left messages to it alone. */
  readonly awaitedIn: Set<number>;
  /** Monotonic time at which it was first asked for; -Infinity if that was at an earlier master. */
  readonly since: number;
  /** Monotonic times since which it has been seen without members, and `isReplaced` too; Infinity otherwise. */
  absentSince: number;
  replacedSince: number;
  /** It has had no member for longer than a restart takes, so its messages must not stop those of others. */
  isAbandoned: boolean;
  /** While it has had no member, an order has made a message of another filter wait for one of its own. */
  holdsUp: boolean;
  /** Its last member has asked for something else, so it ends with that member. */
  isWithdrawn: boolean;
}

export const PRESENT: Pick<
  Interest,
  'absentSince' | 'replacedSince' | 'isAbandoned' | 'holdsUp' | 'isWithdrawn'
> = {
  absentSince: Infinity,
  replacedSince: Infinity,
  isAbandoned: false,
  holdsUp: false,
  isWithdrawn: false,
};

/** A filter that appears up to this time before another one loses its members may be its successor, ms. */
const DEPLOY_MS = 600_000;

/**
 * Whether the members of the group have moved on from an interest that has none: they have narrowed or widened it. If it holds up their
 * messages, any successor counts, and so does an older filter to which they have returned.
 *
 * @param all oldest first
 */
export function isReplaced(absent: Interest, all: readonly Interest[]): boolean {
  return all.some((other, at) => {
    if (other.members.size === 0) return false;
    const isNewer = at > all.indexOf(absent);
    if (includes(absent, other) || includes(other, absent)) return isNewer || absent.holdsUp;
    return absent.holdsUp && isNewer && other.since >= absent.absentSince - DEPLOY_MS;
  });
}

/** Whether the first is known to accept all that the second does. */
function includes({ filter, expression, expressionType }: Interest, part: Interest): boolean {
  if (filter === null || expression === part.expression) return true;
  if (
    part.filter === null ||
    expressionType !== ExpressionType.tag ||
    part.expressionType !== ExpressionType.tag
  )
    return false;
  return parseTagExpression(part.expression).codeSet.every((code) => filter.mayMatch(code));
}
