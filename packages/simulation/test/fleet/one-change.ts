import type { ExecutionContext } from 'ava';
import { KINDS, SETTLE_MS, SmallFleet, type Counts, type Kind, type Member } from './small-fleet.ts';

/** The requests that one client causes, its own included. Its id sorts before or after those of all other members. */
export type ChangeCounts = Record<`${'first' | 'last'} ${'starts' | 'stops'}`, Counts>;

/** Time in which the queues must be allocated again. */
const REBALANCE_MS = 400;

/** Counts what a client of this kind causes when it starts or stops. Throws if the queues do not follow at once. */
export async function countChanges(fleet: SmallFleet, kind: Kind): Promise<ChangeCounts> {
  const step = async (change: () => void): Promise<Counts> => {
    const counts = await fleet.count(async () => {
      change();
      await fleet.cluster.pass(REBALANCE_MS);
    });
    if (fleet.misallocated().length > 0) throw new Error(`the queues of ${kind} are not allocated`);
    return counts;
  };
  const comeAndGo = async (rank: string): Promise<[Counts, Counts]> => {
    let member: Member;
    return [await step(() => (member = fleet.start(kind, rank))), await step(() => fleet.stop(member))];
  };
  const [[firstStarts, firstStops], [lastStarts, lastStops]] = [await comeAndGo('a'), await comeAndGo('z')];
  return {
    'first starts': firstStarts,
    'first stops': firstStops,
    'last starts': lastStarts,
    'last stops': lastStops,
  };
}

/** A group of this age has found its retry topic, and makes no periodic lookup or rebalance for three seconds. */
const QUIET_AGE_MS = 16_000;

/**
 * Checks what one client of each kind causes in a group of this size. There are three broker groups, and 12 queues in the topic and 3 in
 * the retry topic. The notices must be exact. The requests are limits, because a member may answer two notices with one rebalance.
 */
export async function assertCosts(
  t: ExecutionContext,
  size: number,
  kinds: readonly Kind[] = KINDS,
): Promise<void> {
  await SmallFleet.run({ gateway: true, groups: 3, preferredLeader: false }, async (fleet) => {
    await fleet.cluster.pass(SETTLE_MS);
    for (const kind of kinds) {
      await fleet.populate([kind], size);
      // Each broker group must have been asked for the assignments of each member.
      await fleet.cluster.pass(QUIET_AGE_MS - 1_000 + (kind === 'pop' ? 60_000 : 0));
      const counts = Object.values(await countChanges(fleet, kind));
      t.log(kind, counts.map(({ notices, lists, lookups }) => `${notices}/${lists}/${lookups}`).join(' '));
      const { notices, lists, lookups } = costsOf(kind, size);
      t.deepEqual(
        counts.map((one) => one.notices),
        notices,
        kind,
      );
      for (const [step, one] of counts.entries()) {
        const starts = step % 2 === 0 ? 1 : 0;
        t.true(one.lists <= lists * (one.notices + starts), `${kind}: ${one.lists} lists`);
        t.true(
          one.lookups <= lookups.each * one.notices + lookups.start * starts,
          `${kind}: ${one.lookups} lookups`,
        );
      }
      for (const member of fleet.of(kind)) fleet.kill(member);
    }
  });
}

interface Costs {
  /** In the order of `ChangeCounts`. */
  readonly notices: readonly number[];
  /** For each notice, and for the start. */
  readonly lists: number;
  readonly lookups: { readonly each: number; readonly start: number };
}

function costsOf(kind: Kind, size: number): Costs {
  const all = [3 * (size + 1), 3 * size, 3 * (size + 1), 3 * size];
  switch (kind) {
    case 'push':
    case 'reversed':
      return { notices: all, lists: 2, lookups: { each: 0, start: 2 } };
    case 'lite pull':
      return { notices: all, lists: 1, lookups: { each: 0, start: 1 } };
    case 'broadcasting':
      return { notices: [3, 0, 3, 0], lists: 0, lookups: { each: 0, start: 1 } };
    case 'pop':
      return { notices: [12, 9, 3, 0], lists: 2, lookups: { each: 0, start: 2 } };
    case 'consumer':
      return { notices: [13, 12, 1, 0], lists: 1, lookups: { each: 2, start: 4 } };
    case 'polling consumer':
      return { notices: [13, 12, 1, 0], lists: 1, lookups: { each: 1, start: 1 } };
    default:
      return { notices: [0, 0, 0, 0], lists: 0, lookups: { each: 0, start: 1 } };
  }
}
